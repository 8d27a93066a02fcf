# For `kubeadm init --config`. See docs/guide/kubernetes.md.
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
patches:
  directory: /etc/kubernetes/patches
---
# kubeadm stores this document in the cluster, and reads it again for every join and upgrade.
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
# Needed if more control-plane nodes will join:
# controlPlaneEndpoint: api.example.com:6443
etcd:
  local:
    # kubeadm appends /etcd. Name your registry here, or import the image on each control-plane node.
    imageRepository: localhost/etcd-ts
    # kubeadm reads the tag as etcd's version. For a new build of etcd-ts, raise the number after the hyphen.
    imageTag: 3.7.5-0
