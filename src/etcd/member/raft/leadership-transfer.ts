/**
 * Leadership transfer. Before a graceful stop, the leader of several voters asks another voter to take over, and waits
 * for that (etcd TryTransferLeadershipOnShutdown). If a voter does not take over, the next voter is tried. All attempts
 * together take at most the request timeout.
 */
import { idHex } from "../../../base/bytes.ts";
import { sleep } from "../../../base/io/clock.ts";
import { NONE } from "../../raft/types.ts";
import { requestTimeoutMs } from "../config/member-config.ts";
import type { MemberHost } from "../member-host.ts";

export type SuccessorHost = Pick<MemberHost, "memberId" | "node" | "peers" | "state">;
type TransferLogHost = Pick<MemberHost, "clock" | "leader" | "logger" | "memberId">;
type TransferHost = SuccessorHost &
  TransferLogHost &
  Pick<MemberHost, "config" | "isLeader" | "isStopping" | "transferLeader">;

const POLL_MS = 10;

export async function handOverLeadership(member: TransferHost): Promise<void> {
  const { clock, config } = member;
  const endMs = clock.now() + requestTimeoutMs(config);
  const tried = new Set<bigint>();
  while (member.isLeader && !member.isStopping && clock.now() < endMs) {
    const transferee = successorOf(member, tried);
    if (transferee === NONE) return;
    tried.add(transferee);
    await transferTo(member, transferee, endMs);
  }
}

/**
 * Transfers the leadership to `transferee`. The current leader may be another member. Resolves when there is a new
 * leader, Raft has aborted the transfer, the transferee has disconnected (it may be stopping too), or time is up.
 */
export async function transferTo(member: TransferHost, transferee: bigint, endMs: number): Promise<void> {
  const { clock, leader } = member;
  const logEnd = logTransfer(member, transferee);
  const startMs = clock.now();
  member.transferLeader(transferee);
  // Wait until the new leader is known, so that proposals which peers sent here in the meantime still get forwarded.
  const untilMs = Math.min(endMs, startMs + 2 * member.config.electionTicks * member.config.heartbeatIntervalMs);
  while ((member.leader === leader || member.leader === NONE) && !member.isStopping && clock.now() < untilMs) {
    const isGone = member.peers.activeSinceMs(transferee) === undefined;
    // Read the leader from Raft directly. `member.leader` changes one turn after the transferee's vote request arrives,
    // and the transferee may need this member's vote.
    const leads = member.node.leader === member.memberId;
    if (leads && (isGone || member.node.basicStatus().leadTransferee !== transferee)) break;
    await sleep(clock, POLL_MS);
  }
  logEnd();
}

/** Logs the start of a transfer. Returns a function that logs the outcome. */
export function logTransfer(member: TransferLogHost, transferee: bigint): () => void {
  const { clock, leader } = member;
  const logger = member.logger.with({ "local-member-id": idHex(member.memberId) });
  logger.info("leadership transfer starting", {
    "current-leader-member-id": idHex(leader),
    "transferee-member-id": idHex(transferee),
  });
  const startMs = clock.now();
  return () => {
    const isFailed = member.leader === leader && transferee !== leader;
    logger.info(isFailed ? "leadership transfer failed" : "leadership transfer finished", {
      "old-leader-member-id": idHex(leader),
      "new-leader-member-id": idHex(member.leader),
      took: `${(clock.now() - startMs).toFixed(3)}ms`,
    });
  };
}

/**
 * Picks the next leader among the connected voters that are not in `excluded`: the voter that lacks the fewest
 * committed entries, and on a tie the one connected longest. Returns NONE if there is no candidate.
 * DIVERGES: etcd considers only the connection time, although no write is accepted until the transferee has caught up
 * (ADR 0032).
 */
export function successorOf(member: SuccessorHost, excluded: ReadonlySet<bigint>): bigint {
  const { commit } = member.node.basicStatus().hardState;
  const lagById = new Map<bigint, number>();
  member.node.withProgress(({ id, match }) => lagById.set(id, Math.max(0, commit - match)));
  const candidates = member.state.cluster.votingMembers().flatMap(({ id }) => {
    const sinceMs = id === member.memberId || excluded.has(id) ? undefined : member.peers.activeSinceMs(id);
    return sinceMs === undefined ? [] : [{ id, sinceMs, lag: lagById.get(id) ?? commit }];
  });
  return candidates.sort((a, b) => a.lag - b.lag || a.sinceMs - b.sinceMs)[0]?.id ?? NONE;
}
