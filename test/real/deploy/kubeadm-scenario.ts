/** Real kubeadm initialises, joins and upgrades with contrib/kubeadm. The test acts as the kubelet. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { appendFileSync, cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { parseAllDocuments } from "yaml";
import { SERVER_VERSION_TEXT } from "../../../src/etcd/state/version/server-version.ts";
import type { MemberAddress } from "../member-network.ts";
import { eventually, reference } from "../reference.ts";
import { writeFiles } from "./container.ts";
import type { Image } from "./image.ts";
import { KubeadmNode } from "./kubeadm-node.ts";
import type { Pod } from "./pod.ts";
import { must, PATIENCE_MS } from "./sandbox.ts";

const INIT = "--config=/etc/kubernetes/init.yaml";
const CRI_SOCKET = "unix:///run/none.sock";
const COMPONENTS = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];
const PKI = "/etc/kubernetes/pki/etcd";
const ETCDCTL = [
  "etcdctl",
  "--dial-timeout=60s",
  "--command-timeout=60s",
  `--cacert=${PKI}/ca.crt`,
  `--cert=${PKI}/peer.crt`,
  `--key=${PKI}/peer.key`,
];

export async function kubeadmScenario(
  t: TestContext,
  { folder, image, addresses }: { folder: string; image: Image; addresses: readonly MemberAddress[] },
): Promise<void> {
  const first = new KubeadmNode(join(folder, "node1"), addresses[0]!);
  const second = new KubeadmNode(join(folder, "node2"), addresses[1]!);
  const pods = new Map<KubeadmNode, Pod>();

  const etcdctl = (node: KubeadmNode, words: string): string => pods.get(node)!.exec(...ETCDCTL, ...words.split(" "));

  const restart = async (node: KubeadmNode, from: Image): Promise<Pod> => {
    await pods.get(node)?.stop();
    const pod = node.startEtcd(from);
    t.after(() => pod[Symbol.asyncDispose]());
    pods.set(node, pod);
    await pod.untilProbesPass();
    return pod;
  };

  /** Waits for the manifest with this build of the image, runs it, and checks its probes and its backup. */
  const runEtcd = async (node: KubeadmNode, build: number): Promise<void> => {
    const name = `localhost/etcd-ts/etcd:${SERVER_VERSION_TEXT}-${build}`;
    await eventually(name, () => node.manifest("etcd").spec.containers[0].image === name || undefined, PATIENCE_MS);
    await (await restart(node, image)).untilBackedUp("http://127.0.0.1:2381/metrics");
  };

  const upgrade = async (build: number): Promise<void> => {
    const [output] = await Promise.all([
      first.kubeadm("upgrade node phase control-plane --config=/etc/kubernetes/upgrade.yaml"),
      runEtcd(first, build).then(() => untilApiIsBack(first)),
    ]);
    assert.match(output, /"etcd" upgraded successfully/);
  };

  await t.test("init: the static pod passes its probes, locks its database and backs up", async () => {
    configure(first);
    for (const phase of ["certs all", "kubeconfig all", "etcd local", "control-plane all"])
      await first.kubeadm(`init phase ${phase} ${INIT}`);
    await runEtcd(first, 0);
    assert.equal(pods.get(first)!.tryExec("flock", "-n", "/var/lib/etcd/member/snap/db", "env").code, 1);
    assert.match(pods.get(first)!.memoryMaps(), /ffi-rs.*\.node/);
  });

  await t.test("kube-apiserver works on it, with the command of its own manifest", async () => {
    const { command } = first.manifest("kube-apiserver").spec.containers[0];
    const words = [...first.enter, ...command.map((word) => word.replace("=/etc/", `=${first.root}/etc/`))];
    const server = spawn(words[0]!, words.slice(1), { stdio: "ignore" });
    t.after(() => server.kill("SIGKILL"));
    await eventually("kube-apiserver is ready", () => kubectl(first, "get --raw /readyz"), PATIENCE_MS);
    kubectl(first, "create configmap kept --from-literal=greeting=hello");
    assert.match(etcdctl(first, "get /registry/configmaps/default/kept"), /hello/);
    kubectl(first, "create -f -", { apiVersion: "v1", kind: "Node", metadata: { name: first.name } });
    for (const component of COMPONENTS) publish(first, component);
    for (const phase of ["upload-config all", "bootstrap-token"]) await first.kubeadm(`init phase ${phase} ${INIT}`);
  });

  await t.test("upgrade: a new tag in the ClusterConfiguration is rolled out, with the patches", async () => {
    const stored = kubectl(first, "-n kube-system get configmap kubeadm-config -o json");
    kubectl(first, "replace -f -", JSON.parse(stored.replace(/(imageTag: [\d.]+)-0/, "$1-1")) as object);
    await upgrade(1);
  });

  await t.test("the node goes back to etcd 3.6, and kubeadm switches it to etcd-ts again", async () => {
    etcdctl(first, "downgrade enable 3.6");
    const downgraded = (): string | undefined =>
      /"storageVersion":"3.6.0"/.exec(etcdctl(first, "endpoint status -w json"))?.[0];
    await eventually("the storage version is 3.6", downgraded, PATIENCE_MS);
    const manifest = first.path("manifests/etcd.yaml");
    writeFileSync(manifest, readFileSync(manifest, "utf8").replace(/image: .*/, "image: localhost/etcd:3.6.5-0"));
    const root = join(folder, "etcd-3.6");
    cpSync(reference("etcd-3.6")!, join(root, "usr/local/bin/etcd"));
    const stock = await restart(first, { root, user: 0, config: {} });
    await untilApiIsBack(first);
    await stock.until("the downgrade ends", () => /the cluster has been downgraded/.exec(stock.log())?.[0]);
    await upgrade(1);
  });

  await t.test("join: a second node gets the image and the patches, and becomes a voter", async () => {
    const authorities = ["ca", "front-proxy-ca", "etcd/ca"].flatMap((name) => [`pki/${name}.crt`, `pki/${name}.key`]);
    for (const name of [...authorities, "pki/sa.key", "pki/sa.pub", "admin.conf"])
      cpSync(first.path(name), second.path(name));
    writeFileSync(second.path("join.yaml"), JSON.stringify(joinConfiguration(second)));
    const phase = (name: string): Promise<string> =>
      second.kubeadm(`join phase ${name} --config=/etc/kubernetes/join.yaml`);
    await phase("control-plane-prepare certs");
    await Promise.all([phase("etcd-join"), runEtcd(second, 1)]);
    assert.match(etcdctl(second, "member list"), /started, node2, .*, false$/m);
    assert.match(etcdctl(second, "get /registry/configmaps/default/kept"), /hello/);
  });
}

