/**
 * The commands and flags that etcd's etcdutl lacks. Short specs are declared here, and longer ones in their own files.
 */

import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { ARCHIVE_FLAGS } from "../backup/archive-flags.ts";
import { etcdutlBackup } from "../backup/backup-commands.ts";
import type { Extension } from "../cobra/extension.ts";
import type { FlagSpec } from "../cobra/flag-set.ts";
import { COMMAND_HELP } from "./command-help.ts";
import { MEMBER_FLAGS } from "./member-flags.ts";
import { SALVAGE_FLAGS } from "./salvage-flags.ts";

const text = (name: string, usage: string): FlagSpec => ({ name, kind: "string", default: "", usage });
/** A flag whose repetition reads as a list, so that a second value is refused. */
const sole = (name: string, usage: string): FlagSpec => ({ ...text(name, usage), refusesSecondValue: true });
const list = (name: string, usage: string): FlagSpec => ({ name, kind: "stringSlice", default: "[]", usage });

function recoverCommand(commandContext: CommandContext): Extension {
  return {
    commands: [
      {
        use: "recover <stopped member's data dir>... --data-dir {output dir} [options]",
        args: { max: Infinity },
        short: "Builds a new cluster from the survivors of a lost majority",
        long: `Reads the data directories of stopped members, picks the newest state, and prints a plan and what
may be lost. With --yes and --member it restores that member of a new cluster with the same members, and prints
the command for each other one. With --name it writes a cluster of one, and never changes the inputs.
`,
        example: `  # Print the plan, from this member's directory and a copy of another survivor's
  etcdutl recover /var/lib/etcd m2-copy --member m1 --data-dir /var/lib/etcd
  # Carry it out, then run the printed line on each other machine
  etcdutl recover /var/lib/etcd m2-copy --member m1 --data-dir /var/lib/etcd --yes`,
        flags: [
          { ...sole("data-dir", "Path to the output data directory"), isDirectory: true },
          { ...text("wal-dir", "Path to the output WAL directory (use --data-dir if none given)"), isDirectory: true },
          ...MEMBER_FLAGS,
          sole("initial-cluster", "With --member: the new cluster's members, if their names or addresses change"),
          text("initial-cluster-token", "With --member: decides the new cluster ID (default: random)"),
          text("name", "Without --member: name of the only member of the new cluster"),
          sole("initial-advertise-peer-urls", "Without --member: peer URLs of that member"),
          { name: "yes", kind: "bool", default: "false", usage: "Carry out the plan" },
          text("plan", "ID of a printed plan; refuse if the sources have changed since"),
          sole(
            "backup-url",
            "The cluster's backup archive, used if it is newer than the directories (default: the one that they name; empty for none)",
          ),
          ...ARCHIVE_FLAGS,
          list("source-wal-dir", "The stopped members' --wal-dir, one for each data directory and in the same order"),
          list("assume-down", "URLs of old members at which a proxy or another program accepts connections"),
          ...SALVAGE_FLAGS,
          {
            name: "bump-revision",
            kind: "uint64",
            default: "0",
            usage: "How much to raise the revision; 0 keeps it (default: above all that the sources show)",
          },
        ],
        formats: () => ["simple"],
        run: async (invocation) => (await import("./recover.ts")).runRecover(commandContext, invocation),
      },
    ],
  };
}

function verifyCommand(commandContext: CommandContext): Extension {
  return {
    commands: [
      {
        use: "verify <data dir or snapshot file>",
        args: { max: Infinity },
        short: "Checks a stopped member's files, or a snapshot, for damage",
        long: `Reads the database and the WAL that a start needs from the disk, and verifies their checksums and
structure. For a data directory it says what a start would do. Changes nothing.
Exits with status 1 if anything is damaged.
`,
        example: `  etcdutl verify /var/lib/etcd
  etcdutl verify snapshot.db`,
        flags: [
          { name: "wal-dir", kind: "string", default: "", usage: "The member's --wal-dir, if any", isDirectory: true },
        ],
        formats: () => ["simple"],
        run: async (invocation) => (await import("./verify.ts")).runVerify(commandContext, invocation),
      },
    ],
  };
}

function vouchCommand(commandContext: CommandContext): Extension {
  return {
    commands: [
      {
        use: "vouch <data dir>",
        args: { max: Infinity },
        short: "Lets a member vote although it cannot show that its data is current",
        long: `Lets a member vote although its data was copied, or may lack writes. Such a member waits for all other voters.
If one of them cannot return, run this on the member whose log prints it. The member may be running. No data is
changed, but writes that only the missing voter has are lost.
`,
        example: "  etcdutl vouch /var/lib/etcd",
        formats: () => ["simple"],
        run: async (invocation) => (await import("./vouch.ts")).runVouch(commandContext, invocation),
      },
    ],
  };
}

export const ETCDUTL_EXTENSIONS: readonly ((commandContext: CommandContext) => Extension | readonly Extension[])[] = [
  // A spec holds only data. It imports its code inside `run`, so that other commands do not load that code.
  etcdutlBackup,
  recoverCommand,
  verifyCommand,
  vouchCommand,
  () => COMMAND_HELP,
];
