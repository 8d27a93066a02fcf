# See docs/guide/helm.md.
replicas: 3

scaleDown:
  # A Job removes members before an upgrade or a rollback stops their pods.
  hook: true
  # How long it waits for the members that stay to be healthy. The Job ends after 4m.
  wait: 1m
  # Refuse scale-downs that bypass the hook. Needs Kubernetes 1.30, and the right to create cluster-wide policies.
  admissionPolicy: false

image:
  # No image is published. Build contrib/Dockerfile and push it to your registry.
  repository: localhost/etcd-ts
  # Empty: the chart's appVersion.
  tag: ""
  # sha256:..., used instead of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The members' URLs contain these two, so they cannot change after the installation.
fullnameOverride: ""
clusterDomain: cluster.local

persistence:
  # Room for the database, its copy during a defragmentation, and the log.
  size: 8Gi
  # Empty: the cluster's default.
  storageClass: ""

# Mutual TLS for clients and peers, chosen at the installation. The chart creates the certificates, unless you set
# existingSecret or certManager.issuerRef. `helm template` and Argo CD need one of these two.
tls:
  # false: no TLS, so that every pod that reaches a member can read and change all data.
  # enabled: true
  # Names of the members besides those of the Services, such as a load balancer's.
  extraDnsNames: []
  # A Secret with tls.crt, tls.key and ca.crt.
  existingSecret: ""
  certManager:
    # Such as {name: etcd-ca, kind: Issuer}. The issuer must provide ca.crt.
    issuerRef: {}
  # false: clients need no certificate. Peers always do.
  clientCertAuth: true

auth:
  # Create root and enable authentication before any client is served. Needs rootPasswordSecret.
  enabled: false
  # A Secret with root's password under `password`. Members, the hook and etcdctl in the pods log in with it.
  rootPasswordSecret: ""

backup:
  # s3://bucket/prefix, azblob://container/prefix?account=NAME, or /backup/NAME with existingClaim. Empty: no backups.
  url: ""
  retention: 7d
  # A Secret with variables such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AZURE_STORAGE_KEY.
  credentialsSecret: ""
  # A ReadWriteMany claim, which all members mount at /backup.
  existingClaim: ""
  # age public keys that encrypt the backup.
  recipients: []
  # If all members are empty, start from the newest state of the backup.
  restore: false
  # A Secret with the age private key under `identity`. Needed to restore or repair from an encrypted backup.
  identitySecret: ""

# A file of `etcdctl snapshot save` for the first start.
snapshot:
  # A writable claim, which all members mount at /snapshot.
  existingClaim: ""
  # The path within the claim.
  file: ""

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []
  # Local or Cluster. Empty: Local if there is a NetworkPolicy, which then sees the clients' own addresses.
  externalTrafficPolicy: ""

# Only members reach the peer port.
networkPolicy:
  # Unset: on if the chart creates the certificates.
  # enabled: true
  # Who reaches the client port, as in a NetworkPolicy's `from`. Empty: the pods of this namespace.
  # A LoadBalancer or NodePort needs an ipBlock.
  clients: []
  # The same for the metrics port. Empty: nobody, or with `enabled: true` the pods of this namespace.
  metrics: []

# How much history to keep. Use "0" under a Kubernetes API server, which compacts.
autoCompactionRetention: 1h

monitoring:
  # These two need the Prometheus Operator. The labels are for its selectors.
  serviceMonitor:
    enabled: false
    labels: {}
  rules:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's sidecar.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

# required: never two members on one node. preferred: for clusters with fewer nodes than members.
nodeSpreading: required
podDisruptionBudget:
  enabled: true

# Paces rolling updates of three or more members. Two restarted members cannot reach each other while DNS caches both
# old addresses, so the third must not stop until then. Use two thirds of the cache's lifetime, usually 30 s.
readinessDelaySeconds: 20

resources:
  requests:
    cpu: 250m
    memory: 512Mi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

serviceAccountName: ""
serviceAccount:
  # Named serviceAccountName, or else like the StatefulSet.
  create: false
  annotations: {}

# The rule of nodeSpreading is added to this.
affinity: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {}

# Such as --quota-backend-bytes=4294967296.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
initContainers: []
