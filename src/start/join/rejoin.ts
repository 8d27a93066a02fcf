/**
 * Checks whether a member with unusable data may move that data to the `set-aside` folder and rejoin under a new ID.
 * The data is unusable after damage, or after a successor (a new member with the same name and peer URLs) has replaced
 * the member. The pure `rejoin-safety.ts` makes the decision.
 */
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { sleep } from "../../base/io/clock.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Member as LocalMember } from "../../etcd/member/member.ts";
import { MemberRemovedError } from "../../etcd/member/peer/peer-error.ts";
import type { FetchedCluster } from "../../etcd/member/peer/peer-requests.ts";
import { type Job, periodicJob } from "../../etcd/member/upkeep/job.ts";
import { waitLog } from "../../etcd/member/wait-log.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import { memberLists } from "../repair/peer-search.ts";
import { findUrlOwner, type JoinEnvironment, otherPeerUrls, voterEndpoints } from "./join-environment.ts";
import { removalRefusal } from "./remaining-quorum.ts";
import { findOwnEntry, setAsideStep } from "./rules/rejoin-safety.ts";
import type { FormerIdentity } from "./set-aside.ts";

/** The parts of a running member that are needed to identify it and to stop it. */
type RunningMember = Pick<LocalMember, "clusterId" | "memberId" | "clock" | "logger" | "state" | "isPublished" | "end">;

const RETRY_MS = 1000;
const SUCCESSOR_CHECK_MS = 5000;

export function identityOf({ clusterId, memberId, state }: RunningMember): FormerIdentity {
  return { clusterId, memberId, members: state.cluster.members() };
}

/**
 * Waits, without a time limit, until a quorum confirms or denies that the cluster lists a member with this stopped
 * member's name and peer URLs. Resolves to the cluster if it does and it is safe to rejoin, or to undefined if it does
 * not. `listed` returns member lists that may be stale. `instance` is the random ID that this process reports on its
 * peer port (`EmptyStatus`). Rejects with BootstrapError.
 */
export async function awaitMembershipVerdict(
  environment: JoinEnvironment,
  listed: () => Promise<FetchedCluster[]>,
  instance: string,
): Promise<FetchedCluster | undefined> {
  const { config, clock, admin } = environment;
  const place = placeOf(config);
  const withPlace = async (): Promise<FetchedCluster | undefined> =>
    (await listed()).find(({ members }) => findOwnEntry(place, members));
  const logWait = waitLog(environment, "waiting to set this member's data aside and rejoin");
  for (let attempt = 0, seen = await withPlace(); seen !== undefined; attempt++, seen = (await withPlace()) ?? seen) {
    const endpoints = [...config.join, ...voterEndpoints(seen.members, config.name)];
    const endpoint = endpoints[attempt % endpoints.length];
    try {
      if (endpoint === undefined) throw new Error("none of the other voters serves clients");
      const urlOwner = await findUrlOwner(environment, instance);
      const current = await admin.list(endpoint);
      if (current.clusterId !== seen.clusterId)
        throw new Error(`it leads to another cluster, ${idHex(current.clusterId)}`);
      const step = setAsideStep({ ...place, urlOwner }, current.members);
      if (step.kind === "stay-out") return undefined;
      const { id } = findOwnEntry(place, current.members)!;
      const reason = step.kind === "wait" ? step.reason : await removalRefusal(environment, current, id);
      if (reason === undefined) return current;
      logWait(reason);
    } catch (error) {
      if (error instanceof BootstrapError) throw error;
      const cluster = endpoint === undefined ? "" : `the cluster at ${endpoint} is unreachable or has no quorum: `;
      logWait(cluster + reasonOf(error));
    }
    await sleep(clock, RETRY_MS);
  }
  return undefined;
}

export function placeOf(config: MemberConfig): { readonly name: string; readonly peerUrls: readonly string[] } {
  return { name: config.name, peerUrls: urlTexts(config.advertisePeerUrls) };
}

/**
 * Creates a job that detects that this member was replaced. Normally a member learns of its removal when it dials a
 * peer, which fails if it knows no current peer. So a member that does not become ready looks for a successor with its
 * name and peer URLs. It stops with MemberRemovedError once a quorum has confirmed the removal.
 */
export function successorWatch(environment: JoinEnvironment, member: RunningMember): Job {
  const { config, admin } = environment;
  const failureMessage = "failed to look for a successor of this member";
  let attempt = 0;
  return periodicJob(environment, { periodMs: SUCCESSOR_CHECK_MS, failureMessage }, async () => {
    if (member.isPublished) return;
    const former = identityOf(member);
    const lacksMember = (members: readonly Member[]): boolean => members.every(({ id }) => id !== former.memberId);
    const lists = await memberLists(environment, otherPeerUrls(former.members, config));
    const seen = lists.find(
      (list) => list.clusterId === former.clusterId && findOwnEntry(placeOf(config), list.members),
    )?.members;
    if (seen === undefined || !lacksMember(seen)) return;
    const endpoints = voterEndpoints(seen, config.name);
    if (endpoints.length === 0) return;
    const { clusterId, members } = await admin.list(endpoints[attempt++ % endpoints.length]!);
    if (clusterId === former.clusterId && lacksMember(members)) member.end(new MemberRemovedError());
  });
}
