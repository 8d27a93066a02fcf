module etcd-ts.test/trust

go 1.27.0
