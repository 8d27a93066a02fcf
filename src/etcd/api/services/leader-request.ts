/** Runs a request that only the leader can serve: locally on the leader, or else by forwarding it, with retries. */
import { EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { sleep } from "../../../base/io/clock.ts";
import { requestTimeoutMs } from "../../member/config/member-config.ts";
import type { MemberHost } from "../../member/member-host.ts";
import type { RequestCall } from "../../member/raft/pending-requests.ts";
import type { Member as ClusterMember } from "../../state/membership/member.ts";

const RETRY_MS = 50;

export interface LeaderRequest<T> {
  /** Serves the request locally. Resolves to undefined if this member is no longer the leader. */
  readonly local: () => Promise<T | undefined>;
  /**
   * Throws if the caller lacks permission. It runs before each forwarding, because permissions can change while waiting
   * for a leader.
   */
  readonly check: () => void;
  /** The client's call. Retries stop once it is cancelled. */
  readonly call?: RequestCall | undefined;
  /** Forwards the request to the leader. Resolves to undefined if it was queued and `isWanted` then returned false. */
  readonly forward: (peerUrls: readonly string[], isWanted: () => boolean) => Promise<T | undefined>;
}

export type LeaderRequestHost = Pick<
  MemberHost,
  "clock" | "config" | "isLeader" | "isStopping" | "leader" | "onLeaderChange" | "state"
>;

/** Returns the leader's response. If the leader does not respond, retries with the same or the next leader. */
export async function requestFromLeader<T>(
  member: LeaderRequestHost,
  { local, check, call, forward }: LeaderRequest<T>,
): Promise<T> {
  const endMs = member.clock.now() + requestTimeoutMs(member.config);
  while (!member.isStopping) {
    let response: T | undefined;
    if (member.isLeader) response = await local();
    else {
      const { id, peerURLs } = await waitForLeader(member, endMs);
      // This member became the leader while it waited.
      if (member.isLeader) continue;
      check();
      const isWanted = (): boolean =>
        !call?.cancelled && member.leader === id && !member.isStopping && member.clock.now() < endMs;
      response = await unlessLeaderChanges(member, () => forward(peerURLs, isWanted));
    }
    if (response !== undefined) return response;
    if (call?.cancelled) throw etcdError("Canceled");
    if (member.clock.now() >= endMs) throw etcdError("Timeout");
    await sleep(member.clock, RETRY_MS);
  }
  throw etcdError("Stopped");
}

async function waitForLeader(member: LeaderRequestHost, endMs: number): Promise<ClusterMember> {
  for (;;) {
    if (member.isStopping) throw etcdError("Stopped");
    const leader = member.state.cluster.member(member.leader);
    if (leader !== undefined && leader.peerURLs.length > 0) return leader;
    if (member.clock.now() >= endMs) throw etcdError("NoLeader");
    await sleep(member.clock, member.config.heartbeatIntervalMs);
  }
}

/**
 * Returns the leader's response, or undefined if the leader is unreachable or changes. LeaseNotFound and
 * ResourceExhausted (a key list that is too large) are final, and are thrown.
 * DIVERGES: etcd waits for a hung leader until the request times out, while leases of a few seconds expire. Here the
 * request is retried as soon as there is a new leader.
 */
async function unlessLeaderChanges<T>(
  { onLeaderChange }: LeaderRequestHost,
  forward: () => Promise<T>,
): Promise<T | undefined> {
  let giveUp = (): void => undefined;
  const isReplaced = new Promise<undefined>((resolve) => {
    giveUp = () => resolve(undefined);
  });
  onLeaderChange.add(giveUp);
  try {
    return await Promise.race([forward(), isReplaced]);
  } catch (error) {
    if (error instanceof EtcdError && (error.kind === "LeaseNotFound" || error.code === GrpcCode.ResourceExhausted))
      throw error;
    return undefined;
  } finally {
    onLeaderChange.delete(giveUp);
  }
}
