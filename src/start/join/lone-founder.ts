/**
 * Keeps a wiped "lone founder" from founding a second cluster. A lone founder is a member with
 * --initial-cluster-state=new whose --initial-cluster names only itself: the first member of a cluster that may have
 * grown since. After a wipe it knows no peer to ask, but its old cluster still dials it. It then acts as under
 * --initial-cluster-state=auto.
 *
 * DIVERGES (ADR 0056): etcd starts a second cluster with the same IDs, and acknowledges writes in it.
 */
import { idHex } from "../../base/bytes.ts";
import { sleep } from "../../base/io/clock.ts";
import type { FetchedCluster } from "../../etcd/member/peer/peer-requests.ts";
import { probeAll, whileListening } from "../repair/peer-search.ts";
import { ClusterFinder } from "./cluster-finder.ts";
import { type JoinEnvironment, otherPeerUrls } from "./join-environment.ts";
import { isRestoredPeer } from "./rules/restored-step.ts";
import { recordRejoin } from "./set-aside.ts";

const LISTEN_MS = 2000;
const SURVEY_MS = 100;

/**
 * Listens for two seconds for dials from the member's old cluster. Resolves to that cluster, to "restored" if a dialing
 * peer was restored and is waiting, or to undefined.
 */
export function findOldCluster(environment: JoinEnvironment): Promise<FetchedCluster | "restored" | undefined> {
  const { clock } = environment;
  const finder = new ClusterFinder(environment);
  return whileListening(environment, async (dialers) => {
    for (const endMs = clock.now() + LISTEN_MS; clock.now() < endMs;) {
      await sleep(clock, SURVEY_MS);
      for (const url of dialers) finder.onDialed([url]);
      const found = await finder.find(undefined);
      if (found.kind === "own") return found.cluster;
      if ([...(await probeAll(environment, dialers)).values()].some(isRestoredPeer)) return "restored";
    }
    return undefined;
  });
}

/**
 * Writes the rejoin record, which names the member's old cluster and keeps this and later starts from founding
 * another cluster.
 */
export async function rememberCluster(
  environment: JoinEnvironment,
  { clusterId, members }: FetchedCluster,
): Promise<void> {
  const { config, logger } = environment;
  logger.warn("this member's cluster is still running, so it starts no new one", {
    reason: "the data directory is empty, and a member of that cluster has dialed this one",
    "cluster-id": idHex(clusterId),
  });
  await recordRejoin(environment, { clusterId, peerUrls: otherPeerUrls(members, config) });
}
