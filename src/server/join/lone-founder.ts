/**
 * A member whose --initial-cluster names only itself, with --initial-cluster-state=new: the first member of a cluster
 * that has grown since. Wiped, it has nobody to ask, but its old cluster still dials it. It then acts as under `auto`.
 *
 * DIVERGES (ADR 0056): etcd starts a second cluster with the same IDs, and acknowledges writes in it.
 */
import { idHex } from "../../base/bytes.ts";
import { sleep } from "../../io/clock.ts";
import { makeDurableDirectory } from "../../storage/data-dir.ts";
import type { MemberConfig } from "../member-config.ts";
import { ClusterFinder } from "./cluster-finder.ts";
import { type JoinEnvironment, otherPeerUrls } from "./join-environment.ts";
import { rejoinRecordOf, saveRejoinRecord } from "./rejoin-record.ts";

const LISTEN_MS = 2000;
const SURVEY_MS = 100;

export function isLoneFounder(config: MemberConfig): boolean {
  const isStatic = config.discoverySrv === "" && config.discovery.endpoints.length === 0;
  const isPlain = config.autoBootstrap !== true && config.join.length === 0 && !config.forceNewCluster;
  const listsOnlyItself = config.initialCluster.size === 1 && config.initialCluster.has(config.name);
  const hasPeerPort = config.listenPeerUrls.length > 0;
  return config.initialClusterState === "new" && isStatic && isPlain && listsOnlyItself && hasPeerPort;
}

/**
 * For a lone founder without data: listens for members of its old cluster. If it recognizes one, it writes the rejoin
 * record, which keeps this and later starts from founding another.
 */
export async function findOldCluster(environment: JoinEnvironment): Promise<boolean> {
  const { clock, config, fileSystem, logger, peers } = environment;
  const finder = new ClusterFinder(environment, undefined);
  const status = { name: config.name, instance: "", configuration: "", proposal: undefined };
  const stopListening = await peers.listen({ status: () => status, onRaftTraffic: (urls) => finder.onDialed(urls) });
  try {
    for (const endMs = clock.now() + LISTEN_MS; clock.now() < endMs; ) {
      await sleep(clock, SURVEY_MS);
      const found = await finder.find(undefined);
      if (found.kind !== "own") continue;
      const { clusterId, members } = found.cluster;
      logger.warn("this member's cluster is still running, so it starts no new one", {
        reason: "the data directory is empty, and a member of that cluster has dialed this one",
        "cluster-id": idHex(clusterId),
      });
      await makeDurableDirectory(fileSystem, config.dataDir);
      const record = await rejoinRecordOf(environment, clusterId);
      await saveRejoinRecord(environment, { ...record, peerUrls: otherPeerUrls(members, config) });
      return true;
    }
    return false;
  } finally {
    await stopListening();
  }
}
