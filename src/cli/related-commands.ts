/**
 * The hints that etcdctl and etcdutl print when they are given each other's commands, or flags of other tools and
 * releases.
 */
import { changing, inlineCommand } from "../base/text/printed-command.ts";
import type { ProgramSpec } from "./cobra/command.ts";

type Related = Required<Pick<ProgramSpec, "relatedCommands" | "flagHints">>;

const OUTPUT_HINTS = ["o", "output", "format"].map((name) => [name, "did you mean `--write-out` (`-w`)?"] as const);

/** Hints for the flags that the command `backup` had until etcd 3.5. */
function formerBackupHints(program: string): (readonly [string, string])[] {
  return ["data-dir", "wal-dir", "backup-dir", "backup-wal-dir", "with-v3"].map((name) => [
    `${program} backup --${name}`,
    "etcd 3.6 removed this form of backup. Save a running member's data with `etcdctl snapshot save`.",
  ]);
}

export const RELATED_TO_ETCDCTL: Related = {
  relatedCommands: ["hashkv", "migrate", "recover", "backup list", "backup restore", "backup verify"].map(
    (path) => `etcdutl ${path}`,
  ),
  flagHints: new Map([
    ...OUTPUT_HINTS,
    ...formerBackupHints("etcdctl"),
    ...["ca-file", "trusted-ca-file"].map((name) => [name, "did you mean `--cacert`?"] as const),
    ["dry-run", "undelete, revert and import only show a plan unless you add `--yes`."],
    ["to-time", "did you mean `--at`?"],
    ["to-revision", "did you mean `--rev`?"],
    ["peers", "did you mean `--endpoints`?"],
    ["recursive", "did you mean `--prefix`?"],
    [
      "data-dir",
      `this command asks a running member. For a stopped one use etcdutl, as in ${inlineCommand(changing`etcdutl defrag --data-dir DIR`)}.`,
    ],
  ]),
};

export const RELATED_TO_ETCDUTL: Related = {
  relatedCommands: [
    ...["get", "put", "del", "txn", "watch", "lease", "compaction", "lock", "elect", "auth", "user", "role", "check"],
    ...["alarm", "endpoint", "member", "move-leader", "make-mirror", "downgrade", "snapshot save"],
    ...["doctor", "backup run", "diff", "du", "history", "top", "undelete", "revert", "export", "import", "console"],
  ].map((path) => `etcdctl ${path}`),
  flagHints: new Map([
    ...OUTPUT_HINTS,
    ...formerBackupHints("etcdutl"),
    ["at", "only `backup restore` and `backup verify` take a moment. A snapshot file has one state."],
    ...["endpoints", "cluster", "cacert", "cert", "key", "user"].map(
      (name) => [name, `etcdutl works on files and needs no --${name}. For a running member use etcdctl.`] as const,
    ),
  ]),
};
