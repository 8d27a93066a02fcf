/**
 * Simulates an operator's backups: `etcdctl snapshot save` from a cluster in any state, and `etcdutl snapshot restore`
 * onto the disk of a new member.
 */

import { concatBytes } from "../../src/base/bytes.ts";
import { SnapshotRequest, SnapshotResponse } from "../../src/base/proto/generated/rpc.ts";
import { restoreSnapshot } from "../../src/recovery/backup/restore/snapshot-source.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { SlowCall } from "./slow-call.ts";
import { Violation } from "./violation.ts";

/** Takes a snapshot from any member that serves one. */
export async function takeBackup(cluster: SimulatedCluster): Promise<Uint8Array> {
  for (let attempt = 0; attempt < 100; attempt++) {
    await cluster.run(500);
    const node = cluster.alive.find(({ running }) => running!.member.isPublished);
    if (node === undefined) continue;
    let isComplete = false;
    const settle = (error: unknown): void => {
      isComplete = error === undefined;
    };
    const call = new SlowCall({ clock: node.process, random: cluster.random, settle });
    const method = node.running!.methods.get("/etcdserverpb.Maintenance/Snapshot")!;
    if (method.kind === "stream") method.open(call);
    call.onMessage?.(SnapshotRequest.encode({}));
    call.onHalfClose?.();
    await cluster.runUntil(() => call.finished, 15_000);
    if (isComplete) return concatBytes(call.messages.map((bytes) => SnapshotResponse.decode(bytes).blob));
  }
  throw new Violation("no member gives a backup");
}

/** What `etcdutl snapshot restore` does for a member that never ran. */
export async function restore(
  { nodes }: SimulatedCluster,
  { name, disk, process, logger, config, peerUrls }: SimulatedNode,
  options: { readonly backup: Uint8Array; readonly revisionBump?: number; readonly walDir?: string },
): Promise<void> {
  const file = await disk.open("backup.db", "create");
  await file.writev([options.backup], 0);
  await file.close();
  await restoreSnapshot(
    { fileSystem: disk, clock: process, logger, resolve: () => Promise.resolve("10.0.0.1") },
    {
      snapshotPath: "backup.db",
      name,
      dataDir: config.dataDir,
      peerURLs: peerUrls,
      initialCluster: nodes.map((node) => `${node.name}=${node.peerUrls.join()}`).join(),
      initialClusterToken: "restored",
      revisionBump: 0,
      walDir: "",
      ...options,
    },
  );
}
