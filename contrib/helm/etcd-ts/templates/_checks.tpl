{{/* Refuses combinations of values that cannot work, and upgrades that would break the running cluster. */}}
{{- define "etcd-ts.checks" }}
{{- $name := include "etcd-ts.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (printf "the name %q must be a letter and up to 51 letters, digits or hyphens: set fullnameOverride" $name) }}
{{- end }}
{{- if and .Values.tls.existingSecret .Values.tls.certManager.issuerRef }}
  {{- fail "set only one of tls.existingSecret and tls.certManager.issuerRef" }}
{{- end }}
{{- with .Values.backup }}
  {{- if and (not .url) (or .restore .recipients .existingClaim .credentialsSecret .identitySecret) }}
    {{- fail "the other backup values need backup.url" }}
  {{- end }}
  {{- if and (hasPrefix "file:" .url) (not (and .existingClaim (regexMatch "^file:///backup(/|$)" .url))) }}
    {{- fail "a file URL in backup.url must be under file:///backup, and needs backup.existingClaim" }}
  {{- end }}
  {{- if and .restore .recipients (not .identitySecret) }}
    {{- fail "backup.restore of an encrypted backup needs backup.identitySecret" }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if lt (add1 $.Values.replicas) (int64 .spec.replicas) }}
    {{- fail (printf "the cluster has %v replicas: lower them by one at a time, each after `etcdctl member remove`" .spec.replicas) }}
  {{- end }}
  {{- $peerUrl := printf "--initial-advertise-peer-urls=%s:2380" (include "etcd-ts.memberUrl" $) }}
  {{- if not (has $peerUrl (first .spec.template.spec.containers).args) }}
    {{- fail "turning TLS on or off, or changing clusterDomain, changes the peer URLs: install a new release from a backup" }}
  {{- end }}
{{- end }}
{{- end }}
