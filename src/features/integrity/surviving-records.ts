/**
 * Compares a leader's keys with those of a member that lags from before the leader's last compaction (ADR 0067). The
 * two can hash no revision in common. But a key that the leader has not changed since the member's revision must have
 * the same record on both: its key, value, revisions and lease.
 */

import { yieldTurn } from "../../base/io/clock.ts";
import { recordsDigest } from "../../etcd/api/services/state-summaries.ts";
import type { Member } from "../../etcd/member/member.ts";
import { RECORDS_MAX } from "../../etcd/member/peer/records-handler.ts";
import type { RecordsRequest } from "../../etcd/state/corruption/state-summary.ts";
import { FoundRevision } from "../../etcd/state/mvcc/key-entry.ts";
import { FROM_KEY } from "../../etcd/state/mvcc/ordered-keys.ts";
import type { ReceiverEvidence } from "./rules/state-proof.ts";

type Host = Pick<Member, "clock" | "isStopping" | "state">;

/**
 * Compares all keys that were last written at or before `revision`. `peerHolds` resolves to undefined for a peer that
 * cannot compare records, such as etcd.
 */
export async function compareSurvivors(
  member: Host,
  revision: number,
  peerHolds: (request: RecordsRequest) => Promise<boolean | undefined>,
): Promise<ReceiverEvidence> {
  const { state } = member;
  const found = new FoundRevision();
  let evidence: ReceiverEvidence = "none";
  for (let from: string | undefined = ""; from !== undefined; await yieldTurn(member.clock)) {
    if (member.isStopping || member.state !== state) return "unavailable";
    const revisions: [number, number][] = [];
    from = state.store.index.scan(from, FROM_KEY, RECORDS_MAX, (entry) => {
      if (entry.find(state.store.revision, found) && found.main <= revision) revisions.push([found.main, found.sub]);
    });
    if (revisions.length === 0) continue;
    const holds = await peerHolds({ revisions, digest: recordsDigest(member, revisions) });
    if (holds !== true) return holds === false ? "contradicts" : "none";
    evidence = "confirms";
  }
  return evidence;
}
