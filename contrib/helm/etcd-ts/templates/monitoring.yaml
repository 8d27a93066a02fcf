{{- /* files/ holds symbolic links, which npm leaves out of its package. */}}
{{- $missing := "the chart's files/ directory is missing: use the chart of a clone or of the release tarball" }}
{{- with .Values.monitoring }}
{{- if .serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "etcd-ts.metadata" (dict "root" $ "labels" .serviceMonitor.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "etcd-ts.selector" $ | nindent 6 }}
  endpoints:
    - port: metrics
{{- end }}
{{- if .rules.enabled }}
{{- /* The Prometheus Operator names a job after its Service. */}}
{{- $job := printf `job="%s-members",namespace="%s"` (include "etcd-ts.name" $) $.Release.Namespace }}
{{- $rules := $.Files.Get "files/prometheus-rules.yaml" | required $missing | replace `job="etcd"` $job }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "etcd-ts.metadata" (dict "root" $ "labels" .rules.labels) }}
spec:
  {{- $rules | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "etcd-ts.metadata" (dict "root" $ "suffix" "-dashboard" "labels" .dashboard.labels) }}
data:
  etcd-ts.json: |
    {{- $.Files.Get "files/grafana-dashboard.json" | required $missing | nindent 4 }}
{{- end }}
{{- end }}
