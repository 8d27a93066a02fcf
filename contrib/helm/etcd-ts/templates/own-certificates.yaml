{{- /*
The chart's own CA, and the certificates of the members and of applications. Each is created once and then read back.
Like the volumes, they outlast `helm uninstall`.
*/}}
{{- if include "etcd-ts.hasOwnCertificates" . }}
{{- $name := include "etcd-ts.name" . }}
{{- $days := 3650 }}
{{- $stored := dict }}
{{- range list "ca" "member" "client" }}
  {{- $_ := set $stored . (lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s-tls" $name .)) }}
{{- end }}
{{- $ca := "" }}
{{- $data := dict }}
{{- if $stored.ca }}
  {{- $ca = buildCustomCert (get $stored.ca.data "tls.crt") (get $stored.ca.data "tls.key") }}
{{- else if not (or $stored.member $stored.client) }}
  {{- $ca = genCA (printf "%s.%s CA" $name .Release.Namespace | trunc -64) $days }}
{{- end }}
{{- with $ca }}
  {{- $_ := set $data "ca" (dict "tls.crt" (b64enc .Cert) "tls.key" (b64enc .Key)) }}
{{- end }}
{{- /* Only the members' certificate has DNS names, which the peer port requires. */}}
{{- $hosts := dict "member" (include "etcd-ts.dnsNames" . | fromYamlArray) "client" list }}
{{- range $holder, $dnsNames := $hosts }}
  {{- $old := get $stored $holder }}
  {{- if and $old (eq (dig "metadata" "annotations" "etcd-ts/dns-names" "" $old) (join "," $dnsNames)) }}
    {{- $_ := set $data $holder $old.data }}
  {{- else if $ca }}
    {{- $new := genSignedCert (printf "%s-%s" $name $holder) nil $dnsNames $days $ca }}
    {{- $_ := set $data $holder (dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key)) }}
  {{- else }}
    {{- fail (printf "the Secret %s-%s-tls needs a new certificate, but the Secret %s-ca-tls is gone: put it back" $name $holder $name) }}
  {{- end }}
{{- end }}
{{- range $holder, $files := $data }}
{{- $annotations := dict "helm.sh/resource-policy" "keep" "etcd-ts/dns-names" (get $hosts $holder | default list | join ",") }}
---
apiVersion: v1
kind: Secret
{{ include "etcd-ts.metadata" (dict "root" $ "suffix" (printf "-%s-tls" $holder) "annotations" $annotations) }}
type: kubernetes.io/tls
data: {{ toJson $files }}
{{- end }}
{{- end }}
