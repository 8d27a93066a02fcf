// Tests read files of these modules and compile nothing. Do not run `go mod tidy`, which would remove both.
module etcd-ts/tools/kubernetes-1.37

go 1.27.0

require (
	k8s.io/api v0.37.2
	k8s.io/apimachinery v0.37.2
)
