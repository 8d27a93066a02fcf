{{- if .Values.tls.certManager.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "etcd-ts.metadata" (dict "root" .) }}
spec:
  secretName: {{ include "etcd-ts.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  dnsNames:
    {{- include "etcd-ts.dnsNames" . | nindent 4 }}
{{- end }}
