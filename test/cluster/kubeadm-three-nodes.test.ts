/**
 * Three control-plane nodes, each with its own kubelet and archive, and the restores of docs/guide/kubernetes.md.
 *
 * Programs: kubelet etcd etcd-3.6
 * Runs alone: it fails if the host changes meanwhile.
 */
import assert from "node:assert/strict";
import { cpSync, renameSync } from "node:fs";
import { after } from "node:test";
import {
  deploy,
  ETCDCTL_SETUP,
  lastRevision,
  loseData,
  podsOf,
  printed,
  restoreCluster,
  revisionOf,
  step,
  untilArchived,
  untilRefused,
} from "./kubeadm-steps.ts";
import { configureInit, prepareNode } from "./node/cluster.ts";
import { startNode } from "./node/kube-node.ts";
import { nodeAddress } from "./node/node-files.ts";

const ARCHIVE = "/var/backups/etcd";
const nodes = await Promise.all([startNode(1), startNode(2), startNode(3)]);
const [first, second, third] = nodes;
after(() => Promise.all(nodes.map((node) => node.stop())));

/** The member list, once all three vote and are healthy. */
function untilThreeVoters(): Promise<string> {
  const count = "[ $(etcdctl member list | grep -c ', started, .*false$') = 3 ]";
  return first.until([ETCDCTL_SETUP, count, "etcdctl endpoint health --cluster >&2", "etcdctl member list"]);
}

step("two nodes join, and each writes its own archive", nodes, async () => {
  for (const node of nodes) await prepareNode(node);
  await configureInit(first, { controlPlaneEndpoint: `${nodeAddress(1)}:6443` });
  const [join] = /kubeadm join .*?--certificate-key \w+/s.exec(await first.sh(printed("A new cluster", 0)))!;
  for (const [index, node] of [second, third].entries()) {
    first.connect(node);
    await node.sh(`${join} --patches /etc/kubernetes/patches --apiserver-advertise-address ${nodeAddress(index + 2)}`);
  }
  await untilThreeVoters();
  await deploy(first, "web");
  for (const node of nodes) await untilArchived(node);
});

step("the first node loses its data and rejoins by itself", nodes, async () => {
  const members = await untilThreeVoters();
  await loseData(first);
  assert.notEqual(await untilThreeVoters(), members);
  await untilArchived(first);
});

step("a node that joined loses its data, and the guide's flags replace its member", nodes, async () => {
  const members = await untilThreeVoters();
  // Only a leader that remembers the member's log notices its loss. A new leader would refill it, as in etcd.
  const endpoints = [1, 2, 3].map((number) => `https://${nodeAddress(number)}:2379`).join();
  await first.until([
    ETCDCTL_SETUP,
    `etcdctl --endpoints=${endpoints} move-leader $(etcdctl member list | grep node1 | cut -d, -f1)`,
  ]);
  await untilThreeVoters();
  await loseData(third);
  assert.match(await untilRefused(third), /--join-replace/);
  await third.sh(printed("One member of three", 0, { ADDRESS: nodeAddress(2) }));
  assert.notEqual(await untilThreeVoters(), members);
  await untilArchived(third);
});

step("all nodes lose their data, and the newest archive restores them", nodes, async () => {
  const pods = await podsOf(first, "web");
  // The third node falls behind, so that its archive lacks the last write.
  await third.sh("ip link set uplink down");
  await first.until("kubectl get configmap last || kubectl create configmap last");
  const revision = await revisionOf(first);
  await untilArchived(first);
  await Promise.all(nodes.map(loseData));
  await restoreCluster(nodes, async (lists) => {
    await third.sh("ip link set uplink up");
    // As "A new cluster" advises. An earlier step needed the first node's list as kubeadm wrote it.
    const list = [1, 2, 3].map((number) => `node${number}=https://${nodeAddress(number)}:2380`).join();
    for (const node of nodes)
      await node.sh(`sed -i 's#--initial-cluster=.*#--initial-cluster=${list}#' /etc/kubernetes/stopped/etcd.yaml`);
    const ends = lists.map(lastRevision);
    assert.ok(ends[2]! < revision);
    const newest = nodes[ends.indexOf(Math.max(...ends))]!;
    for (const node of nodes.filter((each) => each !== newest)) {
      renameSync(node.hostPath(ARCHIVE), node.hostPath(`${ARCHIVE}-old`));
      cpSync(newest.hostPath(ARCHIVE), node.hostPath(ARCHIVE), { recursive: true });
    }
    return "";
  });
  await untilThreeVoters();
  await third.sh(`kubectl --server https://${nodeAddress(3)}:6443 get configmap last`);
  assert.ok((await revisionOf(third)) > revision + 1e9);
  await deploy(first, "later");
  assert.equal(await podsOf(first, "web"), pods);
  for (const node of nodes) await untilArchived(node);
});
