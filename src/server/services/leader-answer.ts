/** Questions that only the leader of the cluster can answer, asked of whoever that is. */
import { EtcdError, etcdError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Member as ClusterMember } from "../../core/membership/member.ts";
import { sleep } from "../../io/clock.ts";
import { requestTimeoutMs } from "../config/member-config.ts";
import type { MemberHost } from "../member/member-host.ts";
import type { AskingCall } from "../member/raft/pending-requests.ts";

const RETRY_MS = 50;

export interface LeaderRequest<T> {
  /** Undefined: this member does not lead any more. */
  readonly here: () => Promise<T | undefined>;
  /** Throws when the caller may not ask, which can change while there is no leader. */
  readonly check: () => void;
  /** Once it is cancelled, nobody is asked any more. */
  readonly call?: AskingCall | undefined;
  /** Undefined: it had to wait, and by then `isWanted` was false. */
  readonly ask: (peerUrls: readonly string[], isWanted: () => boolean) => Promise<T | undefined>;
}

/** The answer of whoever leads. One who gives none is asked again, or its successor. */
export async function answerOfLeader<T>(member: MemberHost, { here, check, call, ask }: LeaderRequest<T>): Promise<T> {
  const endMs = member.clock.now() + requestTimeoutMs(member.config);
  while (!member.isStopping) {
    let answer: T | undefined;
    if (member.isLeader) answer = await here();
    else {
      const { id, peerURLs } = await waitForLeader(member, endMs);
      // Elected meanwhile.
      if (member.isLeader) continue;
      check();
      const isWanted = (): boolean =>
        !call?.cancelled && member.leader === id && !member.isStopping && member.clock.now() < endMs;
      answer = await unlessReplaced(member, () => ask(peerURLs, isWanted));
    }
    if (answer !== undefined) return answer;
    if (call?.cancelled) throw etcdError("Canceled");
    if (member.clock.now() >= endMs) throw etcdError("Timeout");
    await sleep(member.clock, RETRY_MS);
  }
  throw etcdError("Stopped");
}

async function waitForLeader(member: MemberHost, endMs: number): Promise<ClusterMember> {
  for (;;) {
    if (member.isStopping) throw etcdError("Stopped");
    const leader = member.state.cluster.member(member.leader);
    if (leader !== undefined && leader.peerURLs.length > 0) return leader;
    if (member.clock.now() >= endMs) throw etcdError("NoLeader");
    await sleep(member.clock, member.config.heartbeatIntervalMs);
  }
}

/**
 * The leader's answer; undefined when it could not be asked. LeaseNotFound is an answer, and so is a list that does not
 * fit. DIVERGES: etcd waits for one that stands still until the request has timed out, and leases of a few seconds end
 * meanwhile; here the next leader is asked as soon as there is one.
 */
async function unlessReplaced<T>({ onLeaderChange }: MemberHost, ask: () => Promise<T>): Promise<T | undefined> {
  let giveUp = (): void => undefined;
  const isReplaced = new Promise<undefined>((resolve) => {
    giveUp = () => resolve(undefined);
  });
  onLeaderChange.add(giveUp);
  try {
    return await Promise.race([ask(), isReplaced]);
  } catch (error) {
    if (error instanceof EtcdError && (error.kind === "LeaseNotFound" || error.code === GrpcCode.ResourceExhausted))
      throw error;
    return undefined;
  } finally {
    onLeaderChange.delete(giveUp);
  }
}
