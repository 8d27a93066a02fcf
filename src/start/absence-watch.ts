/**
 * Both sides of `start/rules/absence.ts`: a running member watches the ports of its missing peers, and a member that
 * starts on a copy asks what they have seen.
 */

import type { Member } from "../etcd/member/member.ts";
import { type Job, timerJob } from "../etcd/member/upkeep/job.ts";
import type { Round } from "./inquiry.ts";
import { probeAll, probeMembers } from "./repair/peer-search.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";
import { type Absences, covers } from "./rules/absence.ts";
import { OLD_ADDRESS_TIMEOUT_MS } from "./running-quorum.ts";

const WATCH_MS = 400;

export function absenceWatch(
  environment: Pick<RepairEnvironment, "clock" | "closed" | "peers">,
  member: Pick<Member, "fail" | "memberId" | "peers" | "state">,
  absences: Absences,
): Job {
  const { clock } = environment;
  const asked = new Set<bigint>();
  const ask = async (id: bigint, urls: readonly string[]): Promise<void> => {
    asked.add(id);
    const states = await probeAll(environment, urls, OLD_ADDRESS_TIMEOUT_MS);
    asked.delete(id);
    absences.observe(id, [...states.values()], clock.now());
  };
  return timerJob(clock, { periodMs: WATCH_MS }, () => {
    // A closing server refuses probes, while its member still hands over its leadership and drains its clients.
    if (environment.closed.aborted) return;
    for (const { id, peerURLs } of member.state.cluster.votingMembers())
      if (id === member.memberId || member.peers.activeSinceMs(id) !== undefined) absences.end(id);
      else if (!asked.has(id) && absences.isWatched(id, clock.now()))
        ask(id, peerURLs).catch((error: unknown) => member.fail(error));
  });
}

/** True if the files are a copy from the member's last clean stop, and a peer confirms that it has not run since. */
export async function isWitnessedMove({ environment, survey, found, beganMs }: Round): Promise<boolean> {
  const { clock } = environment;
  const { log, database, markers } = survey;
  const stop = markers.claim.value?.stop;
  if (found.origin !== "copied" || found.log !== "whole" || stop === undefined || log.lastIndex < stop.index)
    return false;
  const { memberId, clusterId } = log.owner!;
  const others = database.members.filter(({ id }) => id !== memberId);
  const own = { memberId, fromAgeMs: clock.wallNow() - stop.timeMs, toAgeMs: clock.now() - beganMs };
  const states = [...(await probeMembers(environment, others, OLD_ADDRESS_TIMEOUT_MS)).values()];
  return states.some(
    (state) =>
      state.kind === "member" && state.clusterId === clusterId && state.absences?.some((seen) => covers(seen, own)),
  );
}
