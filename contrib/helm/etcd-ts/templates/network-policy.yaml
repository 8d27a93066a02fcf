{{- $policy := include "etcd-ts.networkPolicy" . }}
{{- if $policy }}
{{- $members := dict "matchLabels" (include "etcd-ts.selector" . | fromYaml) | toJson }}
{{- $namespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "etcd-ts.metadata" (dict "root" .) }}
spec:
  podSelector: {{ $members }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {{ $members }}
    - ports: [{ port: 2379 }]
      from:
        - podSelector: { matchLabels: {{ include "etcd-ts.hookSelector" . | fromYaml | toJson }} }
        {{- range (.Values.networkPolicy).clients | default $namespace }}
        - {{ toJson . }}
        {{- end }}
    {{- /* The kubelet's probes come from the node, which a policy always admits. */}}
    {{- with (.Values.networkPolicy).metrics | default (eq $policy "default" | ternary list $namespace) }}
    - ports: [{ port: 2381 }]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
