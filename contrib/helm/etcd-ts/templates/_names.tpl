{{- define "etcd-ts.name" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-etcd") (contains "etcd" .Release.Name)) }}
{{- end }}

{{/* A member's host name is POD.DOMAIN. */}}
{{- define "etcd-ts.domain" -}}
{{ include "etcd-ts.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Empty without TLS. */}}
{{- define "etcd-ts.tlsSecret" -}}
{{ if .Values.tls.certManager.issuerRef }}{{ include "etcd-ts.name" . }}-tls{{ else }}{{ .Values.tls.existingSecret }}{{ end }}
{{- end }}

{{- define "etcd-ts.scheme" -}}
http{{ if include "etcd-ts.tlsSecret" . }}s{{ end }}
{{- end }}

{{/* The kubelet expands $(POD_NAME). */}}
{{- define "etcd-ts.memberUrl" -}}
{{ include "etcd-ts.scheme" . }}://$(POD_NAME).{{ include "etcd-ts.domain" . }}
{{- end }}

{{- define "etcd-ts.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes a dictionary: root, and optionally suffix and labels. */}}
{{- define "etcd-ts.metadata" -}}
metadata:
  name: {{ print (include "etcd-ts.name" .root) (.suffix | default "") | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "etcd-ts.selector" .root | nindent 4 }}
    app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
    app.kubernetes.io/managed-by: {{ .root.Release.Service }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
