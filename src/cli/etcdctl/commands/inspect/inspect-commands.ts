/**
 * Specs of the inspection commands (`du`, `diff`, `history` and others that etcd lacks), and of the inspection flags
 * that are added to `get` and `watch`.
 */
import { ARCHIVE_FLAGS, MOMENT_FORMS } from "../../../backup/archive-flags.ts";
import type { CommandSpec } from "../../../cobra/command.ts";
import type { Extension } from "../../../cobra/extension.ts";
import type { FlagSpec } from "../../../cobra/flag-set.ts";
import { SALVAGE_FLAGS } from "../../../etcdutl/salvage-flags.ts";
import { bool, int64 } from "../key-value/flag-specs.ts";
import { OBJECT_FLAGS } from "./object-flags.ts";

const text = (name: string, usage: string): FlagSpec => ({ name, kind: "string", default: "", usage });
const count = (name: string, value: number, usage: string): FlagSpec => ({
  name,
  kind: "uint32",
  default: String(value),
  usage,
});

export const SOURCE_FLAGS: readonly FlagSpec[] = [
  {
    ...text("from", "Read a snapshot file, an export, a stopped data directory or a backup URL instead of the cluster"),
    refusesSecondValue: true,
  },
  { ...text("at", `The moment to read, from the cluster or a backup URL: ${MOMENT_FORMS}`), refusesSecondValue: true },
  text("wal-dir", "With a data directory: the member's --wal-dir, if it had one"),
  ...SALVAGE_FLAGS,
  ...ARCHIVE_FLAGS,
];
export const ENCRYPTION_CONFIG: FlagSpec = {
  ...text("encryption-provider-config", "The API server's EncryptionConfiguration file, to read encrypted objects"),
  refusesSecondValue: true,
};
const BACKUP_URL = text("backup-url", "The cluster's backup (default: the one that its members name)");
const DECODE = bool("decode", "Show values as kubectl does: YAML, or JSON with -w json");
const MANAGED_FIELDS = bool("show-managed-fields", "Keep metadata.managedFields in YAML; JSON always has them");
const KUBERNETES_PREFIX = text("kubernetes-prefix", "The API server's --etcd-prefix (default: detected)");
const SELECTION_FLAGS: readonly FlagSpec[] = [...OBJECT_FLAGS, KUBERNETES_PREFIX];
const PREFIX = bool("prefix", "Select all keys with this prefix");
const IMPLIED_PREFIX = bool("prefix", "Accepted as in get; the argument is always a prefix");
const KEYS_ONLY = bool("keys-only", "List the keys without their values");
const SHOW_SECRETS = bool("show-secrets", "Do not mask what was decrypted, or secrets on a terminal");
const WRITE_FLAGS: readonly FlagSpec[] = [
  bool("yes", "Write the plan to the cluster"),
  bool("skip-refused", "Go on without the keys that are unsafe to write"),
  bool("controllers-restarted", "Do not pause kube-controller-manager: you have stopped it, and start it afterwards"),
];
const DIFF_FLAGS: readonly FlagSpec[] = [
  ENCRYPTION_CONFIG,
  MANAGED_FIELDS,
  SHOW_SECRETS,
  bool("raw", "Show the stored bytes as text or hex, without decoding"),
];
const PLAN_FLAGS: readonly FlagSpec[] = [
  ...WRITE_FLAGS,
  int64("unchanged-since", "Write nothing if a key to be overwritten has changed since this revision"),
  KEYS_ONLY,
  ...DIFF_FLAGS,
];
const DECODED_FORMATS: readonly string[] = ["simple", "yaml", "json"];
const GROUP_FLAGS: readonly FlagSpec[] = [
  IMPLIED_PREFIX,
  {
    ...text("by", 'Group keys by "prefix", "resource", "namespace" or "resource,namespace"'),
    default: "prefix",
    choices: ["prefix", "resource", "namespace", "resource,namespace"],
  },
  count("depth", 0, "Path segments after the prefix that name a group (default: 1, or 2 without a prefix)"),
  KUBERNETES_PREFIX,
];

