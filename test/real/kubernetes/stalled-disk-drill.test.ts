/**
 * Three control planes, each on its own member as under kubeadm. The disk of etcd's leader stalls for 20 s, twice as
 * long as a controller may fail to renew its lease, and no controller may lose its leadership.
 *
 * Runs alone: on a busy machine, a controller can lose its lease without any fault.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { containersMissing } from "../container-network.ts";
import { namespacesMissing } from "../member-network.ts";
import type { ProcessMember } from "../process-cluster.ts";
import { absent } from "../reference.ts";
import { SickCluster } from "../sick-cluster.ts";
import { ControlPlane, missingKubernetes } from "./control-plane.ts";

const skip =
  missingKubernetes("1.34") || absent("kube-scheduler", "mkfs.ext4") || namespacesMissing() || containersMissing();
const STALL_MS = 20_000;
const LEASES = ["--namespace=kube-system", "get", "leases", "kube-controller-manager", "kube-scheduler"];
const field = (name: string): string[] => [...LEASES, `--output=jsonpath={.items[*].spec.${name}}`];

/** Resolves once both controllers have renewed their leases after this moment. */
async function renewal(plane: ControlPlane): Promise<void> {
  const sinceMs = Date.now();
  await plane.until("both leases are renewed", field("renewTime"), (times) =>
    times.split(" ").every((time) => Date.parse(time) > sinceMs),
  );
}

test("no controller loses its leadership while the leader's disk stalls", { skip, timeout: 600_000 }, async (t) => {
  const cluster = new SickCluster();
  const { processes } = cluster;
  const planes: ControlPlane[] = [];
  t.after(async () => {
    for (const plane of planes) await plane.close();
    await cluster.close();
  });
  const startPlane = async ({ name, url }: ProcessMember): Promise<ControlPlane> => {
    const folder = join(processes.folder, name);
    planes.push(await ControlPlane.start({ folder, etcdServers: [url], withScheduler: true }));
    return planes.at(-1)!;
  };

  // The first plane's controllers take the leases, so they renew them through the member whose disk stalls.
  const sick = await cluster.start(["ours", "ours", "ours"]);
  const first = await startPlane(sick);
  await renewal(first);
  for (const member of processes.members) if (member !== sick) await startPlane(member);
  await processes.moveLeader(sick);
  const holders = first.must(field("holderIdentity"));

  cluster.stallDisk(sick);
  await sleep(STALL_MS);
  const exited = (): string[] => planes.flatMap((plane) => plane.exited);
  assert.deepEqual(exited(), []);
  for (const plane of planes) await renewal(plane);
  assert.ok(cluster.waitsForDisk(sick), "the member's disk is still stalled");
  cluster.heal();

  await renewal(first);
  for (const plane of planes) assert.equal(plane.must(field("holderIdentity")), holders);
  assert.deepEqual(exited(), []);
  const { hashes } = await processes.hashes();
  assert.equal(hashes.length, 3);
  assert.equal(new Set(hashes).size, 1);
});
