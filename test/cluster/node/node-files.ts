/** The files with which a node starts: a minimal /etc, containerd's configuration, and stand-ins for systemd. */
import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { writeFiles } from "../../real/deploy/container.ts";
import { must } from "../../real/deploy/sandbox.ts";
import { cache, releaseNode } from "../../real/programs.ts";
import { repository } from "../../support/repository.ts";

export const PAUSE_IMAGE = "registry.k8s.io/pause:3.10.1";
export const IMAGE_CACHE: string = cache("images");
export const PRIVATE_DIRECTORIES: readonly string[] = ["etc", "var", "opt", "usr/libexec", "root", "tmp"];
export const ENVIRONMENT: readonly string[] = [
  "HOME=/root",
  "KUBECONFIG=/etc/kubernetes/admin.conf",
  "PATH=/opt/bin:/opt/node:/opt/kubernetes/bin:/opt/runtime/usr/bin:/usr/sbin:/usr/bin:/sbin:/bin",
];
const HOST_FILES = "passwd group os-release nsswitch.conf ld.so.cache alternatives protocols services ssl/openssl.cnf";

export const nodeAddress = (number: number): string => `10.77.0.${number}`;

/** The host's directories that a node can read, by their names under /opt. */
export function sharedDirectories(): Record<string, string> {
  return {
    repository,
    images: IMAGE_CACHE,
    node: dirname(releaseNode()!),
    kubernetes: cache("kubernetes"),
    runtime: cache("containerd"),
    coredns: cache("coredns"),
  };
}

const CONTAINERD = `version = 2
disabled_plugins = ${JSON.stringify(["aufs", "btrfs", "zfs", "devmapper"].map((name) => `io.containerd.snapshotter.v1.${name}`))}
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  # Pods get no OOM priority over the host's processes.
  restrict_oom_score_adj = true
  disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "/opt/runtime/usr/lib/cni"
`;

const SCRIPTS = {
  etcdctl: 'exec node /opt/repository/dist/cli/etcdctl.js "$@"',
  etcdutl: 'exec node /opt/repository/dist/cli/etcdutl.js "$@"',
  "kubelet-service": `while sleep 1; do
  [ -e /run/kubelet.active ] || continue
  . /var/lib/kubelet/kubeadm-flags.env
  kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf \\
    --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS &
  echo $! > /run/kubelet.pid; wait; rm /run/kubelet.pid
done`,
  systemctl: `case "\${*%.service}" in
  daemon-reload | "is-enabled kubelet" | "status kubelet") ;;
  "is-active kubelet") [ -e /run/kubelet.active ] && echo active ;;
  "start kubelet") touch /run/kubelet.active ;;
  "stop kubelet")
    rm -f /run/kubelet.active
    while [ -e /run/kubelet.pid ]; do kill "$(< /run/kubelet.pid)"; sleep 1; done ;;
  "restart kubelet") systemctl stop kubelet; systemctl start kubelet ;;
  *) echo "Loaded: not-found. This stand-in for systemctl only starts and stops the kubelet."; exit 4 ;;
esac`,
};

export function writeNodeFiles(folder: string, number: number): void {
  mkdirSync(IMAGE_CACHE, { recursive: true });
  for (const path of [...PRIVATE_DIRECTORIES, "opt/bin", "var/lib", "var/log", "var/tmp"])
    mkdirSync(join(folder, path), { recursive: true });
  chmodSync(join(folder, "tmp"), 0o1777);
  symlinkSync("/run", join(folder, "var/run"));
  symlinkSync("/opt/repository/contrib", join(folder, "root/contrib"));
  const copied = HOST_FILES.split(" ").map((name) => `/etc/${name}`);
  must(["cp", "--archive", "--parents", ...copied.filter(existsSync), folder], { cwd: "/" });
  writeFiles(join(folder, "etc"), {
    hosts: `127.0.0.1 localhost\n${nodeAddress(number)} node${number}\n`,
    "resolv.conf": `nameserver ${nodeAddress(1)}\n`,
    "machine-id": `${randomBytes(16).toString("hex")}\n`,
  });
  writeFiles(join(folder, "etc/containerd"), { "config.toml": CONTAINERD });
  const ipam = { type: "host-local", subnet: `10.78.${number}.0/24`, routes: [{ dst: "0.0.0.0/0" }] };
  const plugins = [{ type: "bridge", bridge: "cni0", isGateway: true, ipMasq: false, ipam }];
  writeFiles(join(folder, "etc/cni/net.d"), {
    "10-pods.conflist": JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins }),
  });
  for (const [name, script] of Object.entries(SCRIPTS))
    writeFileSync(join(folder, "opt/bin", name), `#!/bin/bash\n${script}\n`, { mode: 0o755 });
}