const HISTORY: CommandSpec = {
  use: "history [options] (<key> | --prefix <prefix> | --namespace <name> | --kind <kind> | --since <time>)",
  args: { max: 1 },
  short: "Shows the versions and deletions of keys or Kubernetes objects as diffs, or lists what changed since a time",
  example:
    "etcdctl history --since 10m\netcdctl history /config/app\netcdctl history --namespace shop --kind deploy --name web --from s3://backups/etcd",
  flags: [
    PREFIX,
    ...SELECTION_FLAGS,
    {
      ...text("since", "List one line for each change since this time: 10m, or a moment as for --at"),
      refusesSecondValue: true,
    },
    count("limit", 100, "Show only the newest so many versions; 0 shows all, as --since does by default"),
    int64("rev", "End at this revision"),
    text("backup-url", "The cluster's continuous backup, which tells the time of each version"),
    ...DIFF_FLAGS,
    ...SOURCE_FLAGS,
  ],
  formats: () => ["simple", "json"],
  run: async (invocation) =>
    invocation.flags.changed("since")
      ? (await import("./history-since.ts")).runHistorySince(invocation)
      : (await import("./history.ts")).runHistory(invocation),
};

const DIFF: CommandSpec = {
  use: "diff [options] (<prefix> | --namespace <name> | --kind <kind>)",
  args: { max: 1 },
  short: "Shows what was added, changed and removed between two revisions, moments or sources",
  long: `Shows what was added, changed and removed between two states.

--from, --at and --rev name the older state; --to, --to-at and --to-rev name the newer one.
Without any of the latter, the newer state is the cluster as it is now.`,
  example:
    "etcdctl diff --namespace shop --selector app=web --rev 1200\netcdctl diff /registry/ --from monday.db --to tuesday.db --keys-only",
  flags: [
    int64("rev", "Revision of the older state"),
    text("to", "Source of the newer state (default with --to-rev or --to-at: that of the older state)"),
    { ...text("to-at", "Moment of the newer state"), aliases: ["to-time"], refusesSecondValue: true },
    { ...int64("to-rev", "Revision of the newer state"), aliases: ["to-revision"], refusesSecondValue: true },
    IMPLIED_PREFIX,
    ...SELECTION_FLAGS,
    KEYS_ONLY,
    ...DIFF_FLAGS,
    ...SOURCE_FLAGS,
    BACKUP_URL,
  ],
  formats: () => ["simple", "json"],
  run: async (invocation) => (await import("./diff.ts")).runDiff(invocation),
};

const DU: CommandSpec = {
  use: "du [options] [prefix]",
  args: { max: 1 },
  short: "Shows keys and bytes by prefix, or by Kubernetes resource and namespace",
  example: "etcdctl du --by resource,namespace\netcdctl du /registry/ --from snapshot.db",
  flags: [
    ...GROUP_FLAGS,
    count("limit", 20, "Groups to show; 0 shows all"),
    count("largest", 10, "Largest keys to show"),
    int64("rev", "Revision to measure"),
    ...SOURCE_FLAGS,
    BACKUP_URL,
  ],
  formats: () => ["simple", "table", "json"],
  run: async (invocation) => (await import("./du.ts")).runDu(invocation),
};

const TOP: CommandSpec = {
  use: "top [options] [prefix]",
  args: { max: 1 },
  short: "Shows who loads the cluster, the writes by prefix, and the hottest keys",
  flags: [
    ...GROUP_FLAGS,
    { name: "interval", kind: "duration", default: "2s", usage: "Time between reports" },
    count("count", 0, "Exit after so many reports (default: run until interrupted)"),
    count("limit", 10, "Clients, groups and keys to show; 0 shows all"),
  ],
  formats: () => ["simple", "table", "json"],
  run: async (invocation) => (await import("./top.ts")).runTop(invocation),
};

const UNDELETE: CommandSpec = {
  use: "undelete [options] (<key> | --prefix <prefix> | --namespace <name> | --kind <kind>)",
  args: { max: 1 },
  short: "Undoes a deletion of keys or Kubernetes objects",
  long: `Finds the whole deletion that the selected keys were part of, in the cluster's history and its backup,
or in the source that --from names. If history allows several readings, it shows them and fails.

By default it only shows a plan. --yes writes it to the cluster, and -w yaml exports the objects for kubectl.
Objects keep their UIDs, except Pods. If the plan says so, Kubernetes' controllers are paused for the write.`,
  example:
    "etcdctl undelete --namespace shop\netcdctl undelete --kind crd --name cakes.example.com --yes\netcdctl undelete --prefix /config/ --from s3://backups/etcd --yes",
  flags: [
    PREFIX,
    ...SELECTION_FLAGS,
    int64("rev", "Revision to restore from (default: the last before the most recent deletion began)"),
    ...WRITE_FLAGS,
    ENCRYPTION_CONFIG,
    SHOW_SECRETS,
    BACKUP_URL,
    ...SOURCE_FLAGS,
  ],
  formats: () => ["simple", "json", "yaml"],
  run: async (invocation) => (await import("./undelete.ts")).runUndelete(invocation),
};

