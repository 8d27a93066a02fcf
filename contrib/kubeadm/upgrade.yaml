# For `kubeadm upgrade apply --config` and `kubeadm upgrade node --config`. kubeadm does not remember the patches.
apiVersion: kubeadm.k8s.io/v1beta4
kind: UpgradeConfiguration
apply:
  patches:
    directory: /etc/kubernetes/patches
node:
  patches:
    directory: /etc/kubernetes/patches
