# A read-only root, and a larger memory request than kubeadm's 100Mi. etcdctl and etcdutl unpack backups in /tmp.
spec:
  containers:
    - name: etcd
      resources:
        requests:
          memory: 512Mi
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
      volumeMounts:
        - name: tmp
          mountPath: /tmp
  volumes:
    - name: tmp
      emptyDir: {}
