/**
 * The flags of a one-step restore (`--member`), which replaces one member's data in place with the data of a snapshot,
 * a backup or a recovery. `snapshot restore`, `backup restore` and `recover` share them.
 */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { parseHistoryId } from "../../recovery/backup/archive/object-names.ts";
import type { BackupPlace } from "../../recovery/backup/restore/restore-options.ts";
import type { FlagSet, FlagSpec } from "../cobra/flag-set.ts";

export const MEMBER_FLAGS: readonly FlagSpec[] = [
  {
    name: "member",
    refusesSecondValue: true,
    kind: "string",
    default: "",
    usage: "Restore this member of the source's cluster into its usual directories, and set their old data aside",
    isExtension: true,
  },
  {
    name: "drop-leases",
    kind: "bool",
    default: "false",
    usage: "With --member: leave out all leases and their keys, such as locks and leader keys",
    isExtension: true,
  },
  {
    name: "expect-state",
    kind: "string",
    default: "",
    usage: "With --member: refuse unless the result is this state, as printed for the other members",
    isExtension: true,
  },
  {
    name: "expect-newest",
    kind: "bool",
    default: "false",
    usage: "With --member: refuse if this machine has later writes. On for recover, and for a backup without a target",
    isExtension: true,
  },
];

/** Only the commands that are printed for the other members have this flag. */
export const USUAL_BACKUP_FLAGS: readonly FlagSpec[] = [
  {
    name: "usual-backup",
    kind: "string",
    default: "",
    usage: "For --expect-newest: the backup that the first machine has read, as HISTORY@URL",
    isExtension: true,
  },
];

/** Returns the value of --expect-newest, or `byDefault` if it is not given. */
export function expectsNewest(flags: FlagSet, byDefault: boolean): boolean {
  return flags.changed("expect-newest") ? flags.bool("expect-newest") : byDefault;
}

/** Returns the value of --usual-backup, as a list of one or none. Throws ToolError. */
export function usualBackup(flags: FlagSet): BackupPlace[] {
  if (!flags.changed("usual-backup")) return [];
  const [, history = "", url = ""] = /^([^@]*)@(.+)$/s.exec(flags.text("usual-backup")) ?? [];
  if (parseHistoryId(history) === undefined)
    throw new ToolError("--usual-backup needs HISTORY@URL, as the first machine prints it", ExitCode.BadArgs);
  return [{ history, url }];
}

/** True if --member is given. Throws ToolError if the related flags conflict. */
export function isOneStep(flags: FlagSet): boolean {
  const refuse = (message: string): ToolError => new ToolError(message, ExitCode.BadArgs);
  if (!flags.changed("member")) {
    if (flags.bool("drop-leases")) throw refuse("--drop-leases needs --member");
    for (const name of ["expect-state", "expect-newest", "usual-backup"])
      if (flags.lookup(name)?.changed) throw refuse(`--${name} needs --member`);
    return false;
  }
  if (flags.text("member") === "") throw refuse("--member needs the member's name");
  const other = ["name", "initial-advertise-peer-urls", "output"].find((name) => flags.lookup(name)?.changed);
  if (other === undefined) return true;
  const conflict = refuse(`--member and --${other} cannot be combined`);
  throw other === "output" ? conflict : conflict.withHint("for other names or addresses, add --initial-cluster.");
}

/** Returns the value of --bump-revision, or undefined if the restore is to choose it. Throws ToolError. */
export function requestedBump(flags: FlagSet): number | undefined {
  const isRaised = !flags.changed("bump-revision") || flags.bigint("bump-revision") > 0n;
  if (flags.lookup("mark-compacted")?.changed && flags.bool("mark-compacted") !== isRaised)
    throw new ToolError(`--mark-compacted=${!isRaised} would have no effect`, ExitCode.BadArgs).withHint(
      "a restore raises the revision and marks it compacted. With --bump-revision=0 it does neither.",
    );
  if (!flags.changed("bump-revision")) return undefined;
  if (flags.bigint("bump-revision") <= Number.MAX_SAFE_INTEGER) return flags.number("bump-revision");
  throw new ToolError(`revisions above ${Number.MAX_SAFE_INTEGER} are not supported`, ExitCode.BadArgs);
}
