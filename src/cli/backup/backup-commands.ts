/** Command specs of `etcdutl backup` and `etcdctl backup`. */
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { type CommandSpec, exactArgs } from "../cobra/command.ts";
import type { Extension } from "../cobra/extension.ts";
import type { FlagSpec } from "../cobra/flag-set.ts";
import { MEMBER_FLAGS, USUAL_BACKUP_FLAGS } from "../etcdutl/member-flags.ts";
import { RESTORE_FLAGS } from "../etcdutl/snapshot-commands.ts";
import { ARCHIVE_FLAGS, MOMENT_FORMS } from "./archive-flags.ts";
import { VERIFY_FLAGS } from "./verify-flags.ts";

const URL_HELP = `URL is a directory, file:///directory or s3://bucket/prefix. An S3 URL takes the options endpoint, region,
path-style, ca-file, instance-metadata, sse and sse-kms-key-id, as in
's3://bucket/prefix?endpoint=https://minio.example:9000'.
For Azure it is 'azblob://container/prefix?account=NAME', with the options endpoint, ca-file and instance-metadata.
`;

/** Overrides for the flags whose meaning in `backup restore` differs from `snapshot restore`. */
const RESTORE_CHANGES: Readonly<Record<string, Partial<FlagSpec>>> = {
  "bump-revision": {
    usage: "How much to raise the revision; 0 keeps it (default: above all that the archive or the old data shows)",
  },
  "mark-compacted": { usage: "Has no effect: a raised revision is always marked compacted" },
  "initial-cluster-token": {
    usage:
      "Combined with the restored state to give the new cluster ID (default: random with --member, or for a cluster of one)",
  },
  "skip-hash-check": { usage: "Has no effect: checksums are always checked" },
};