const REVERT: CommandSpec = {
  use: "revert [options] (<key> | --prefix <prefix> | --namespace <name> | --kind <kind>)",
  args: { max: 1 },
  short: "Sets keys or Kubernetes objects back to an earlier revision or moment",
  long: `Sets keys or Kubernetes objects back to their values at a revision or moment, or in the source that --from names.

By default it only shows a plan. --yes writes it, and prints the command that undoes it.
What describes the present stays, such as Leases, Nodes, Events, a controller's Pods and the objects' status.
If the plan says so, Kubernetes' controllers are paused for the write.`,
  example:
    'etcdctl revert /config/app --rev 1200\netcdctl revert --namespace shop --kind deployment --at "10m ago" --yes\netcdctl revert -A --at "10m ago" --delete-new --yes',
  flags: [
    PREFIX,
    ...SELECTION_FLAGS,
    int64("rev", "Revision to go back to"),
    bool("delete-new", "Also delete the keys and objects that did not exist then"),
    ...PLAN_FLAGS,
    ...SOURCE_FLAGS,
    BACKUP_URL,
  ],
  formats: () => ["simple", "json"],
  run: async (invocation) => (await import("./revert.ts")).runRevert(invocation),
};

const EXPORT: CommandSpec = {
  use: "export [options] <prefix>",
  args: { max: 1 },
  short: "Prints the keys and values of one revision as JSON Lines, or as YAML with -w yaml",
  example: 'etcdctl export /config/ > config.jsonl\netcdctl export "" --from snapshot.db -w yaml',
  flags: [IMPLIED_PREFIX, int64("rev", "Revision to export"), ENCRYPTION_CONFIG, ...SOURCE_FLAGS, BACKUP_URL],
  formats: () => ["simple", "json", "yaml"],
  run: async (invocation) => (await import("./export.ts")).runExport(invocation),
};

const IMPORT: CommandSpec = {
  use: "import [options] <file>",
  args: { min: 1, max: 1, error: "import needs one argument: a file, or - for standard input" },
  short: "Compares a file of keys with the cluster, and writes it with --yes",
  long: `Reads the output of export or of get -w json from a file, or from standard input for "-".

By default it only shows a diff. --yes writes the keys that differ, and deletes none.
After an interruption, repeat it. A record may have 32 MiB, and an unsorted file a million keys.`,
  example: "etcdctl import config.jsonl\netcdctl import config.jsonl --to-prefix /staging/ --yes",
  flags: [
    text("to-prefix", "Write the keys under this prefix instead"),
    text("from-prefix", "The prefix that --to-prefix replaces (default: the export's)"),
    {
      ...text("leases", 'Keys that had a lease: "skip" them, or "detach" them so that they do not expire'),
      default: "skip",
      choices: ["skip", "detach"],
    },
    KUBERNETES_PREFIX,
    ...PLAN_FLAGS,
  ],
  formats: () => ["simple", "json"],
  run: async (invocation) => (await import("./import.ts")).runImport(invocation),
};

export const INSPECTION: readonly Extension[] = [
  { commands: [HISTORY, DIFF, DU, TOP, UNDELETE, REVERT, EXPORT, IMPORT] },
  {
    under: "get",
    flags: [DECODE, ENCRYPTION_CONFIG, SHOW_SECRETS, MANAGED_FIELDS, ...SOURCE_FLAGS, BACKUP_URL],
    formats: (flags) => {
      if (flags.bool("decode")) return DECODED_FORMATS;
      return flags.changed("from") || flags.changed("at") ? ["simple", "json", "fields", "protobuf"] : undefined;
    },
    run: async (invocation) => (await import("./get-decoded.ts")).runDecodedGet(invocation),
  },
  {
    under: "watch",
    flags: [DECODE, ENCRYPTION_CONFIG, SHOW_SECRETS, MANAGED_FIELDS],
    formats: (flags) => (flags.bool("decode") ? DECODED_FORMATS : undefined),
    run: async (invocation) => (await import("./watch-decoded.ts")).runDecodedWatch(invocation),
  },
];
