/**
 * The program spec of etcdctl without the commands and flags that etcd-ts adds: command groups, commands and global
 * flags.
 */
import type { CommandSpec, ProgramSpec } from "../cobra/command.ts";
import { AUTH_COMMANDS, AUTH_GROUP } from "./commands/auth/auth-commands.ts";
import { CLUSTER_COMMANDS, CLUSTER_GROUP } from "./commands/cluster/cluster-commands.ts";
import { CONCURRENCY_COMMANDS, CONCURRENCY_GROUP } from "./commands/concurrency/concurrency-commands.ts";
import { KEY_VALUE_COMMANDS } from "./commands/key-value/key-value-commands.ts";
import { KEY_VALUE_GROUP } from "./commands/key-value/single-key-commands.ts";
import { UTILITY_COMMANDS, UTILITY_GROUP } from "./commands/utility/utility-commands.ts";
import { GLOBAL_FLAGS } from "./global-flags.ts";

/** The order in which etcd's etcdctl lists its suggestions for a misspelled command. */
const ORDER =
  "get put del txn compaction alarm defrag endpoint move-leader watch version lease member snapshot make-mirror lock elect auth user role check completion downgrade options".split(
    " ",
  );
const COMMANDS: readonly CommandSpec[] = [
  ...KEY_VALUE_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...CONCURRENCY_COMMANDS,
  ...AUTH_COMMANDS,
  ...UTILITY_COMMANDS,
].sort((a, b) => placeOf(a) - placeOf(b));

function placeOf({ use }: CommandSpec): number {
  return ORDER.indexOf(use.split(" ", 1)[0]!);
}

export const ETCDCTL: ProgramSpec = {
  use: "etcdctl",
  short: "A simple command line client for etcd3.",
  prefixMatching: true,
  helpGroup: UTILITY_GROUP.id,
  hideRootHelpFlag: true,
  helpFooter: 'Use "etcdctl options" for a list of global command-line options (applies to all commands).\n',
  persistentFlags: GLOBAL_FLAGS,
  groups: [KEY_VALUE_GROUP, CLUSTER_GROUP, CONCURRENCY_GROUP, AUTH_GROUP, UTILITY_GROUP],
  commands: COMMANDS,
  explain: async (reason) => (await import("./connection/session.ts")).explainFailure(reason),
};
