apiVersion: v2
name: etcd-ts
description: An etcd-ts cluster whose members join, replace and back up themselves
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.25.0-0"
