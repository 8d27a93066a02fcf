# Continuous backup to /var/backups/etcd on the node. Mount another disk or a network file system there.
# The URL is set here, with its volume, so that a manifest never has one without the other.
spec:
  containers:
    - name: etcd
      env:
        - name: ETCD_BACKUP_URL
          value: file:///var/backups/etcd
        # After the loss of its disk, the kubelet must not restart the member as an empty cluster.
        - name: ETCD_BACKUP_REFUSE_EMPTY_START
          value: "true"
      volumeMounts:
        - name: etcd-backup
          mountPath: /var/backups/etcd
  volumes:
    - name: etcd-backup
      hostPath:
        path: /var/backups/etcd
        type: DirectoryOrCreate
