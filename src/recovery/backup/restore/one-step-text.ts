/** Builds the report that a one-step restore (`restore --member`) prints. These functions are pure. */
import { idHex } from "../../../base/bytes.ts";
import type { PrintedCommand } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import { wrappedText } from "../../../base/text/wrapped-text.ts";
import { RESTART_CONTROLLERS } from "../../offline/snapshot/restore-advice.ts";
import type { NamedBySource, Restored, SourceFindings } from "./restore-options.ts";
import { initialClusterOf } from "./restored-cluster.ts";

export interface SourceText {
  /** A description of the restored state, such as "revision 7 of backup.db". */
  readonly state: string;
  /** Sentences about later writes that are not restored, as far as the source can tell. */
  readonly leftBehind: readonly string[];
  /** The file that must be copied to the other members' machines. */
  readonly file?: string | undefined;
  /** The private key files that must also be copied to the other machines. */
  readonly keyFiles?: readonly string[];
  /** What to do once the other members are restored too. */
  readonly cleanUp?: string;
  /** Builds the command that restores the same state, with these additional flags. */
  readonly command: (flags: readonly string[]) => PrintedCommand;
}

type Result = Restored & SourceFindings;

/** Returns the lines of the report. Commands are never wrapped, so that they can be pasted or piped. */
export function oneStepLines(restored: Result, options: NamedBySource, source: SourceText): string[] {
  const { local, members, clusterId, neverStarted, removed } = restored;
  const list = members.map((each) => `${each.name}${each.isLearner ? " (learner)" : ""}=${each.peerURLs.join(",")}`);
  const sentences = [
    `Restored ${source.state} to ${options.dataDir}, as member ${local.name}.`,
    `The new cluster ${idHex(clusterId)} has the members ${list.sort().join(", ")}.`,
    ...neverStarted.map(({ peerURLs }) => `The member at ${peerURLs.join(",")} never started, and is left out.`),
    ...removed.map(({ name }) => `The member ${name} was removed later, and is left out.`),
    revisionSentence(restored),
    ...leaseSentences(restored, options),
  ];
  const commands = otherCommands(restored, options, source);
  const needed = [...(source.file === undefined ? [] : [source.file]), ...(source.keyFiles ?? [])];
  const copy = needed.length === 0 ? "" : `Copy ${needed.join(" and ")} to each other machine. `;
  const start = "start all members with their usual flags or configuration files.";
  const next =
    members.length === 1
      ? ["Start the member with its usual flags or configuration file."]
      : commands.length === 0
        ? [wrappedText(`Member ${local.name} is done. When every other machine is done too, ${start}`)]
        : [
            wrappedText(`${copy}Restore each other member with its command, after checking the directories in it:`),
            ...commands.map((command) => `  ${shellCommand(command)}`),
            `Then ${start} They serve once a majority runs.`,
          ];
  return [
    ...sentences.map((sentence) => wrappedText(sentence)),
    "",
    "Left behind:",
    ...[...source.leftBehind, ...oldDataSentences(restored, options)].map((item) => wrappedText(item, "  - ")),
    "",
    ...next,
    ...(source.cleanUp === undefined || members.length === 1 ? [] : [source.cleanUp]),
    ...(restored.isKubernetes ? [wrappedText(RESTART_CONTROLLERS)] : []),
  ];
}

export function revisionSentence({
  newRevision,
  revisionBump,
}: Pick<Restored, "newRevision" | "revisionBump">): string {
  return revisionBump === 0
    ? "The revision was not raised: clients that watch, such as Kubernetes, need --bump-revision or a restart."
    : `The revision is now ${newRevision}, and marked compacted.`;
}

function leaseSentences({ leases: { leases, keys } }: Result, { dropsLeases }: NamedBySource): string[] {
  const count = `${keys} leased key${keys === 1 ? "" : "s"}`;
  if (dropsLeases) return [`Dropped ${count} and ${leases} lease${leases === 1 ? "" : "s"}.`];
  if (keys === 0) return ["No leased keys return."];
  return [
    `${count} return${keys === 1 ? "s" : ""} with a fresh time to live. A lock or leader key among them names its ` +
      "holder of that moment. To leave them out, restore all members with --drop-leases.",
  ];
}

function oldDataSentences({ old, aside, revision }: Result, { walDir }: NamedBySource): string[] {
  if (aside === undefined) return ["This machine had no old data to compare."];
  const place = `This member's old data is now in ${aside.dataDir}${aside.walDir === "" ? "" : ` and ${aside.walDir}`}.`;
  if (old === undefined) return [place];
  const reached = old.revision === undefined ? "" : ` Its database is at revision ${old.revision}.`;
  const verdict = (): string => {
    if (old.owner === undefined && old.members.length === 0) return "It cannot be read, so its writes are unknown.";
    if (!old.isSourceCluster)
      return `It is from another cluster or restore, and its writes are not restored.${reached}`;
    if (old.laterWriteIndex !== undefined || (old.revision ?? 0) > revision)
      return `It has writes after revision ${revision}, which are not restored.${reached}`;
    const isWhole = old.owner !== undefined && old.revision !== undefined;
    return isWhole ? "It has no later write." : "A part of it cannot be read, so it may have had later writes.";
  };
  const lacksLog = old.owner === undefined && walDir === "";
  return [
    `${place} ${verdict()}`,
    ...(lacksLog ? ["The old data has no WAL. If the member has a --wal-dir, restore again with that flag."] : []),
  ];
}

export function otherCommands(
  { members, local, state, removed, revisionBump }: Result,
  options: NamedBySource,
  { command }: SourceText,
): PrintedCommand[] {
  const { dataDir, walDir, initialClusterToken: token, dropsLeases } = options;
  // This is one of the commands that the first machine has printed.
  if (options.expectedState !== undefined) return [];
  const seats = removed.length > 0 ? members : options.seats;
  const cluster = seats && initialClusterOf(seats);
  const others = members.map(({ name }) => name).filter((name) => name !== local.name);
  return others
    .sort()
    .map((name) =>
      command([
        `--member=${name}`,
        `--data-dir=${renamed(dataDir, { from: local.name, to: name })}`,
        ...(walDir === "" ? [] : [`--wal-dir=${renamed(walDir, { from: local.name, to: name })}`]),
        ...(cluster === undefined ? [] : [`--initial-cluster=${cluster}`]),
        ...(dropsLeases ? ["--drop-leases"] : []),
        `--bump-revision=${revisionBump}`,
        `--initial-cluster-token=${token}`,
        `--expect-state=${state}`,
      ]),
    );
}

/**
 * Replaces a member's name in a path such as `a.etcd` or `/data/a/wal`. The name `etcd` is never replaced, because
 * `/var/lib/etcd` is not named after a member.
 */
function renamed(path: string, { from, to }: { readonly from: string; readonly to: string }): string {
  const name = from.replace(/[^\w-]/g, (character) => `\\${character}`);
  const last = new RegExp(`^(.*)(?<![A-Za-z0-9])${name}(?![A-Za-z0-9])`, "s");
  return from === "etcd" ? path : path.replace(last, (_all, before: string) => before + to);
}
