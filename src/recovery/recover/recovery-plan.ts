/**
 * Chooses the source to recover from, and determines what may be lost. Sources are ranked as Raft ranks candidates
 * (paper section 5.4.1): by the term of the last entry, then by its index. The winner has every committed entry of the
 * other sources.
 */

import { idHex, utf8 } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { sha1Id } from "../../base/platform.ts";
import { EntryType } from "../../base/proto/generated/raft.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import type { RestoreOrigin } from "../backup/lineage/origin.ts";
import type { MemberFiles } from "./stopped-member.ts";

export type SourceState = Pick<MemberFiles, "databasePath" | "members" | "commitIndex" | "last" | "entries" | "loss">;

/** The newest state that a backup archive can restore. */
export interface ArchiveSource {
  readonly history: string;
  readonly index: number;
  readonly timeMs: number;
  /** The highest revision in any backup history of the archive. Clients may have seen it. */
  readonly highestRevision: number;
  readonly warnings: readonly string[];
  readonly origin?: RestoreOrigin | undefined;
  /**
   * The archive's data. Undefined if it was not downloaded, because a directory has committed at least as many entries.
   */
  readonly state: SourceState | undefined;
}

export interface RecoveryPlan {
  /** A fingerprint of the plan. It changes when any source's last log entry changes. */
  readonly id: string;
  readonly clusterId: bigint | undefined;
  readonly directories: readonly MemberFiles[];
  readonly archive: ArchiveSource | undefined;
  readonly chosen: SourceState;
  /** The voters whose WAL was not read. */
  readonly absentVoters: readonly Member[];
  /** True if every majority includes a member whose WAL was read, so that no acknowledged write is missing. */
  readonly isComplete: boolean;
  /** Messages from the comparison of the sources. */
  readonly findings?: readonly string[];
}

/**
 * Chooses the newest source; among equally new ones, the first intact one. Throws ToolError if the directories belong
 * to different clusters.
 */
export function planRecovery(directories: readonly MemberFiles[], archive?: ArchiveSource): RecoveryPlan {
  requireOneCluster(directories);
  const sources: readonly SourceState[] = archive?.state === undefined ? directories : [...directories, archive.state];
  const damage = ({ loss }: SourceState): number => (loss === undefined ? 0 : 1);
  const chosen = sources.toSorted(
    (a, b) => b.last.term - a.last.term || b.last.index - a.last.index || damage(a) - damage(b),
  )[0]!;
  const read = directories
    .filter(({ logProblem }) => logProblem === undefined)
    .map(({ identity }) => identity?.memberId);
  const voters = chosen.members.filter(({ isLearner }) => !isLearner);
  const absentVoters = voters.filter(({ id }) => !read.includes(id));
  // If the entries to replay include a membership change, a different set of voters may have committed entries.
  const areVotersKnown =
    chosen !== archive?.state && chosen.entries.every(({ type }) => type === EntryType.EntryNormal);
  const clusterId = directories.find(({ identity }) => identity !== undefined)?.identity?.clusterId;
  const ends = sources.map(({ last }) => `${last.term}/${last.index}`);
  return {
    id: idHex(sha1Id(utf8(`${clusterId} ${ends.join(" ")}${chosen.loss ? JSON.stringify(chosen.loss) : ""}`))),
    clusterId,
    directories,
    archive,
    chosen,
    absentVoters,
    isComplete:
      areVotersKnown && chosen.loss === undefined && voters.length > 0 && absentVoters.length <= voters.length / 2,
  };
}

function requireOneCluster(directories: readonly MemberFiles[]): void {
  for (const [at, a] of directories.entries()) {
    const b = directories.slice(at + 1).find((other) => !isSameCluster(a, other));
    if (b !== undefined)
      throw new ToolError(`${goQuote(a.dataDir)} and ${goQuote(b.dataDir)} belong to different clusters`).withHint(
        "if one of them was restored or recovered with --member, its earlier data is in its set-aside/restore-N.",
      );
  }
}

function isSameCluster(a: MemberFiles, b: MemberFiles): boolean {
  if (a.identity !== undefined && b.identity !== undefined) return a.identity.clusterId === b.identity.clusterId;
  if ([a, b].some(({ loss, members }) => loss !== undefined && members.length === 0)) return true;
  // The cluster ID is stored only in the WAL. Without it, look for a common member.
  return a.members.some(({ id }) => b.members.some((member) => member.id === id));
}
