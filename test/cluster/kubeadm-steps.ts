/** The steps of docs/guide/kubernetes.md, and the checks that the kubeadm tests share. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parse, stringify } from "yaml";
import { guide } from "../real/manual/shell.ts";
import { codeBlocks } from "../support/manual.ts";
import type { KubeNode } from "./node/kube-node.ts";
import { nodeAddress, PAUSE_IMAGE } from "./node/node-files.ts";

export const MANIFEST = "/etc/kubernetes/manifests/etcd.yaml";
export const ETCD_LOGS = "/var/log/pods/kube-system_etcd-*/etcd/*.log";

/** On a busy machine, doctor warns of latencies and CPU waits. Any other finding still fails. */
const DOCTOR = String.raw`etcdctl() {
  [ "$1" = doctor ] || { command etcdctl "$@"; return; }
  local report code=0
  report=$(command etcdctl "$@") || code=$?
  echo "$report"
  [ $code = 4 ] || return $code
  ! grep ^WARNING <<< "$report" | grep -vE '\[(slow-disk|slow-peer|short-of-cpu)\]$'
}
`;
/** Sets up etcdctl, with the guide's `export` lines. */
export const ETCDCTL_SETUP: string = guide("kubernetes", "Prepare the nodes")[2]! + DOCTOR;

let hasFailed = false;

/** A test that builds on the previous ones, and fails at once if one of them did. */
export function step(name: string, nodes: readonly KubeNode[], body: () => Promise<void>): void {
  test(name, async () => {
    assert.ok(!hasFailed, "an earlier step failed");
    try {
      await body();
    } catch (error) {
      hasFailed = true;
      for (const node of nodes) console.error((await node.run(`tail -n 8 /var/log/kubelet.log ${ETCD_LOGS}`)).stdout);
      throw error;
    }
  });
}

/** A block of the guide with its placeholders filled in, after the guide's `export` lines. */
export function printed(heading: string, index: number, values: Readonly<Record<string, string>> = {}): string {
  return ETCDCTL_SETUP + guide("kubernetes", heading)[index]!.replace(/\b[A-Z]+\b/g, (word) => values[word] ?? word);
}

/** The edit of kubeadm-config in "Switch an existing cluster". */
export async function configureImage(node: KubeNode, imageTag?: string): Promise<void> {
  const [addition] = codeBlocks("docs/guide/kubernetes.md", {
    language: "yaml",
    heading: "Switch an existing cluster",
  });
  const stored = await node.until(
    "kubectl -n kube-system get cm kubeadm-config -o jsonpath={.data.ClusterConfiguration}",
  );
  const [config, added] = [stored, addition!].map((text) => parse(text) as { etcd: { local: object } });
  Object.assign(config!.etcd.local, added!.etcd.local, imageTag === undefined ? {} : { imageTag });
  const input = JSON.stringify({ data: { ClusterConfiguration: stringify(config) } });
  await node.sh('kubectl -n kube-system patch cm kubeadm-config --patch "$(cat)"', { input });
}

/** Needs the controller manager, the scheduler and a kubelet. */
export async function deploy(node: KubeNode, name: string): Promise<void> {
  await node.until(`kubectl get deploy ${name} || kubectl create deploy ${name} --image=${PAUSE_IMAGE} --replicas=2`);
  await node.until(`kubectl wait --for=jsonpath={.status.readyReplicas}=2 deploy/${name}`);
}

/** The identities of a deployment's pods and of their containers. */
export function podsOf(node: KubeNode, name: string): Promise<string> {
  const columns = ":metadata.uid,:status.phase,:status.containerStatuses[0].containerID";
  return node.until(`kubectl get pods -l app=${name} -o 'custom-columns=${columns}' | grep Running`);
}

export async function revisionOf(node: KubeNode): Promise<number> {
  return Number(/"revision":(\d+)/.exec(await node.until([ETCDCTL_SETUP, "etcdctl get / -w json"]))![1]);
}

/** The highest revision in the output of `etcdutl backup list`. */
export function lastRevision(list: string): number {
  return Math.max(...[...list.matchAll(/\(revision (\d+)\)/g)].map((match) => Number(match[1])));
}

/** Waits until the node's archive restores the current state, without a choice of history. */
export async function untilArchived(node: KubeNode): Promise<void> {
  // The first base backup of a member that has just rejoined may be later than the current revision.
  const first = await revisionOf(node);
  const restore = "etcdutl backup restore file:///var/backups/etcd --output /tmp/trial.db && rm /tmp/trial.db";
  const last = "etcdutl backup list file:///var/backups/etcd | grep -oP 'revision \\K\\d+' | sort -n | tail -1";
  await node.until(`[ "$(${last})" -ge ${first} ] && ${restore}`, 120_000);
}

/** Deletes the data under a running member, and kills it. The kubelet restarts it. */
export async function loseData(node: KubeNode): Promise<void> {
  await node.until("rm -rf /var/lib/etcd");
  // The member would stay up without its files (ADR 0047).
  const containers = `ctr -n k8s.io containers list --quiet 'labels."io.kubernetes.container.name"==etcd'`;
  await node.sh(
    `ctr -n k8s.io tasks kill --signal KILL $(ctr -n k8s.io tasks list --quiet | grep -F "$(${containers})")`,
  );
}

/** Waits until a member that the kubelet restarted has exited, and returns the reason in its log. */
export function untilRefused(node: KubeNode): Promise<string> {
  return node.until(`grep -h '"level":"fatal"' ${ETCD_LOGS} | grep -v '"msg":"discovery failed"'`);
}

/**
 * Runs the guide's section "The whole cluster". `between` gets each node's list of backups, and may return extra flags
 * for the restore.
 */
export async function restoreCluster(
  nodes: readonly KubeNode[],
  between?: (lists: string[]) => string | Promise<string>,
): Promise<void> {
  const heading = "The whole cluster";
  const lists = await Promise.all(nodes.map((node) => node.sh(printed(heading, 0))));
  const flags = (await between?.(lists)) ?? "";
  for (const [index, node] of nodes.entries())
    await node.sh(`${printed(heading, 1, { NAME: `node${index + 1}` }).trimEnd()} ${flags}`);
  for (const node of nodes) await node.sh(printed(heading, 2));
  for (const [index, node] of nodes.entries()) {
    await node.until(`curl --fail --cacert /etc/kubernetes/pki/ca.crt https://${nodeAddress(index + 1)}:6443/readyz`);
    assert.equal((await node.until(printed(heading, 3), 60_000)).match(/, started, /g)?.length, nodes.length);
  }
}
