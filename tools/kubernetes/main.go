// Command kubernetes is kube-apiserver or kube-controller-manager, depending on the name that it is started with.
// One program needs one run of the linker.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/component-base/cli"
	_ "k8s.io/component-base/metrics/prometheus/clientgo"
	_ "k8s.io/component-base/metrics/prometheus/version"
	apiserver "k8s.io/kubernetes/cmd/kube-apiserver/app"
	controllers "k8s.io/kubernetes/cmd/kube-controller-manager/app"
)

func main() {
	switch name := filepath.Base(os.Args[0]); {
	case strings.HasPrefix(name, "kube-apiserver"):
		os.Exit(cli.Run(apiserver.NewAPIServerCommand()))
	case strings.HasPrefix(name, "kube-controller-manager"):
		os.Exit(cli.Run(controllers.NewControllerManagerCommand()))
	default:
		fmt.Fprintf(os.Stderr, "started as %s, not as kube-apiserver or kube-controller-manager\n", name)
		os.Exit(2)
	}
}
