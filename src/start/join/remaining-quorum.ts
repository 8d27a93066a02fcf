/** Checks that the other voters are running and form a quorum, before a voter gives up its data or its ID. */

import type { FetchedCluster } from "../../etcd/member/peer/peer-requests.ts";
import { probeAll } from "../repair/peer-search.ts";
import type { JoinEnvironment } from "./join-environment.ts";
import { missingQuorum } from "./rules/rejoin-safety.ts";

/**
 * Returns the reason why the cluster still needs the member `leaving` for a quorum, or undefined if it does not. A
 * learner is never needed.
 */
export async function removalRefusal(
  environment: JoinEnvironment,
  cluster: FetchedCluster,
  leaving: bigint,
): Promise<string | undefined> {
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  if (voters.every(({ id }) => id !== leaving)) return undefined;
  const urls = voters.flatMap(({ id, peerURLs }) => (id === leaving ? [] : peerURLs));
  return missingQuorum(cluster, leaving, await probeAll(environment, urls));
}
