# /etc/etcd/etcd.yaml: one member that serves only this machine. The keys are the flags' names.
name: default
data-dir: /var/lib/etcd
listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379
listen-peer-urls: http://127.0.0.1:2380
initial-advertise-peer-urls: http://127.0.0.1:2380
listen-metrics-urls: http://127.0.0.1:2381

# For a cluster, give each member its own name and https URLs above, list all members here, and enable TLS below.
initial-cluster: default=http://127.0.0.1:2380
initial-cluster-state: auto

# Mount another disk here, or use s3://bucket/prefix with the credentials in /etc/etcd/etcd.env.
backup-url: file:///var/lib/etcd-backup

# Remove this line under Kubernetes, whose API server compacts.
auto-compaction-retention: 1h

# client-transport-security:
#   cert-file: /etc/etcd/pki/server.crt
#   key-file: /etc/etcd/pki/server.key
#   trusted-ca-file: /etc/etcd/pki/ca.crt
#   client-cert-auth: true
# peer-transport-security:
#   cert-file: /etc/etcd/pki/peer.crt
#   key-file: /etc/etcd/pki/peer.key
#   trusted-ca-file: /etc/etcd/pki/ca.crt
#   client-cert-auth: true
