{{- /*
Refuses a scale-down that has bypassed the hook. A removed member is never ready, so more ready pods than the new size
prove that members would be stopped. A Scale object does not show readiness. Stopping all pods changes no majority.
A dry run stops no pod, and Argo CD's diff makes one before the hook has run.
*/}}
{{- if (.Values.scaleDown).admissionPolicy }}
{{- $name := include "etcd-ts.name" . }}
{{- $policy := printf "%s.%s.etcd-ts" $name .Release.Namespace }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ quote $name }}]
  matchConditions:
    - { name: not-a-dry-run, expression: "!request.?dryRun.orValue(false)" }
  variables:
    - { name: wanted, expression: "object.?spec.?replicas.orValue(0)" }
  validations:
    - expression: >-
        variables.wanted == 0 || variables.wanted >= oldObject.?spec.?replicas.orValue(0) ||
        (request.kind.kind == 'StatefulSet' && oldObject.?status.?readyReplicas.orValue(0) <= variables.wanted)
      message: "members must leave before their pods do: lower replicas with helm upgrade, and let its hook run"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
