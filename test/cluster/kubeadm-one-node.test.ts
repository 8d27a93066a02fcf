/**
 * The life of a kubeadm cluster of one node, with the commands of docs/guide/kubernetes.md.
 *
 * Programs: kubelet etcd etcd-3.6
 * Runs alone: it fails if the host changes meanwhile.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after } from "node:test";
import { cache } from "../real/programs.ts";
import { reference } from "../real/reference.ts";
import {
  configureImage,
  deploy,
  ETCD_LOGS,
  ETCDCTL_SETUP,
  loseData,
  MANIFEST,
  podsOf,
  printed,
  restoreCluster,
  revisionOf,
  step,
  untilArchived,
  untilRefused,
} from "./kubeadm-steps.ts";
import { configureInit, prepareNode, UNELECTED } from "./node/cluster.ts";
import { writeProgramArchive } from "./node/image-archive.ts";
import { startNode } from "./node/kube-node.ts";

const SWITCH = "Switch an existing cluster";
const node = await startNode();
after(() => node.stop());

async function importProgram(name: string, image: Record<"program" | "tag", string>): Promise<void> {
  writeProgramArchive(node.hostPath(`/tmp/${name}.tar`), image);
  await node.sh(`ctr --namespace k8s.io images import /tmp/${name}.tar; rm /tmp/${name}.tar`);
}

async function untilEtcdRuns(image: string): Promise<void> {
  const wait = "kubectl -n kube-system wait pod/etcd-node1";
  await node.until([`${wait} '--for=jsonpath={.spec.containers[0].image}=${image}'`, `${wait} --for=condition=Ready`]);
}

async function isEtcdTs(): Promise<boolean> {
  return (await node.until("curl --fail http://127.0.0.1:2381/metrics")).includes("etcd_ts_");
}

step("kubeadm init gives a cluster that runs pods and backs up", [node], async () => {
  await prepareNode(node);
  for (const name of ["kube-apiserver", "kube-controller-manager", "kube-scheduler"])
    await importProgram(name, {
      program: join(cache("kubernetes-1.34.0"), "bin", name),
      tag: `registry.k8s.io/${name}:v1.34.0`,
    });
  await configureInit(node, { ...UNELECTED, kubernetesVersion: "v1.34.0" });
  assert.match(await node.sh(printed("A new cluster", 0)), /restorable/);
  assert.match(await node.sh("kubectl get --raw /version"), /"v1\.34\.0/);
  await deploy(node, "web");
  assert.doesNotMatch(await node.sh(`cut -d ' ' -f 4- ${ETCD_LOGS}`), /^[^{\n]/m);
});

step("an upgrade of Kubernetes keeps the image and the backup", [node], async () => {
  await node.sh(printed("Upgrade", 0, { VERSION: "v1.34.3" }), { input: "y\n", timeoutMs: 1_200_000 });
  assert.match(await node.until("kubectl get --raw /version"), /"v1\.34\.3/);
  await untilEtcdRuns("localhost/etcd-ts/etcd:3.7.5-0");
  await untilArchived(node);
});

step("after the loss of the data directory, a restore brings the pods back", [node], async () => {
  const [pods, revision] = [await podsOf(node, "web"), await revisionOf(node)];
  await untilArchived(node);
  await loseData(node);
  assert.match(await untilRefused(node), /has no data.*etcdutl backup restore/);
  await restoreCluster([node]);
  assert.ok((await revisionOf(node)) > revision + 1e9);
  await deploy(node, "later");
  assert.equal(await podsOf(node, "web"), pods);
});

step("a restore to an earlier moment undoes a deletion", [node], async () => {
  const [pods, revision] = [await podsOf(node, "web"), await revisionOf(node)];
  await node.sh("kubectl delete deploy web --cascade=foreground");
  await restoreCluster([node], () => `--to-revision ${revision}`);
  // The restored status says Running in any case. Only the kubelet can report new containers.
  const old = pods.match(/containerd:\S+/g)!.join("|");
  await node.until(
    `[ $(kubectl get pods -l app=web -o yaml | grep '^ *- containerID' | grep -cvE '${old}') = 2 ]`,
    180_000,
  );
  await deploy(node, "last");
  await untilArchived(node);
});

step("a higher tag upgrades etcd-ts", [node], async () => {
  await configureImage(node, "3.7.5-1");
  await node.sh([printed(SWITCH, 0, { TAG: "3.7.5-1" }), printed(SWITCH, 1)]);
  await untilEtcdRuns("localhost/etcd-ts/etcd:3.7.5-1");
  await untilArchived(node);
});

step("on a later etcd patch kubeadm skips our tag, and the guide's check fails", [node], async () => {
  // The program is the pinned etcd: kubeadm reads only the tag.
  const tag = "registry.k8s.io/etcd:3.7.6-0";
  await importProgram("etcd", { program: reference("etcd")!, tag });
  await node.sh(`sed -i 's#image: .*#image: ${tag}#' ${MANIFEST}`);
  await untilEtcdRuns(tag);
  await configureImage(node);
  const { stdout, stderr } = await node.run([`trap 'echo "failed: $BASH_COMMAND"' ERR`, printed(SWITCH, 1)]);
  assert.match(stdout + stderr, /Skipping etcd upgrade/);
  assert.match(stdout, /^failed: grep/m);
  assert.equal(await isEtcdTs(), false);
});

step("with the running etcd's tag, the switch works", [node], async () => {
  await configureImage(node, "3.7.6-0");
  await node.sh([printed(SWITCH, 0, { TAG: "3.7.6-0" }), printed(SWITCH, 1)]);
  assert.equal(await isEtcdTs(), true);
  await deploy(node, "switched");
  await untilArchived(node);
  await node.sh([ETCDCTL_SETUP, "etcdctl doctor"]);
});
