{{/* After an upgrade with --reuse-values, newer values are absent. Templates read them as (.Values.group).key. */}}

{{- define "etcd-ts.name" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-etcd") (contains "etcd" .Release.Name)) }}
{{- end }}

{{/* A member's host name is POD.DOMAIN. */}}
{{- define "etcd-ts.domain" -}}
{{ include "etcd-ts.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Empty unless the chart creates the certificates. */}}
{{- define "etcd-ts.hasOwnCertificates" -}}
{{ if not (or .Values.tls.certManager.issuerRef .Values.tls.existingSecret (eq (toString .Values.tls.enabled) "false")) }}true{{ end }}
{{- end }}

{{/* Empty without TLS. */}}
{{- define "etcd-ts.tlsSecret" -}}
{{- if include "etcd-ts.hasOwnCertificates" . }}{{ include "etcd-ts.name" . }}-member-tls
{{- else if .Values.tls.certManager.issuerRef }}{{ include "etcd-ts.name" . }}-tls
{{- else }}{{ .Values.tls.existingSecret }}
{{- end }}
{{- end }}

{{/* The names in the members' certificate, as a YAML list. */}}
{{- define "etcd-ts.dnsNames" -}}
{{- $name := include "etcd-ts.name" . -}}
- "*.{{ include "etcd-ts.domain" . }}"
- {{ quote $name }}
- {{ $name }}.{{ .Release.Namespace }}
- {{ $name }}.{{ .Release.Namespace }}.svc
- {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- range concat (.Values.tls.extraDnsNames | default list) (.Values.tls.certManager.extraDnsNames | default list) }}
- {{ quote . }}
{{- end }}
{{- end }}

{{/*
"default" if networkPolicy.enabled is unset and the chart creates the certificates, "true" if it is set, or else empty.
A release with other certificates may be older than that default, and would lose its clients and Prometheus.
*/}}
{{- define "etcd-ts.networkPolicy" -}}
{{- $enabled := (.Values.networkPolicy).enabled }}
{{- if $enabled }}true{{ else if and (kindIs "invalid" $enabled) (include "etcd-ts.hasOwnCertificates" .) }}default{{ end }}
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

{{/* Another name, so that the Services, the disruption budget and the spreading rules pass over the hook's pod. */}}
{{- define "etcd-ts.hookSelector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-shrink
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Empty for the namespace's default. */}}
{{- define "etcd-ts.serviceAccount" -}}
{{ .Values.serviceAccountName | default (empty (.Values.serviceAccount).create | ternary "" (include "etcd-ts.name" .)) }}
{{- end }}

{{/* Empty unless clients need certificates. */}}
{{- define "etcd-ts.clientCertAuth" -}}
{{ if and (include "etcd-ts.tlsSecret" .) (ne (toString .Values.tls.clientCertAuth) "false") }}true{{ end }}
{{- end }}

{{/* A string or an integer. Numbers from a values file are floats, which would print as 1e+06. */}}
{{- define "etcd-ts.scalar" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ int64 . }}{{ end }}
{{- end }}

{{/* Takes a dictionary: root, and optionally name or suffix, labels and annotations. */}}
{{- define "etcd-ts.metadata" -}}
metadata:
  name: {{ .name | default (print (include "etcd-ts.name" .root) (.suffix | default "")) | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
  labels:
    {{- include "etcd-ts.selector" .root | nindent 4 }}
    app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
    app.kubernetes.io/managed-by: {{ .root.Release.Service }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
