apiVersion: v1
kind: Service
{{ include "etcd-ts.metadata" (dict "root" . "annotations" (.Values.service).annotations) }}
spec:
  {{- /* Left out by default, so that a type that was set outside Helm stays. */}}
  {{- if has (.Values.service).type (list "NodePort" "LoadBalancer") }}
  type: {{ .Values.service.type }}
  {{- /* With Cluster, kube-proxy replaces a client's address by a node's before the NetworkPolicy sees it. */}}
  {{- with .Values.service.externalTrafficPolicy | default (include "etcd-ts.networkPolicy" . | empty | ternary "" "Local") }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- end }}
  {{- with (.Values.service).loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "etcd-ts.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
apiVersion: v1
kind: Service
{{ include "etcd-ts.metadata" (dict "root" . "suffix" "-members") }}
spec:
  clusterIP: None
  # Members must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "etcd-ts.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