export function etcdutlBackup(commandContext: CommandContext): Extension {
  const list: CommandSpec = {
    use: "list <URL>",
    short: "Shows the histories, restorable periods, gaps and sizes of a backup",
    long: "Shows the histories of a backup, with their restorable periods, gaps and sizes. Changes nothing, and needs no key.",
    example: `  etcdutl backup list /var/backups/etcd
  etcdutl backup list 's3://bucket/etcd?region=eu-west-1' --write-out json`,
    run: async (invocation) => (await import("./list.ts")).list(commandContext, invocation),
  };
  const verify: CommandSpec = {
    use: "verify <URL>",
    short: "Checks every object of a backup; fails if any part of it cannot be restored",
    long: `Reads every object of a backup and checks its checksum. With --identity it also decrypts them. Changes nothing.
With --replay, --at or --endpoints it restores a state in $TMPDIR, and reports its time, revision, hash and keys.
With --endpoints it connects as etcdctl does, also with its ETCDCTL_ variables.
Exits with status 1 if any part cannot be restored, or if a requested check fails or cannot be made.`,
    example: `  etcdutl backup verify /var/backups/etcd --max-age 10m
  etcdutl backup verify s3://bucket/etcd --identity backup.key --replay --endpoints 127.0.0.1:2379`,
    flags: VERIFY_FLAGS,
    run: async (invocation) => (await import("./verify.ts")).verify(commandContext, invocation),
  };
  const restore: CommandSpec = {
    use: "restore <URL> --data-dir {output dir} [options]",
    short: "Restores a backup to its newest state, a time or a revision",
    long: `Restores a backup to its newest state, a time or a revision, as a new cluster. Stop all members first.
With --member, the members and their addresses come from the backup, the old data is set aside, and the command
for each other member is printed. With --output it only writes a snapshot file, and the members may run.`,
    example: `  # Restore the first member, then run the printed line on each other machine
  etcdutl backup restore /var/backups/etcd --member m1 --data-dir /var/lib/etcd
  # An encrypted backup, as it was before a mistake
  etcdutl backup restore s3://bucket/etcd --member m1 --data-dir /var/lib/etcd --identity backup.key --at '10m ago'
  # Only a snapshot file
  etcdutl backup restore /var/backups/etcd --output snapshot.db`,
    flags: [
      ...RESTORE_FLAGS.map((flag) => ({ ...flag, ...RESTORE_CHANGES[flag.name] })),
      ...MEMBER_FLAGS,
      ...USUAL_BACKUP_FLAGS,
      {
        name: "to-time",
        aliases: ["at"],
        refusesSecondValue: true,
        kind: "string",
        default: "",
        usage: `Time to restore, also given as --at: ${MOMENT_FORMS}`,
      },
      {
        name: "to-revision",
        aliases: ["rev"],
        refusesSecondValue: true,
        kind: "uint64",
        default: "0",
        usage: "Revision to restore, also given as --rev",
      },
      {
        name: "to-index",
        kind: "uint64",
        default: "0",
        usage: "Raft index to restore, as printed for the other members of a cluster",
      },
      {
        name: "output",
        kind: "string",
        default: "",
        usage: "Write a snapshot file instead of a data directory; - is stdout",
      },
    ],
    run: async (invocation) => (await import("./restore.ts")).restore(commandContext, invocation),
  };
  const choose: CommandSpec = {
    use: "choose <URL> --history {ID}",
    short: "Records which history holds the newest state, where several do not continue each other",
    long: `Records in the archive which history holds the newest state, where several do not continue each other.
Later restores use it without --history. Removes nothing. 'etcdutl backup list' shows the IDs.`,
    example: "  etcdutl backup choose /var/backups/etcd --history ID",
    run: async (invocation) => (await import("./choose.ts")).choose(commandContext, invocation),
  };
  const check: CommandSpec = {
    use: "check <URL>",
    short: "Tests whether a store has the permissions and behaviour that backups and restores need",
    long: `Tests whether a store has the permissions and behaviour that backups and restores need. It writes, reads and
removes objects in a folder of its own. Run it as the member's user, with the member's credentials.`,
    example: `  etcdutl backup check /var/backups/etcd
  etcdutl backup check 'azblob://container/etcd?account=NAME'`,
    run: async (invocation) => (await import("./check.ts")).check(commandContext, invocation),
  };
  const prune: CommandSpec = {
    use: "prune <URL>",
    short: "Removes superseded histories; prints only the plan unless --yes is given",
    long: "Removes superseded histories, such as those from before a restore. Prints only the plan unless --yes is given.",
    example: `  etcdutl backup prune /var/backups/etcd --older-than 30d
  etcdutl backup prune /var/backups/etcd --older-than 30d --yes`,
    flags: [
      {
        name: "older-than",
        kind: "longDuration",
        default: "0s",
        usage: "Keep histories that ended less than this long ago",
      },
      { name: "yes", kind: "bool", default: "false", usage: "Carry out the plan" },
    ],
    run: async (invocation) => (await import("./prune.ts")).prune(commandContext, invocation),
  };
  const commands = [list, verify, restore, choose, check, prune].map((command) => ({
    ...command,
    long: `${command.long}\n\n${URL_HELP}`,
    checkArgs: exactArgs(1),
  }));
  return {
    commands: [
      {
        use: "backup <subcommand>",
        formats: () => ["simple", "json"],
        short: "Lists, verifies and restores backup archives",
        long: `Lists, verifies and restores the archives that --backup-url and 'etcdctl backup run' write.\n\n${URL_HELP}`,
        example: `  etcdutl backup list /var/backups/etcd
  etcdutl backup restore /var/backups/etcd --member m1 --data-dir /var/lib/etcd`,
        persistentFlags: ARCHIVE_FLAGS,
        commands,
      },
    ],
  };
}

const RUN: CommandSpec = {
  use: "run <URL>",
  short: "Saves a verified snapshot to a backup archive and removes expired ones",
  long: `Saves a verified snapshot to a backup archive and removes expired ones. Works with stock etcd.
Needs room for one snapshot in $TMPDIR. Use 'etcdutl backup' to list, verify and restore.

${URL_HELP}`,
  checkArgs: exactArgs(1),
  flags: [
    { name: "every", kind: "longDuration", default: "0s", usage: "Keep running, and save a snapshot at this interval" },
    { name: "retention", kind: "longDuration", default: "7d", usage: "How long to keep snapshots; 0 keeps all" },
    {
      name: "keep",
      kind: "uint64",
      default: "0",
      usage: "Keep this many snapshots; if --retention is given too, at least this many",
    },
    { name: "recipient", kind: "stringSlice", default: "[]", usage: "Encrypt to this age public key (age1...)" },
  ],
  run: async (invocation) => (await import("./run.ts")).run(invocation),
};

export const ETCDCTL_BACKUP: Extension = {
  commands: [
    {
      use: "backup <subcommand>",
      formats: () => ["simple", "json"],
      short: "Saves scheduled snapshots to a backup archive",
      commands: [RUN],
    },
  ],
};
