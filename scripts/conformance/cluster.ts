/** The cluster that the conformance specs test: three members, and a control plane of Kubernetes 1.38 on them. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { ControlPlane } from "../../test/real/kubernetes/control-plane.ts";
import { type Kind, ProcessCluster } from "../../test/real/process-cluster.ts";

type Body = (kubeconfig: string) => Promise<void>;

/** A node without a kubelet. Three garbage collector specs derive their number of pending pods from it. */
const NODE = {
  apiVersion: "v1",
  kind: "Node",
  metadata: { name: "placeholder" },
  status: { capacity: { pods: "250" }, conditions: [{ type: "Ready", status: "True" }] },
};

async function withControlPlane(options: { folder: string; etcdServers: string[] }, body: Body): Promise<void> {
  const plane = await ControlPlane.start({
    ...options,
    version: "1.38",
    // One spec waits until its revision is compacted, which takes ten minutes by default.
    args: ["--etcd-compaction-interval=1m"],
    // The node sends no heartbeats.
    controllerArgs: ["--node-monitor-grace-period=24h"],
  });
  try {
    plane.must(["create", "-f", "-"], JSON.stringify(NODE));
    const taints = ["get", "node", NODE.metadata.name, "-o", "jsonpath={.spec.taints}"];
    await plane.until("the controllers have untainted the node", taints, (text) => text === "");
    await body(plane.kubeconfig);
  } finally {
    await plane.close();
  }
}

/** Runs `body` and leaves the logs in `folder`. Throws if a member exited meanwhile, or if their data differs. */
export async function withCluster({ kind, folder }: { kind: Kind; folder: string }, body: Body): Promise<void> {
  const cluster = await ProcessCluster.start([kind, kind, kind]);
  try {
    await withControlPlane({ folder: join(folder, "control-plane"), etcdServers: cluster.endpoints }, body);
    await cluster.ready();
    const { revision, hashes } = await cluster.hashes();
    if (new Set(hashes).size > 1) throw new Error(`the members' hashes differ at revision ${revision}`);
    console.log(`the members have equal hashes at revision ${revision}`);
  } finally {
    for (const member of cluster.members) cpSync(cluster.logFile(member), join(folder, `${member.name}.log`));
    await cluster.close();
  }
}
