/** Finds out which advice fits a member whose start is refused for its files. `damage/next-step.ts` words it. */
import { urlTexts } from "../../base/go/go-url.ts";
import { knownVoters } from "../../core/start/findings.ts";
import { sleep } from "../../io/clock.ts";
import { otherPeerUrls } from "../cluster/join/join-environment.ts";
import { ListenError } from "../cluster/listeners.ts";
import { memberLists, whileListening } from "../cluster/repair/peer-search.ts";
import type { Inquiry } from "./inquiry.ts";
import type { ClusterCase } from "./next-step.ts";
import { runsElsewhere, runsWithout } from "./running-quorum.ts";

/** Members dial a missing peer every 100 ms. */
const DIALER_URLS_WAIT_MS = 300;

export async function findClusterCase({ round, identity }: Inquiry): Promise<ClusterCase> {
  const { environment, ports, survey, found } = round;
  const { clock, config } = environment;
  const isForeign = found.origin === "foreign";
  const own = isForeign ? { ...identity, members: [] } : identity;
  const ownUrls = urlTexts(config.advertisePeerUrls);
  const ask = async (dialers: ReadonlySet<string>): Promise<ClusterCase | undefined> => {
    if (await runsElsewhere(environment, own)) return "clone";
    await sleep(clock, DIALER_URLS_WAIT_MS);
    const lists = await memberLists(environment, [...otherPeerUrls(own.members, config), ...dialers]);
    for (const list of lists) {
      const holder = list.members.find(({ peerURLs }) => peerURLs.some((url) => ownUrls.includes(url)));
      if (holder === undefined || (own.clusterId !== 0n && list.clusterId !== own.clusterId)) continue;
      return (await runsWithout(environment, { ...list, memberId: holder.id })) ? "quorum" : "no-quorum";
    }
    return undefined;
  };
  ports.release();
  // The refusal matters more than a peer port that another process has taken meanwhile.
  const seen = await whileListening(environment, ask).catch((error: unknown) =>
    error instanceof ListenError ? undefined : Promise.reject(error),
  );
  if (seen !== undefined) return seen;
  const voters = knownVoters(survey, found);
  if (voters !== "unknown") return voters === "one" ? "alone" : "no-quorum";
  return config.initialCluster.size > 1 || config.join.length > 0 ? "no-quorum" : "unknown";
}
