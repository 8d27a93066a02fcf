{{- include "etcd-ts.checks" . }}
{{- $tls := include "etcd-ts.tlsSecret" . }}
{{- $secrets := dict "tls" $tls "auth" .Values.auth.rootPasswordSecret "age" .Values.backup.identitySecret }}
{{- $snapshotClaim := (.Values.snapshot).existingClaim | default "" }}
{{- /* A pod that names one claim in two volumes does not start. */}}
{{- $snapshotVolume := eq $snapshotClaim (.Values.backup.existingClaim | default "") | ternary "backup" "snapshot" }}
{{- $selector := dict "matchLabels" (include "etcd-ts.selector" . | fromYaml) -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "etcd-ts.metadata" (dict "root" .) }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ include "etcd-ts.name" . }}-members
  # No member is ready before a quorum runs.
  podManagementPolicy: Parallel
  selector: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (dict) $selector.matchLabels .Values.podLabels | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "etcd-ts.podSettings" . | nindent 6 }}
      {{- with include "etcd-ts.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
      {{- if eq .Values.nodeSpreading "preferred" }}
        {{- $term = dict "weight" 100 "podAffinityTerm" $term }}
      {{- end }}
      {{- $affinity := .Values.affinity | default dict | deepCopy }}
      {{- $anti := $affinity.podAntiAffinity | default dict }}
      {{- $kind := print .Values.nodeSpreading "DuringSchedulingIgnoredDuringExecution" }}
      {{- $_ := set $anti $kind (append (get $anti $kind | default list) $term) }}
      affinity: {{ set $affinity "podAntiAffinity" $anti | toJson }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {{ toJson $selector }}
      {{- with .Values.initContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: etcd
          {{- include "etcd-ts.containerSettings" . | nindent 10 }}
          command: [etcd]
          args:
            {{- include "etcd-ts.args" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_UID
              valueFrom:
                fieldRef: { fieldPath: metadata.uid }
            # `kubectl scale` adds members that --initial-cluster lacks. No new cluster may start beside them.
            {{- $unlisted := list }}
            {{- range untilStep (int .Values.replicas) 9 1 }}
              {{- $unlisted = append $unlisted (printf "%s://%s-%d.%s:2380" (include "etcd-ts.scheme" $) (include "etcd-ts.name" $) . (include "etcd-ts.domain" $)) }}
            {{- end }}
            - { name: ETCD_INITIAL_CLUSTER_SEARCH_URLS, value: {{ join "," $unlisted | quote }} }
            {{- if $tls }}
            # For `kubectl exec POD -- etcdctl`.
            - { name: ETCDCTL_ENDPOINTS, value: "{{ include "etcd-ts.memberUrl" . }}:2379" }
            {{- end }}
            {{- include "etcd-ts.etcdctlCredentials" . | trim | nindent 12 }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.backup.credentialsSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # /livez needs no quorum, so a member that waits for the others is not restarted.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            {{- /* Not minReadySeconds, which older controllers ignore when they update parallel pods. */}}
            {{- if ge (int .Values.replicas) 3 }}
            initialDelaySeconds: {{ kindIs "invalid" .Values.readinessDelaySeconds | ternary 20 (int .Values.readinessDelaySeconds) }}
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
            - { name: tmp, mountPath: /tmp }
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - { name: {{ $volume }}, mountPath: /etc/etcd/{{ $volume }}, readOnly: true }
            {{- end }}
            {{- end }}
            {{- if .Values.backup.existingClaim }}
            - { name: backup, mountPath: /backup }
            {{- end }}
            {{- if $snapshotClaim }}
            - { name: {{ $snapshotVolume }}, mountPath: /snapshot }
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- range .Values.extraContainers }}
        - {{ toJson . }}
        {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: { secretName: {{ quote $secret }} }
        {{- end }}
        {{- end }}
        {{- with .Values.backup.existingClaim }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ quote . }} }
        {{- end }}
        {{- if and $snapshotClaim (eq $snapshotVolume "snapshot") }}
        - name: snapshot
          persistentVolumeClaim: { claimName: {{ quote $snapshotClaim }} }
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
