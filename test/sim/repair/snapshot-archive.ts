/** A backup archive with one state, for members that restore it at their start. */

import { dataDir } from "../../../src/etcd/disk/data-dir.ts";
import type { JoinArchive } from "../../../src/start/join/join-environment.ts";
import { installRestored } from "../../../src/start/join/own-restore.ts";
import { restore } from "../backup.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { SimulatedNode } from "../node.ts";

export function archiveOf(cluster: SimulatedCluster, node: SimulatedNode, backup: Uint8Array): JoinArchive {
  return {
    isEmpty: async () => false,
    newestPoint: async () => "newest",
    async restore(_point, initialClusterToken) {
      const options = { backup, initialClusterToken, dataDir: `staged-${cluster.random.u32()}` };
      await node.disk.remove("backup.db");
      await restore(cluster, node, options);
      await installRestored({ fileSystem: node.disk, dirs: dataDir("data", "") }, dataDir(options.dataDir, ""));
    },
  };
}
