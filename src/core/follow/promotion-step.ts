/** Decides a follower's promotion from what it has found at its source. */

export type SourceFinding =
  /** It is quiet, and has the copy's revision, hash, leases and users. */
  | { readonly kind: "equal" }
  | { readonly kind: "writing"; readonly fromRevision: number; readonly revision: number }
  /** It is quiet, and has other data: the follower had stopped. */
  | { readonly kind: "conflict"; readonly reason: string; readonly revision: number }
  /** `unreachable`: no member with a quorum responds. `unknown`: one does, and the check has failed. */
  | { readonly kind: "unreachable" | "unknown"; readonly reason: string };

export interface Candidate {
  readonly isForced: boolean;
  readonly revision: number;
  /** As last seen, so long ago. */
  readonly sourceRevision: number;
  readonly lagSeconds: number;
}

export type PromotionStep =
  | { readonly kind: "keep" }
  | { readonly kind: "bump"; readonly revision: number; readonly loss: string }
  | { readonly kind: "refuse"; readonly reason: string };

/** As in a restore: far above any revision that a client of the source may have seen. */
const BUMP = 1e9;
const ROUNDING = 1e6;

export function promotionStep(finding: SourceFinding, candidate: Candidate): PromotionStep {
  if (finding.kind === "equal") return { kind: "keep" };
  const { isForced, revision, sourceRevision, lagSeconds } = candidate;
  const reason = reasonFor(finding);
  if (!isForced && finding.kind === "unknown") return { kind: "refuse", reason };
  if (!isForced && finding.kind === "writing")
    return {
      kind: "refuse",
      reason: `${reason}. Stop its clients, and repeat this command. An expiring lease writes too`,
    };
  const highest = Math.max(revision, sourceRevision, "revision" in finding ? finding.revision : 0);
  const known = sourceRevision > revision ? `. It was seen at revision ${sourceRevision}` : "";
  const loss = `Lost are any writes that the source took after revision ${revision}, at most those of the last ${Math.ceil(lagSeconds)} s`;
  return {
    kind: "bump",
    revision: Math.ceil(highest / ROUNDING) * ROUNDING + BUMP,
    loss: `${reason}. ${loss}${known}`,
  };
}

function reasonFor(finding: Exclude<SourceFinding, { kind: "equal" }>): string {
  if (finding.kind === "writing")
    return `the source still takes writes (it went from revision ${finding.fromRevision} to ${finding.revision})`;
  if (finding.kind === "conflict") return finding.reason;
  return `the source ${finding.kind === "unreachable" ? "is unreachable" : "could not be verified"} (${finding.reason})`;
}
