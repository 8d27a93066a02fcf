{{/* Refuses combinations of values that cannot work, and upgrades that would break the running cluster. */}}
{{- define "etcd-ts.checks" }}
{{- $name := include "etcd-ts.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (printf "the name %q must be a letter and up to 51 letters, digits or hyphens: set fullnameOverride" $name) }}
{{- end }}
{{- if and .Values.tls.existingSecret .Values.tls.certManager.issuerRef }}
  {{- fail "set only one of tls.existingSecret and tls.certManager.issuerRef" }}
{{- end }}
{{- if and (eq (toString .Values.tls.enabled) "false") (include "etcd-ts.tlsSecret" .) }}
  {{- fail "tls.enabled=false contradicts tls.existingSecret and tls.certManager.issuerRef" }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.rootPasswordSecret) }}
  {{- fail "auth.enabled needs auth.rootPasswordSecret" }}
{{- end }}
{{- if ne (empty (.Values.snapshot).file) (empty (.Values.snapshot).existingClaim) }}
  {{- fail "set both snapshot.existingClaim and snapshot.file, or neither" }}
{{- end }}
{{- if and (.Values.service).loadBalancerSourceRanges (ne (toString (.Values.service).type) "LoadBalancer") }}
  {{- fail "service.loadBalancerSourceRanges needs service.type LoadBalancer" }}
{{- end }}
{{- $isExposed := has (.Values.service).type (list "NodePort" "LoadBalancer") }}
{{- if and (.Values.service).externalTrafficPolicy (not $isExposed) }}
  {{- fail "service.externalTrafficPolicy needs service.type LoadBalancer or NodePort" }}
{{- end }}
{{- with .Values.backup }}
  {{- if and (not .url) (or .restore .recipients .existingClaim .credentialsSecret .identitySecret) }}
    {{- fail "the other backup values need backup.url" }}
  {{- end }}
  {{- $isOnClaim := and .existingClaim (regexMatch "^(?i:file://)?/backup(/|$)" .url) (not (regexMatch "/[.][.](/|$)" .url)) }}
  {{- if and (regexMatch "^(?i:file:|/)" .url) (not $isOnClaim) }}
    {{- fail "a directory in backup.url must be under /backup, and needs backup.existingClaim" }}
  {{- end }}
  {{- if and .restore .recipients (not .identitySecret) }}
    {{- fail "backup.restore of an encrypted backup needs backup.identitySecret" }}
  {{- end }}
{{- end }}
{{- if .Release.IsInstall }}
  {{- /* `helm uninstall` keeps the volumes. Members without a pod would count against the quorum. */}}
  {{- $size := 0 }}
  {{- range $ordinal := until 9 }}
    {{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name $ordinal) }}
      {{- if not .metadata.deletionTimestamp }}{{ $size = add1 $ordinal }}{{ end }}
    {{- end }}
  {{- end }}
  {{- if gt (int $size) (int .Values.replicas) }}
    {{- fail (printf "the claim data-%s-%d remains of a larger cluster: install with --set replicas=%d and then scale down, or delete the claims of members that were removed" $name (sub $size 1) $size) }}
  {{- end }}
{{- end }}
{{- if include "etcd-ts.hasOwnCertificates" . }}
  {{- include "etcd-ts.ownCertificateChecks" . }}
{{- end }}
{{- with .Values.networkPolicy }}
  {{- if and (or .clients .metrics) (kindIs "invalid" .enabled) (not (include "etcd-ts.networkPolicy" $)) }}
    {{- fail "networkPolicy.clients and networkPolicy.metrics protect nothing without a policy: set networkPolicy.enabled=true" }}
  {{- end }}
{{- end }}
{{- if eq (include "etcd-ts.networkPolicy" .) "default" }}
  {{- if and ((.Values.monitoring).serviceMonitor).enabled (not (.Values.networkPolicy).metrics) }}
    {{- fail "no pod may reach the metrics port: name Prometheus in networkPolicy.metrics" }}
  {{- end }}
{{- end }}
{{- if and $isExposed (include "etcd-ts.networkPolicy" .) }}
  {{- $admitsAddresses := false }}
  {{- range (.Values.networkPolicy).clients }}{{ if .ipBlock }}{{ $admitsAddresses = true }}{{ end }}{{ end }}
  {{- if not $admitsAddresses }}
    {{- fail (printf "the NetworkPolicy admits only pods, so no client could use the %s Service from outside: add an ipBlock with their addresses to networkPolicy.clients" .Values.service.type) }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if and (eq (toString ($.Values.scaleDown).hook) "false") (lt (add1 $.Values.replicas) (int64 .spec.replicas)) }}
    {{- fail (printf "the cluster has %v replicas and scaleDown.hook is off: lower them by one at a time, each after `etcdctl member remove`" .spec.replicas) }}
  {{- end }}
  {{- /* The API server would refuse this too, but only after the hook has removed members. */}}
  {{- $claim := (first .spec.volumeClaimTemplates).spec }}
  {{- $isResized := ne (include "etcd-ts.bytes" $claim.resources.requests.storage) (include "etcd-ts.bytes" $.Values.persistence.size) }}
  {{- if or $isResized (ne ($claim.storageClassName | default "") ($.Values.persistence.storageClass | default "")) }}
    {{- fail "a StatefulSet's persistence cannot change: see \"Enlarge the volumes\" in docs/guide/helm.md" }}
  {{- end }}
  {{- $peerUrl := printf "--initial-advertise-peer-urls=%s:2380" (include "etcd-ts.memberUrl" $) }}
  {{- if not (has $peerUrl (first .spec.template.spec.containers).args) }}
    {{- fail "turning TLS on or off, or changing clusterDomain, changes the peer URLs: install a new release from a backup" }}
  {{- end }}
{{- end }}
{{- end }}

{{/* New certificates would cut a cluster off from its clients, so the chart creates them only where there is none. */}}
{{- define "etcd-ts.ownCertificateChecks" }}
{{- $name := include "etcd-ts.name" . }}
{{- $secret := include "etcd-ts.tlsSecret" . }}
{{- $keep := "Set tls.enabled=false if it has no TLS, which leaves it open to every pod, or else its tls.existingSecret or tls.certManager.issuerRef" }}
{{- /* A cluster returns a list even if it is empty. */}}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
  {{- fail "without access to the cluster, as in `helm template` and Argo CD, the chart would replace its certificates each time. Set tls.certManager.issuerRef or tls.existingSecret, or tls.enabled=false for a release that runs without TLS" }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $mounted := list }}
  {{- range .spec.template.spec.volumes }}{{ $mounted = append $mounted (.secret).secretName }}{{ end }}
  {{- if not (has $secret $mounted) }}
    {{- fail (printf "this release does not use the chart's own certificates, which are the default. %s" $keep) }}
  {{- end }}
{{- else }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
  {{- $isKept := and $claim (not $claim.metadata.deletionTimestamp) }}
  {{- if and $isKept (not .Values.tls.enabled) (not (lookup "v1" "Secret" .Release.Namespace $secret)) }}
    {{- fail (printf "the claim data-%s-0 may hold a cluster that does not use the chart's own certificates. %s. If the claim is empty, set tls.enabled=true" $name $keep) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The API server rewrites quantities, such as 1.5Gi to 1536Mi. */}}
{{- define "etcd-ts.bytes" }}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | int64 }}
{{- end }}
