# /etc/etcd/etcd.yaml: one member of a cluster with mutual TLS and an encrypted backup.
# docs/guide/cluster.md fills in the words in capitals, and creates the certificates.
# The keys are the flags' names. Beside this file, flags and variables have no effect.
name: MEMBER_NAME
data-dir: /var/lib/etcd

# A member binds the listen URLs. Others reach it at the advertised ones.
listen-client-urls: https://MEMBER_IP:2379
advertise-client-urls: https://MEMBER_IP:2379
listen-peer-urls: https://MEMBER_IP:2380
initial-advertise-peer-urls: https://MEMBER_IP:2380
# Metrics and health checks, without authentication.
listen-metrics-urls: http://MEMBER_IP:2381

# The same on all members. Extend the list when the cluster grows.
initial-cluster: ALL_MEMBERS
initial-cluster-token: CLUSTER_NAME
# A member without data founds the cluster with the others, or rejoins it.
initial-cluster-state: auto
# Rejoining needs the root role once users are enabled, so this certificate has the common name root.
join-cert: /etc/etcd/join.crt
join-key: /etc/etcd/join.key

backup-url: BACKUP_URL
# The public key. The private key stays off the members.
backup-recipient: BACKUP_PUBLIC_KEY

# Without compaction, the database grows to its quota. Remove this line under Kubernetes, whose API server compacts.
auto-compaction-retention: 1h

client-transport-security:
  cert-file: /etc/etcd/server.crt
  key-file: /etc/etcd/server.key
  trusted-ca-file: /etc/etcd/ca.crt
  client-cert-auth: true
# The peer port gives out the whole database, so it must not trust the clients' CA.
peer-transport-security:
  cert-file: /etc/etcd/peer.crt
  key-file: /etc/etcd/peer.key
  trusted-ca-file: /etc/etcd/peer-ca.crt
  client-cert-auth: true
