/**
 * The table of real programs that tests and benchmarks use, and where they are kept.
 * `scripts/install-programs.ts` installs them. Versions of Go programs are pinned by the modules under tools/.
 */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { repository } from "../support/repository.ts";

export const cache = (name: string): string => join(homedir(), ".cache", `etcd-ts-${name}`);

export const REFERENCE_FOLDER: string = process.env["ETCD_TS_REFERENCE"] ?? cache("reference");
const NODE_PACKAGE = `node-${process.platform}-${process.arch}`;

const KUBERNETES_VERSION = ["gitVersion=v1.38.0-rc.0", "gitMajor=1", "gitMinor=38"];
/** Without inlining and debug information, the build is cheaper. The standard library is shared with other builds. */
export const KUBERNETES_BUILD_FLAGS: readonly string[] = [
  "-gcflags=all=-l -dwarf=false",
  "-gcflags=std=",
  `-ldflags=-s -w ${KUBERNETES_VERSION.map((value) => `-X k8s.io/component-base/version.${value}`).join(" ")}`,
];

/** Program name to Go package, or to a folder of this repository ("./…"). They are built into REFERENCE_FOLDER. */
export interface GoPrograms {
  readonly from: "go";
  readonly module: string;
  readonly programs: Readonly<Record<string, string>>;
  /** Further flags of `go build`. */
  readonly flags?: readonly string[];
}

/** Go modules whose files tests read. */
export interface GoSources {
  readonly from: "go-source";
  readonly module: string;
  readonly paths: readonly string[];
}

/** Program name to Debian package. A program that is in the PATH is used whatever its origin. */
export interface SystemPrograms {
  readonly from: "debian";
  readonly programs: Readonly<Record<string, string>>;
}

export interface Packages {
  /** "debian-files" unpacks packages without installing them, so that no service starts. */
  readonly from: "conda-forge" | "debian-files" | "npm" | "pypi";
  readonly folder: string;
  readonly packages: readonly string[];
}

export type ProgramGroup = GoPrograms | GoSources | SystemPrograms | Packages;

export const PROGRAMS: Readonly<Record<string, ProgramGroup>> = {
  etcd: {
    from: "go",
    module: "tools/etcd",
    programs: {
      etcd: "go.etcd.io/etcd/server/v3",
      etcdctl: "go.etcd.io/etcd/etcdctl/v3",
      etcdutl: "go.etcd.io/etcd/etcdutl/v3",
      benchmark: "go.etcd.io/etcd/v3/tools/benchmark",
      "etcd-dump-db": "go.etcd.io/etcd/v3/tools/etcd-dump-db",
      "etcd-dump-logs": "go.etcd.io/etcd/v3/tools/etcd-dump-logs",
      bbolt: "go.etcd.io/bbolt/cmd/bbolt",
      h2spec: "github.com/summerwind/h2spec/cmd/h2spec",
    },
  },
  "etcd-3.6": { from: "go", module: "tools/etcd-3.6", programs: { "etcd-3.6": "go.etcd.io/etcd/server/v3" } },
  "etcd-3.5": { from: "go", module: "tools/etcd-3.5", programs: { "etcd-3.5": "go.etcd.io/etcd/server/v3" } },
  kubeload: { from: "go", module: "tools/etcd", programs: { kubeload: "./bench/kubeload" } },
  sweepload: { from: "go", module: "tools/etcd", programs: { sweepload: "./bench/sweep" } },
  sickload: { from: "go", module: "tools/etcd", programs: { sickload: "./bench/sick-member" } },
  "kubernetes-1.38": {
    from: "go",
    module: "tools/kubernetes",
    programs: { "kubernetes-1.38": "./tools/kubernetes" },
    flags: KUBERNETES_BUILD_FLAGS,
  },
  "raft-source": { from: "go-source", module: "tools/etcd", paths: ["go.etcd.io/raft/v3"] },
  "etcd-source": { from: "go-source", module: "tools/etcd", paths: ["go.etcd.io/etcd/v3", "go.etcd.io/etcd/tests/v3"] },
  "kubernetes-source": {
    from: "go-source",
    module: "tools/kubernetes",
    paths: ["k8s.io/api", "k8s.io/apimachinery", "k8s.io/apiserver"],
  },
  "kubernetes-1.37-source": {
    from: "go-source",
    module: "tools/kubernetes-1.37",
    paths: ["k8s.io/api", "k8s.io/apimachinery"],
  },
  "kubernetes-1.36-source": {
    from: "go-source",
    module: "tools/kubernetes-1.36",
    paths: ["k8s.io/api", "k8s.io/apimachinery"],
  },
  "kubernetes-1.35-source": {
    from: "go-source",
    module: "tools/kubernetes-1.35",
    paths: ["k8s.io/api", "k8s.io/apimachinery"],
  },
  kubernetes: {
    from: "conda-forge",
    folder: cache("kubernetes"),
    packages: [
      "kubernetes-server=1.34.3",
      "kubernetes-client=1.34.3",
      "kubernetes-node=1.34.3",
      "kubernetes-helm=4.2.0",
      "minio-server=2025.01.20.14.49.07",
    ],
  },
  stores: { from: "conda-forge", folder: cache("stores"), packages: ["seaweedfs=4.18", "rclone=1.73.3"] },
  system: {
    from: "debian",
    programs: {
      age: "age",
      "age-keygen": "age",
      buildah: "buildah",
      "chromium-headless-shell": "chromium-headless-shell",
      curl: "curl",
      gzip: "gzip",
      ip: "iproute2",
      javac: "default-jdk-headless",
      jq: "jq",
      "mkfs.ext4": "e2fsprogs",
      "mkfs.xfs": "xfsprogs",
      mvn: "maven",
      openssl: "openssl",
      prometheus: "prometheus",
      promtool: "prometheus",
      runc: "runc",
      systemctl: "systemd",
      "systemd-analyze": "systemd",
    },
  },
  namespaces: { from: "debian", programs: { ip: "iproute2", unshare: "util-linux" } },
  iptables: { from: "debian", programs: { iptables: "iptables" } },
  sudo: { from: "debian-files", folder: cache("sudo"), packages: ["sudo"] },
  containers: {
    from: "debian",
    programs: { buildah: "buildah", gcc: "gcc", ip: "iproute2", iptables: "iptables", pgrep: "procps", runc: "runc" },
  },
  containerd: {
    from: "debian-files",
    folder: cache("containerd"),
    packages: ["containerd", "containernetworking-plugins"],
  },
  qemu: { from: "debian", programs: { "qemu-aarch64": "qemu-user" } },
  "arm64-libraries": {
    from: "debian-files",
    folder: cache("arm64-libraries"),
    packages: ["libc6-arm64-cross", "libstdc++6-arm64-cross", "libgcc-s1-arm64-cross", "libatomic1-arm64-cross"],
  },
  "kubernetes-1.34.0": {
    from: "conda-forge",
    folder: cache("kubernetes-1.34.0"),
    packages: ["kubernetes-server=1.34.0"],
  },
  coredns: { from: "conda-forge", folder: cache("coredns"), packages: ["coredns=1.8.4"] },
  "node-26": { from: "npm", folder: cache("nodes/26"), packages: [`${NODE_PACKAGE}@26.15.1`] },
  azurite: { from: "npm", folder: cache("azurite"), packages: ["azurite@3.38.0"] },
  etcd3: { from: "npm", folder: cache("etcd3"), packages: ["etcd3@1.1.2"] },
  python: { from: "pypi", folder: cache("python"), packages: ["aetcd==1.0.0", "etcd3gw==2.8.0"] },
  applications: { from: "conda-forge", folder: cache("applications"), packages: ["postgresql=18.6", "nginx=1.30.0"] },
  patroni: { from: "pypi", folder: cache("patroni"), packages: ["patroni[etcd3]==4.1.6", "psycopg[binary]==3.3.11"] },
};

