{{- if .Values.tls.certManager.issuerRef }}
{{- $name := include "etcd-ts.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "etcd-ts.metadata" (dict "root" .) }}
spec:
  secretName: {{ include "etcd-ts.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - "*.{{ include "etcd-ts.domain" . }}"
    - {{ quote $name }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    {{- range .Values.tls.certManager.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
