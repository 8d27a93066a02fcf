apiVersion: v1
kind: Service
{{ include "etcd-ts.metadata" (dict "root" .) }}
spec:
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
