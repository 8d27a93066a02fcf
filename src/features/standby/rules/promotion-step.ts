/** Decides whether and how a standby is promoted to an independent cluster, based on a check of its source cluster. */

import { idHex } from "../../../base/bytes.ts";
import { quorumOf } from "../../../etcd/state/membership/reconfig-check.ts";
import { clockRevision } from "../../../etcd/state/mvcc/clock-revision.ts";
import type { SourceMember } from "../../../recovery/rules/markers.ts";
import { unaccountedVoters } from "./source-members.ts";

export type SourceFinding =
  /** The source takes no writes, and has the same revision, hash, leases and users as the copy. */
  | { readonly kind: "equal" }
  | { readonly kind: "writing"; readonly fromRevision: number; readonly revision: number }
  /** The source takes no writes, but its data differs from the copy, because the standby had stopped following. */
  | { readonly kind: "conflict"; readonly reason: string; readonly revision: number }
  /**
   * No source member with a quorum responds. `silentUrls` are the URLs with no response, or with a member that has no
   * leader.
   */
  | { readonly kind: "unreachable"; readonly reason: string; readonly silentUrls: readonly string[] }
  /** No source member with a quorum responds in time, but the members at `urls` are running. */
  | { readonly kind: "slow"; readonly urls: readonly string[] }
  /** A source member responds, but the check could not be completed. */
  | { readonly kind: "unknown"; readonly reason: string };

export interface Candidate {
  readonly isForced: boolean;
  readonly revision: number;
  /** The source's revision when it was last seen. */
  readonly sourceRevision: number;
  /** The time since the copy was last up to date. */
  readonly lagSeconds: number;
  /** The URLs of --follow. */
  readonly source: readonly string[];
  /** The number of voting members in the source cluster. */
  readonly voters: number;
  /** The source's members. Empty if the source was last contacted by etcd-ts 0.4.0, which did not record them. */
  readonly members: readonly SourceMember[];
  /** The reason why the standby has stopped following. Undefined if it has not stopped. */
  readonly stopReason: string | undefined;
  readonly nowMs: number;
}

export type PromotionStep =
  | { readonly kind: "keep" }
  | { readonly kind: "bump"; readonly revision: number; readonly loss: string }
  | { readonly kind: "refuse"; readonly reason: string };

/**
 * How far a promotion raises the revision if the copy may lack some of the source's writes. The result exceeds any
 * revision that a client may have seen, even if restores have since bumped the source by a billion each.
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
  // A source that does not respond may have been restored since it was last seen, to a revision from the clock.
  const present = "revision" in finding ? finding.revision : clockRevision(candidate.nowMs);
  const highest = Math.max(revision, sourceRevision, present);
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

/**
 * Describes the source members that could still form a quorum although `silentUrls` do not respond. Returns undefined
 * if too few remain.
 */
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
