/** Responds to a request for this member's state summary, from a starting peer or from the member itself (ADR 0067). */

import { createHash } from "node:crypto";
import { whenApplied } from "../../member/apply/when-applied.ts";
import type { Member } from "../../member/member.ts";
import type { RecordsRequest, SummaryRequest, SummaryResponse } from "../../state/corruption/state-summary.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { revisionKey } from "../../state/mvcc/revision-key.ts";
import { runHash } from "./maintenance-server.ts";

/** How long a request waits for its entry to be applied here. The caller has applied it already. */
const APPLY_WAIT_MS = 1000;

type SummaryHost = Pick<Member, "appliedIndex" | "clock" | "onApplied" | "state">;

/** Rejects if the database cannot be read. */
export async function stateSummary(member: SummaryHost, request: SummaryRequest): Promise<SummaryResponse> {
  const { index, hashesKeys } = request;
  if (member.appliedIndex < index && !(await isAppliedSoon(member, index))) return "behind";
  const { samples, store } = member.state;
  const sample = samples.at(index);
  if (sample === undefined) return "gone";
  const { summary } = sample;
  if (!hashesKeys) return summary;
  // The sample keeps the promise. If the scan outlasts the caller's timeout, its next request gets the result.
  sample.keyHash ??= samples.knownKeyHash(summary);
  if (sample.keyHash === undefined) {
    if (store.compactRevision > summary.compactRevision) return "gone";
    const job = store.startHash(summary.revision, store.compactRevision, { coversHistory: true });
    sample.keyHash = runHash(member, job).then(({ hash }) => hash);
  }
  try {
    return { ...summary, keyHash: await sample.keyHash };
  } catch (error) {
    sample.keyHash = undefined;
    throw error;
  }
}

function isAppliedSoon(member: SummaryHost, index: number): Promise<boolean> {
  return new Promise((resolve) => {
    const forget = whenApplied(member, index, () => {
      timer.cancel();
      resolve(true);
    });
    const timer = member.clock.setTimer(APPLY_WAIT_MS, () => {
      forget();
      resolve(false);
    });
  });
}

/** Whether this member has exactly these records. Throws if its database cannot be read. */
export function holdsRecords(member: Pick<Member, "state">, { revisions, digest }: RecordsRequest): boolean {
  return recordsDigest(member, revisions) === digest;
}

export function recordsDigest({ state }: Pick<Member, "state">, revisions: RecordsRequest["revisions"]): string {
  const hash = createHash("sha256");
  for (const [main, sub] of revisions) hash.update(state.backend.get(Bucket.Key, revisionKey(main, sub)) ?? "");
  return hash.digest("hex");
}