/** Adds the settings that kubeadm would take from the machine or the internet. */
function configure(node: KubeadmNode): void {
  const [init, cluster] = parseAllDocuments(readFileSync(node.path("init.yaml"), "utf8"));
  init!.set("localAPIEndpoint", { advertiseAddress: node.address });
  init!.set("nodeRegistration", { name: node.name, criSocket: CRI_SOCKET });
  cluster!.set("kubernetesVersion", must(["kubeadm", "version", "-o", "short"]).trim());
  cluster!.set("controlPlaneEndpoint", `${node.address}:6443`);
  writeFileSync(node.path("init.yaml"), init!.toString() + cluster!.toString());
  // Otherwise an upgrade also waits for restarts of the other components.
  appendFileSync(node.path("upgrade.yaml"), "  certificateRenewal: false\n");
  const kubelet = {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    containerRuntimeEndpoint: CRI_SOCKET,
  };
  writeFiles(join(node.root, "var/lib/kubelet"), { "instance-config.yaml": JSON.stringify(kubelet) });
}

function joinConfiguration(node: KubeadmNode): object {
  return {
    apiVersion: "kubeadm.k8s.io/v1beta4",
    kind: "JoinConfiguration",
    discovery: { file: { kubeConfigPath: "/etc/kubernetes/admin.conf" } },
    controlPlane: { localAPIEndpoint: { advertiseAddress: node.address } },
    nodeRegistration: { name: node.name, criSocket: CRI_SOCKET },
    patches: { directory: "/etc/kubernetes/patches" },
  };
}

function kubectl(node: KubeadmNode, words: string, input: object = {}): string {
  const flags = [`--kubeconfig=${node.path("super-admin.conf")}`, `--cache-dir=${node.root}/cache`];
  return must(["kubectl", ...flags, ...words.split(" ")], { input: JSON.stringify(input) });
}

async function untilApiIsBack(node: KubeadmNode): Promise<void> {
  const kept = await eventually("the API is back", () => kubectl(node, "get configmap kept -o yaml"), PATIENCE_MS);
  assert.match(kept, /greeting: hello/);
  await eventually("the mirror pod is updated", () => publish(node, "etcd"), PATIENCE_MS);
}

function publish(node: KubeadmNode, component: string): string {
  kubectl(node, "apply --server-side -f -", node.mirrorPod(component));
  const running = '--subresource=status --patch={"status":{"phase":"Running"}}';
  return kubectl(node, `-n kube-system patch pod ${component}-${node.name} ${running}`);
}
