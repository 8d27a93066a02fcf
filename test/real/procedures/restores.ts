/** The restores that Kubernetes' documentation and its distributions prescribe. Each names the source of its steps. */
import assert from "node:assert/strict";
import { mkdir, readdir, rename, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { reference } from "../reference.ts";
import { backUp, backupOf, copy, remove, settle } from "./files.ts";
import type { Procedure } from "./procedure.ts";
import { clusterOf, type Machine, type Site, shell } from "./site.ts";

const FORCE = { flags: ["--force-new-cluster"] };

/** For k3s and Talos, which link etcd's restore into their own programs. */
const linkedRestore = (): readonly string[] => [reference("etcdutl")!];

/** Saves a snapshot, writes once more, and stops all members. The site then expects the snapshot's keys. */
async function snapshotAndStop(site: Site, machines: readonly [Machine, ...Machine[]]): Promise<string> {
  const file = join(site.folder, "snapshot.db");
  await site.insist(machines[0], () => site.etcdctl(machines[0], "snapshot", "save", file));
  const saved = site.acknowledged;
  await site.write(machines[0]);
  await site.stop(machines, "SIGKILL");
  site.acknowledged = saved;
  return file;
}

/** Later flags replace earlier ones. By default the machine becomes a cluster of one. */
export async function restore(
  etcdutl: readonly string[],
  file: string,
  machine: Machine,
  ...flags: string[]
): Promise<void> {
  const { name, dataDir, peerUrl } = machine;
  const usual = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
  machine.flags = [`--initial-cluster=${clusterOf([machine])}`];
  await shell(etcdutl[0]!, ...etcdutl.slice(1), "snapshot", "restore", file, ...usual, ...machine.flags, ...flags);
}

async function wipeAndRejoin(site: Site, first: Machine, others: readonly Machine[]): Promise<void> {
  for (const { dataDir } of others) await remove(dataDir);
  await site.grow(first, others);
}

/**
 * "Operating etcd clusters for Kubernetes" passes only --data-dir, so the restored name and peer URL are not the
 * member's.
 */
const kubernetesIo: Procedure = {
  name: "kubernetes.io: a snapshot is restored without the member's name and peer URL",
  async run(site) {
    const machines = await site.cluster(1);
    const [a] = machines;
    const file = await snapshotAndStop(site, machines);
    await remove(a.dataDir);
    // An unused port stands for etcdutl's default of 2380.
    await restore(site.etcdutl, file, { ...(await site.machine("default")), dataDir: a.dataDir });
    await site.up([a]);
  },
};

/** For several members that page refers to etcd's "Disaster recovery". */
const etcdIo: Procedure = {
  name: "kubernetes.io: three members are restored from one snapshot, with a revision bump",
  async run(site) {
    const machines = await site.cluster(3);
    const file = await snapshotAndStop(site, machines);
    for (const machine of machines) {
      const { flags } = machine;
      await remove(machine.dataDir);
      const bump = ["--bump-revision=1000000000", "--mark-compacted", "--initial-cluster-token=restored"];
      await restore(site.etcdutl, file, machine, ...flags, ...bump);
      machine.flags = flags;
    }
    await site.up(machines);
  },
};

/** k3s-io/k3s, pkg/etcd/etcd.go: Restore, Reset and StartEmbeddedTemporary. */
const k3s: Procedure = {
  name: "k3s: --cluster-reset with a snapshot, a peer rejoins, and a second reset without one",
  async run(site) {
    const machines = await site.cluster(3);
    const [a, b] = machines as [Machine, Machine];
    const file = await snapshotAndStop(site, machines);
    await rename(a.dataDir, `${a.dataDir}-old`);
    await restore(linkedRestore(), file, a);
    const reset = async (name: string): Promise<Machine> => {
      const renamed = { ...a, name };
      await writeFile(join(a.dataDir, "name"), name);
      a.flags = [`--name=${name}`, `--initial-cluster=${clusterOf([renamed])}`];
      await site.up([a], FORCE);
      await site.stop([a]);
      // At each start, k3s first reads its bootstrap data from a temporary copy.
      const temporary = await site.machine(`${name}-tmp`);
      await copy(a.dataDir, temporary.dataDir);
      const kept = site.acknowledged;
      await site.up([temporary], FORCE);
      await site.stop([temporary]);
      site.acknowledged = kept;
      await site.up([a]);
      return renamed;
    };
    await wipeAndRejoin(site, await reset("a-1"), [b]);
    await settle();
    await site.stop([b], "SIGKILL");
    await site.stop([a]);
    await reset("a-2");
  },
};

/** siderolabs/talos, recoverFromSnapshot of the etcd service. Without a quorum, its guide copies the database file. */
const talos: Procedure = {
  name: "Talos: one node is bootstrapped from a copied database file, and two wiped nodes join",
  async run(site) {
    const machines = await site.cluster(3);
    const [a, ...others] = machines;
    await settle();
    await site.stop(others, "SIGKILL");
    await backUp(a, ["snap"]);
    await site.stop([a], "SIGKILL");
    await remove(a.dataDir);
    await mkdir(a.dataDir, { mode: 0o700 });
    await restore(linkedRestore(), join(backupOf(a), "member/snap/db"), a, "--skip-hash-check");
    await site.up([a]);
    await wipeAndRejoin(site, a, others);
  },
};

/** openshift/cluster-etcd-operator, bindata/etcd: cluster-restore.sh and restore-pod.yaml. */
const openShift: Procedure = {
  name: "OpenShift: cluster-restore.sh restores into a subfolder and moves the result up",
  async run(site) {
    const machines = await site.cluster(3);
    const [a, ...others] = machines;
    const file = await snapshotAndStop(site, machines);
    await rename(join(a.dataDir, "member"), backupOf(a));
    assert.deepEqual(await readdir(a.dataDir), [], "the script requires an empty directory");
    await shell(site.etcdutl[0]!, ...site.etcdutl.slice(1), "snapshot", "status", "-wjson", file);
    const folder = join(a.dataDir, "restore-1");
    const bump = ["--initial-cluster-token=openshift-etcd-1", "--mark-compacted", "--bump-revision=1000000000"];
    await restore(site.etcdutl, file, a, `--data-dir=${folder}`, ...bump);
    for (const name of await readdir(folder))
      if (!name.startsWith(".")) await rename(join(folder, name), join(a.dataDir, name));
    await rmdir(folder);
    await writeFile(join(a.dataDir, "revision.json"), "{}");
    await site.up([a]);
    await wipeAndRejoin(site, a, others);
  },
};

/** The same repository: quorum-restore-pod.yaml has the flag, until the operator rolls out the usual pod. */
const openShiftQuorum: Procedure = {
  name: "OpenShift: quorum-restore.sh forces a new cluster, and does so again after the next loss",
  async run(site) {
    const [a, b, c] = (await site.cluster(3)) as [Machine, Machine, Machine];
    const quorumRestore = async (): Promise<void> => {
      await settle();
      await site.stop([b, c], "SIGKILL");
      await site.stop([a]);
      a.flags = [`--initial-cluster=${clusterOf([a])}`];
      await site.up([a], FORCE);
    };
    await quorumRestore();
    await wipeAndRejoin(site, a, [b]);
    await site.stop([a]);
    await site.up([a]);
    await quorumRestore();
  },
};

export const RESTORES: readonly Procedure[] = [kubernetesIo, etcdIo, k3s, talos, openShift, openShiftQuorum];
