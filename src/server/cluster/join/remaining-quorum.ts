/** Asks the other voters whether they run, before a voter gives up its data or its ID. */
import { missingQuorum } from "../../../core/membership/rejoin-safety.ts";
import type { FetchedCluster } from "../../../net/peer/peer-requests.ts";
import { probeAll } from "../repair/peer-search.ts";
import type { JoinEnvironment } from "./join-environment.ts";

/** Why the cluster cannot do without the member `leaving`; undefined if it can. No quorum counts on a learner. */
export async function reasonToStay(
  environment: JoinEnvironment,
  cluster: FetchedCluster,
  leaving: bigint,
): Promise<string | undefined> {
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  if (voters.every(({ id }) => id !== leaving)) return undefined;
  const urls = voters.flatMap(({ id, peerURLs }) => (id === leaving ? [] : peerURLs));
  return missingQuorum(cluster, leaving, await probeAll(environment, urls));
}