const KUBELET_GROUPS = ["containers", "containerd", "coredns", "kubernetes-1.34.0"];
/** The gate needs none of these groups. A test or benchmark that does names them in its header. */
const ON_REQUEST = [
  ...KUBELET_GROUPS,
  ...["applications", "patroni", "qemu", "arm64-libraries", "kubeload", "sweepload", "sickload", "iptables"],
];

/** Names that stand for several groups. */
export const GROUP_SETS: ReadonlyMap<string, readonly string[]> = new Map([
  ["default", Object.keys(PROGRAMS).filter((name) => !ON_REQUEST.includes(name))],
  ["kubelet", ["kubernetes", "node-26", ...KUBELET_GROUPS]],
]);

/** Sets the variables through which this process and its children find the programs. */
export function exposePrograms(): void {
  const { env } = process;
  const path = [
    cache("python/bin"),
    cache("kubernetes/bin"),
    cache("stores/bin"),
    cache("azurite/node_modules/.bin"),
    ...(env["PATH"] ?? "").split(delimiter),
  ];
  env["PATH"] = [...new Set(path)].join(delimiter);
  env["ETCD_TS_ETCD3"] ??= cache("etcd3");
  // All Go builds use the same settings, so that they share Go's build cache.
  env["CGO_ENABLED"] = "0";
  if (!env["GOFLAGS"]?.includes("-trimpath")) env["GOFLAGS"] = `${env["GOFLAGS"] ?? ""} -trimpath -buildvcs=false`;
}

/**
 * The environment of the go command for a folder of tools/. etcd is built with the Go of its releases, because some of
 * its error texts are Go's. The go command fetches that version from the module proxy.
 */
export function goEnvironment(module: string): NodeJS.ProcessEnv {
  return module.startsWith("tools/etcd") ? { ...process.env, GOTOOLCHAIN: "go1.26.10" } : process.env;
}

/** The pinned Node.js, which the executable embeds, or undefined if it is not installed. */
export function releaseNode(): string | undefined {
  return [cache(`nodes/26/node_modules/${NODE_PACKAGE}/bin/node`)].find(existsSync);
}

/** The path of a program in the PATH. */
export function findProgram(name: string): string | undefined {
  return (process.env["PATH"] ?? "")
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find(existsSync);
}

/**
 * The directory of a Go module of the table. Downloads the pinned version if necessary, and throws if that fails.
 * `module` chooses among several folders of tools/ that pin it; the default is the first.
 */
export function goModuleDirectory(path: string, module?: string): string {
  const group = Object.values(PROGRAMS)
    .filter((each) => each.from === "go-source")
    .find((each) => each.paths.includes(path) && each.module === (module ?? each.module));
  if (group === undefined) throw new Error(`${path} is not listed in test/real/programs.ts`);
  const options = { cwd: join(repository, group.module), env: goEnvironment(group.module), encoding: "utf8" } as const;
  execFileSync("go", ["mod", "download", path], options);
  return execFileSync("go", ["list", "-m", "-f", "{{.Dir}}", path], options).trim();
}
