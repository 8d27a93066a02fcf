/**
 * The follower's static pod beside kubeadm's stock etcd, with the commands of docs/guide/follow.md.
 *
 * Programs: kubelet etcd etcd-3.6
 * Runs alone: it fails if the host changes meanwhile.
 */
import assert from "node:assert/strict";
import { after } from "node:test";
import { guide } from "../real/manual/shell.ts";
import { reference } from "../real/reference.ts";
import { deploy, MANIFEST, podsOf, step } from "./kubeadm-steps.ts";
import { configureInit, UNELECTED } from "./node/cluster.ts";
import { writeProgramArchive } from "./node/image-archive.ts";
import { imageArchive, loadKubernetesImages } from "./node/images.ts";
import { startNode } from "./node/kube-node.ts";
import { nodeAddress } from "./node/node-files.ts";

const [INSTALL, STATUS, RESTORE] = guide("follow", "Beside kubeadm") as [string, string, string];
const EXPORTS = STATUS.replace(/^etcdctl .*/m, "");
const ARCHIVE = "file:///var/backups/etcd-follower";
const POD = "pod/etcd-follower-node1";
const LOGS = "/var/log/pods/kube-system_etcd-follower-*/follower";
const API_SERVER = "/etc/kubernetes/manifests/kube-apiserver.yaml";
const LIMIT_MS = 180_000;

const node = await startNode();
after(() => node.stop());

/** Moves the manifest to /root. */
async function stopPod(manifest: string, commandLine: string): Promise<void> {
  await node.sh(`mv ${manifest} /root`);
  await node.until(`! pgrep --ns 1 --nslist net -f '${commandLine}'`, LIMIT_MS);
}

/** Returns the output of `follow status`. */
async function untilStopped(): Promise<string> {
  const metric = `curl --fail http://127.0.0.1:12381/metrics | grep -F 'state="stopped"} 1'`;
  await node.until([metric, "curl http://127.0.0.1:12381/readyz | grep 'has stopped'"], LIMIT_MS);
  return (await node.run(STATUS)).stdout;
}

step("the follower copies kubeadm's etcd, and has its hash", [node], async () => {
  await loadKubernetesImages(node);
  const tag = "registry.k8s.io/etcd:3.6.5-0";
  writeProgramArchive(node.hostPath("/tmp/etcd.tar"), { program: reference("etcd-3.6")!, tag });
  await node.sh([
    "ctr --namespace k8s.io images import /tmp/etcd.tar",
    "mkdir -p /etc/kubernetes; sed /^patches:/,+1d contrib/kubeadm/init.yaml > /etc/kubernetes/init.yaml",
  ]);
  await configureInit(node, { ...UNELECTED, etcd: { local: { imageTag: tag.split(":")[1] } } });
  await node.sh("kubeadm init --config /etc/kubernetes/init.yaml");
  assert.doesNotMatch(await node.sh("curl --fail http://127.0.0.1:2381/metrics"), /etcd_ts_/);

  await node.sh([`ln -s ${await imageArchive("kubeadm")} etcd-ts.tar`, INSTALL]);
  await node.until(`kubectl -n kube-system wait --for=condition=Ready ${POD}`, LIMIT_MS);
  await deploy(node, "web");
  assert.match(await node.until(STATUS, LIMIT_MS), /^State: +following\n.*^Last equal: +revision \d+, hash \d+/ms);
  assert.equal(await node.sh("kubectl -n kube-system get pods -l component=etcd -o name"), "pod/etcd-node1\n");
  const metrics = await node.sh("curl --fail http://127.0.0.1:12381/metrics");
  assert.equal(Number(/^etcd_ts_memory_limit_bytes (\S+)/m.exec(metrics)?.[1]), 2 ** 31);
});

step("the copy admits only clients with a certificate of etcd's CA", [node], async () => {
  const pair = (name: string): string => `--cert /etc/kubernetes/pki/${name}.crt --key /etc/kubernetes/pki/${name}.key`;
  for (const address of ["127.0.0.1:12379", `${nodeAddress(1)}:12379`, `${nodeAddress(1)}:12380`]) {
    const curl = `curl -fsS --cacert /etc/kubernetes/pki/etcd/ca.crt https://${address}/version`;
    assert.match(await node.sh(`${curl} ${pair("apiserver-etcd-client")}`), /etcdserver/);
    for (const flags of ["", pair("apiserver-kubelet-client")])
      assert.notEqual((await node.run(`${curl} ${flags}`)).code, 0, `${address} ${flags}`);
  }
});

step("a deleted namespace returns from the follower's archive", [node], async () => {
  const read = "kubectl -n shop get configmap prices -o jsonpath={.data}";
  await node.sh("kubectl create namespace shop; kubectl -n shop create configmap prices --from-literal=bread=3");
  const prices = await node.sh(read);
  await node.sh("kubectl delete namespace shop");
  await node.until(`etcdctl history /registry/namespaces/shop --from=${ARCHIVE} | grep 'deleted at'`, LIMIT_MS);
  const undelete = guide("follow", "Use the copy")[0]!.trim().replace("10.0.0.1", nodeAddress(1));
  await node.sh([EXPORTS, `${undelete.replace("s3://bucket/prod", ARCHIVE)} --yes`]);
  assert.equal(await node.until(read, LIMIT_MS), prices);
});

let pods = "";

step("when etcd loses its data, the follower stops, and stays up with its copy", [node], async () => {
  pods = await podsOf(node, "web");
  await stopPod(API_SERVER, "^kube-apiserver");
  await stopPod(MANIFEST, "^etcd --advertise");
  await node.sh(`rm -r /var/lib/etcd; mv etcd.yaml ${MANIFEST}`);
  assert.match(await untilStopped(), /the source was wiped or restored/);
  await node.sh("curl --fail http://127.0.0.1:12381/livez");
  assert.equal(await node.sh(`ls ${LOGS}`), "0.log\n", "the kubelet has restarted the follower");
});

step("stock etcd runs Kubernetes on a restore of the archive, and the follower is reset", [node], async () => {
  const [stop, , start] = guide("kubernetes", "The whole cluster");
  await node.sh([
    `mv kube-apiserver.yaml ${API_SERVER}`,
    "mkdir /etc/kubernetes/stopped; mv /etc/kubernetes/manifests/etcd-follower.yaml /etc/kubernetes/stopped",
    stop!.replace("file:///var/backups/etcd", ARCHIVE),
    RESTORE.replaceAll("NAME", "node1").replace("ADDRESS", nodeAddress(1)),
    start!,
  ]);
  await deploy(node, "restored");
  assert.equal(await podsOf(node, "web"), pods);
  await node.sh([EXPORTS, /^ +(etcdctl .* follow reset)$/m.exec(await untilStopped())![1]!]);
  await node.until(STATUS, LIMIT_MS);
});

step("Kubernetes runs on the promoted follower", [node], async () => {
  await stopPod(API_SERVER, "^kube-apiserver");
  assert.match(await node.until([EXPORTS, guide("follow", "Promote")[0]!], LIMIT_MS), /^Promoted at revision/);
  await stopPod(MANIFEST, "^etcd --advertise");
  const servers = `--etcd-servers=https://${nodeAddress(1)}:12379`;
  await node.sh(`sed 's#--etcd-servers=.*#${servers}#' kube-apiserver.yaml > ${API_SERVER}`);
  await deploy(node, "promoted");
  assert.equal(await podsOf(node, "web"), pods);
});
