{{/* The command line of every member, for its first start, a restart and a replacement alike. */}}
{{- define "etcd-ts.args" -}}
{{- $name := include "etcd-ts.name" . }}
{{- $domain := include "etcd-ts.domain" . }}
{{- $scheme := include "etcd-ts.scheme" . }}
{{- $members := list }}
{{- range until (int .Values.replicas) }}
  {{- $members = append $members (printf "%s-%d=%s://%s-%d.%s:2380" $name . $scheme $name . $domain) }}
{{- end -}}
- --name=$(POD_NAME)
- --data-dir=/var/lib/etcd/data
- --listen-client-urls={{ $scheme }}://0.0.0.0:2379
- --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --advertise-client-urls={{ include "etcd-ts.memberUrl" . }}:2379
- --initial-advertise-peer-urls={{ include "etcd-ts.memberUrl" . }}:2380
- --initial-cluster={{ join "," $members }}
- --initial-cluster-state=auto
- --join-incarnation=$(POD_UID)
- --auto-compaction-retention={{ include "etcd-ts.scalar" .Values.autoCompactionRetention }}
{{- if eq $scheme "https" }}
{{- range list "" "peer-" }}
- --{{ . }}cert-file=/etc/etcd/tls/tls.crt
- --{{ . }}key-file=/etc/etcd/tls/tls.key
{{- if or . (include "etcd-ts.clientCertAuth" $) }}
- --{{ . }}trusted-ca-file=/etc/etcd/tls/ca.crt
- --{{ . }}client-cert-auth
{{- else }}
{{- /* --trusted-ca-file alone would require certificates. */}}
- --join-cacert=/etc/etcd/tls/ca.crt
{{- end }}
{{- end }}
{{- /* A peer is identified by the name in its certificate, not by its address: DNS lags when a pod moves. */}}
- --peer-cert-allowed-hostname={{ $name }}-0.{{ $domain }}
- --peer-skip-client-san-verification
{{- end }}
{{- if .Values.auth.rootPasswordSecret }}
- --join-user=root
- --join-password-file=/etc/etcd/auth/password
{{- end }}
{{- if .Values.auth.enabled }}
- --auth-root-password-file=/etc/etcd/auth/password
{{- end }}
{{- with (.Values.snapshot).file }}
- {{ print "--initial-cluster-from-snapshot=/snapshot/" . | replace "$" "$$" | quote }}
{{- end }}
{{- with .Values.backup }}
{{- if .url }}
- {{ print "--backup-url=" .url | replace "$" "$$" | quote }}
- --backup-retention={{ include "etcd-ts.scalar" .retention }}
{{- end }}
{{- if .recipients }}
- --backup-recipient={{ join "," .recipients }}
{{- end }}
{{- if .restore }}
- --initial-cluster-from-backup
{{- end }}
{{- if .identitySecret }}
- --backup-identity-file=/etc/etcd/age/identity
{{- end }}
{{- end }}
{{- range .Values.extraArgs }}
- {{ quote . }}
{{- end }}
{{- end }}
