/** Decides a follower's promotion from what it has found at its source. */
import { quorumOf } from "../membership/reconfig-check.ts";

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
  /** The URLs of --follow, and how many voters the source has. */
  readonly source: readonly string[];
  readonly voters: number;
  /** Why it has stopped; undefined if it has not. */
  readonly stopReason: string | undefined;
}

export type PromotionStep =
  | { readonly kind: "keep" }
  | { readonly kind: "bump"; readonly revision: number; readonly loss: string }
  | { readonly kind: "refuse"; readonly reason: string };

/** Above any revision that a client may have seen, even if restores have bumped the source by a billion each meanwhile. */
const BUMP = 1e10;
const ROUNDING = 1e6;

export function promotionStep(finding: SourceFinding, candidate: Candidate): PromotionStep {
  if (finding.kind === "equal") return { kind: "keep" };
  const { isForced, revision, sourceRevision, lagSeconds, source, voters, stopReason } = candidate;
  const reason = reasonFor(finding);
  if (!isForced && finding.kind === "unknown") return { kind: "refuse", reason };
  const unlisted = voters - source.length;
  if (!isForced && finding.kind === "unreachable" && unlisted >= quorumOf(voters))
    return {
      kind: "refuse",
      reason: `${reason}, but --follow lacks ${unlisted} of its ${voters} members, which may still take writes`,
    };
  if (!isForced && finding.kind === "writing")
    return {
      kind: "refuse",
      reason: `${reason}. Stop its clients, and repeat this command. An expiring lease writes too`,
    };
  const highest = Math.max(revision, sourceRevision, "revision" in finding ? finding.revision : 0);
  const stopped =
    stopReason === undefined || finding.kind === "conflict" ? "" : `. The standby had stopped: ${stopReason}`;
  const known = sourceRevision > revision ? `. The source was seen at revision ${sourceRevision}` : "";
  const loss = `The copy has revision ${revision}, and was current ${Math.ceil(lagSeconds)} s ago: all later writes to the source are lost`;
  return {
    kind: "bump",
    revision: Math.ceil(highest / ROUNDING) * ROUNDING + BUMP,
    loss: `${reason}${stopped}. ${loss}${known}`,
  };
}

function reasonFor(finding: Exclude<SourceFinding, { kind: "equal" }>): string {
  if (finding.kind === "writing")
    return `the source still takes writes (it went from revision ${finding.fromRevision} to ${finding.revision})`;
  if (finding.kind === "conflict") return finding.reason;
  return `the source ${finding.kind === "unreachable" ? "is unreachable" : "could not be verified"} (${finding.reason})`;
}
