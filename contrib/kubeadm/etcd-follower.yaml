# A static pod that follows kubeadm's own etcd, on one control-plane node. See docs/guide/follow.md.
apiVersion: v1
kind: Pod
metadata:
  name: etcd-follower
  namespace: kube-system
  # Not "component: etcd", by which kubeadm finds the members.
  labels:
    component: etcd-follower
spec:
  hostNetwork: true
  # The kubelet resolves no class for a static pod.
  priority: 2000001000
  priorityClassName: system-node-critical
  securityContext:
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: follower
      image: localhost/etcd-ts/etcd:3.7.5-0
      command:
        - etcd
        # kubeadm's etcd listens on one of these, by the node's IP version. With several control-plane nodes, list
        # https://ADDRESS:2379 of each instead, separated by commas.
        - --follow=https://127.0.0.1:2379,https://[::1]:2379
        # Mount another disk or a network file system there, or name a bucket: s3://BUCKET/PREFIX?region=REGION
        - --backup-url=file:///var/backups/etcd-follower
        # At least the quota of the source. etcd's default is 2 GiB.
        - --quota-backend-bytes=8589934592
        - --name=standby
        - --data-dir=/var/lib/etcd-follower
        # All addresses, of IPv6 too. The kubelet may not know the node's own while the API server is down.
        - --listen-client-urls=https://0.0.0.0:12379
        - --listen-peer-urls=https://0.0.0.0:12380
        # If other nodes cannot resolve this name, write the node's address before the first start.
        - --advertise-client-urls=https://$(NODE_NAME):12379
        - --initial-advertise-peer-urls=https://$(NODE_NAME):12380
        - --listen-metrics-urls=http://127.0.0.1:12381
        # The copy has every Secret, so it admits the same clients and peers as the source.
        - --client-cert-auth=true
        - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
        - --cert-file=/etc/kubernetes/pki/etcd/server.crt
        - --key-file=/etc/kubernetes/pki/etcd/server.key
        - --peer-client-cert-auth=true
        - --peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
        - --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
        - --peer-key-file=/etc/kubernetes/pki/etcd/peer.key
        - --join-cert=/etc/kubernetes/pki/etcd/healthcheck-client.crt
        - --join-key=/etc/kubernetes/pki/etcd/healthcheck-client.key
      env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
      resources:
        requests:
          cpu: 100m
          memory: 512Mi
        # The standby sizes its caches by this limit. `etcdctl doctor` says when it is too low.
        limits:
          memory: 2Gi
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
      # /livez also succeeds during the first copy, without the source, and when following has stopped.
      startupProbe:
        httpGet: { host: 127.0.0.1, port: 12381, path: /livez }
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 300
      livenessProbe:
        httpGet: { host: 127.0.0.1, port: 12381, path: /livez }
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 12
      # Ready means that it has a copy, and has not stopped. `etcdctl follow status` says how old the copy is.
      readinessProbe:
        httpGet: { host: 127.0.0.1, port: 12381, path: /readyz }
        periodSeconds: 2
        timeoutSeconds: 5
      volumeMounts:
        - { name: data, mountPath: /var/lib/etcd-follower }
        - { name: backup, mountPath: /var/backups/etcd-follower }
        - { name: certificates, mountPath: /etc/kubernetes/pki/etcd, readOnly: true }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - name: data
      hostPath: { path: /var/lib/etcd-follower, type: DirectoryOrCreate }
    - name: backup
      hostPath: { path: /var/backups/etcd-follower, type: DirectoryOrCreate }
    - name: certificates
      hostPath: { path: /etc/kubernetes/pki/etcd, type: Directory }
    - name: tmp
      emptyDir: {}
