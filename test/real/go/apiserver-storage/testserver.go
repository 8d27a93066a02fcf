// Package testserver stands in for the one of k8s.io/apiserver, which starts etcd inside the test: this one starts the program that
// SERVER_PROGRAM names.
package testserver

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// T is the name under which other packages of k8s.io/apiserver pass their test.
type T = testing.TB

// freshConfig returns settings for a member on free ports with a folder of its own.
func freshConfig(t testing.TB) *embed.Config {
	cfg := embed.NewConfig()
	cfg.Dir = t.TempDir()
	for _, urls := range []*[]url.URL{&cfg.ListenClientUrls, &cfg.ListenPeerUrls} {
		free, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer free.Close()
		*urls = []url.URL{{Scheme: "http", Host: free.Addr().String()}}
	}
	return cfg
}

// RunEtcd starts a member, stops it after the test, and returns a client that records its calls.
func RunEtcd(t testing.TB, changes ...func(*embed.Config)) *kubernetes.Client {
	cfg := freshConfig(t)
	for _, change := range changes {
		change(cfg)
	}
	client, peer := cfg.ListenClientUrls[0].String(), cfg.ListenPeerUrls[0].String()
	server := exec.Command(os.Getenv("SERVER_PROGRAM"),
		"--data-dir", cfg.Dir, "--unsafe-no-fsync", "--log-level", "error",
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer,
		"--watch-progress-notify-interval", cfg.WatchProgressNotifyInterval.String(),
		"--quota-backend-bytes", fmt.Sprint(cfg.QuotaBackendBytes),
		"--cert-file", cfg.ClientTLSInfo.CertFile, "--key-file", cfg.ClientTLSInfo.KeyFile,
		"--trusted-ca-file", cfg.ClientTLSInfo.TrustedCAFile, fmt.Sprintf("--client-cert-auth=%t", cfg.ClientTLSInfo.ClientCertAuth))
	server.Stderr = os.Stderr
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Signal(syscall.SIGTERM)
		server.Wait()
	})
	awaitListener(t, cfg.ListenClientUrls[0].Host)
	tls, err := cfg.ClientTLSInfo.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	connected, err := kubernetes.New(clientv3.Config{Endpoints: []string{client}, TLS: tls, DialTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := connected.KV.Get(ctx, "ready"); err != nil {
		t.Fatal(err)
	}
	recorder := storagetesting.NewKubernetesRecorder(connected.Kubernetes)
	connected.KV = storagetesting.NewKVRecorder(connected.KV, recorder)
	connected.Kubernetes = recorder
	return connected
}

// awaitListener waits for the port, because after a refused connection the client would back off for a second.
func awaitListener(t testing.TB, address string) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		connection, err := net.Dial("tcp", address)
		if err == nil {
			connection.Close()
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}
