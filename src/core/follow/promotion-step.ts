/** Decides a standby's promotion from what it has found at its source. */
import { idHex } from "../../base/bytes.ts";
import { quorumOf } from "../membership/reconfig-check.ts";
import { type SourceMember, unaccountedVoters } from "./source-members.ts";

export type SourceFinding =
  /** It is quiet, and has the copy's revision, hash, leases and users. */
  | { readonly kind: "equal" }
  | { readonly kind: "writing"; readonly fromRevision: number; readonly revision: number }
  /** It is quiet, and has other data: the standby had stopped. */
  | { readonly kind: "conflict"; readonly reason: string; readonly revision: number }
  /** No member with a quorum responds. At `silentUrls` nobody does, or a member without a leader. */
  | { readonly kind: "unreachable"; readonly reason: string; readonly silentUrls: readonly string[] }
  /** No member with a quorum responds in time, but those at `urls` are running. */
  | { readonly kind: "slow"; readonly urls: readonly string[] }
  /** A member responds, and the check has failed. */
  | { readonly kind: "unknown"; readonly reason: string };

export interface Candidate {
  readonly isForced: boolean;
  readonly revision: number;
  /** As last seen, so long ago. */
  readonly sourceRevision: number;
  readonly lagSeconds: number;
  /** The URLs of --follow, and how many voters the source has. */
  readonly source: readonly string[];
  readonly voters: number;
  /** Empty if etcd-ts 0.4.0 was the last to see the source. */
  readonly members: readonly SourceMember[];
  /** Why it has stopped; undefined if it has not. */
  readonly stopReason: string | undefined;
}

export type PromotionStep =
  | { readonly kind: "keep" }
  | { readonly kind: "bump"; readonly revision: number; readonly loss: string }
  | { readonly kind: "refuse"; readonly reason: string };

/**
 * Above any revision that a client may have seen, even if restores have bumped the source by a billion each meanwhile.
 */
const BUMP = 1e10;
const ROUNDING = 1e6;

export function promotionStep(finding: SourceFinding, candidate: Candidate): PromotionStep {
  if (finding.kind === "equal") return { kind: "keep" };
  const { isForced, revision, sourceRevision, lagSeconds, stopReason } = candidate;
  const reason = reasonFor(finding);
  if (!isForced && finding.kind === "unknown") return { kind: "refuse", reason };
  if (!isForced && finding.kind === "slow")
    return {
      kind: "refuse",
      reason: `${reason}. It may be defragmenting, and take writes again afterwards. Wait or stop it, and repeat this command`,
    };
  const doubt = finding.kind === "unreachable" ? possibleQuorum(candidate, finding.silentUrls) : undefined;
  if (!isForced && doubt !== undefined)
    return { kind: "refuse", reason: `${reason}, but ${doubt}, which may still take writes` };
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

/** Names the members that could have a quorum although these URLs are silent. */
function possibleQuorum({ members, voters, source }: Candidate, silentUrls: readonly string[]): string | undefined {
  if (members.length === 0) {
    const unlisted = voters - source.length;
    return unlisted >= quorumOf(voters) ? `--follow lacks ${unlisted} of its ${voters} members` : undefined;
  }
  const unaccounted = unaccountedVoters(members, silentUrls);
  if (unaccounted.length < quorumOf(voters)) return undefined;
  const names = unaccounted.map(({ id, clientUrls }) => clientUrls[0] ?? idHex(id)).join(", ");
  return `this standby cannot check ${unaccounted.length} of its ${voters} members (${names})`;
}

function reasonFor(finding: Exclude<SourceFinding, { kind: "equal" }>): string {
  if (finding.kind === "writing")
    return `the source still takes writes (it went from revision ${finding.fromRevision} to ${finding.revision})`;
  if (finding.kind === "conflict") return finding.reason;
  if (finding.kind === "slow")
    return `the source is running at ${finding.urls.join(", ")}, but does not respond in time`;
  return `the source ${finding.kind === "unreachable" ? "is unreachable" : "could not be verified"} (${finding.reason})`;
}
