module etcd-ts.test/trust

go 1.26
