/** Command specs of `elect` and `lock`. Source of behaviour: etcdctl/ctlv3/command. */
import type { CommandSpec } from "../../../cobra/command.ts";

export const CONCURRENCY_GROUP = { id: "concurrency", title: "Concurrency commands" } as const;

const ELECT: CommandSpec = {
  use: "elect <election-name> [proposal]",
  args: { min: 1, max: 2, error: "elect takes one election name argument and an optional proposal argument" },
  short: "Observes and participates in leader election",
  group: CONCURRENCY_GROUP.id,
  flags: [{ name: "listen", shorthand: "l", kind: "bool", default: "false", usage: "observation mode" }],
  run: async (invocation) => (await import("./elect.ts")).runElect(invocation),
};

const LOCK: CommandSpec = {
  use: "lock <lockname> [exec-command arg1 arg2 ...]",
  args: { max: Infinity },
  short: "Acquires a named lock",
  group: CONCURRENCY_GROUP.id,
  flags: [{ name: "ttl", kind: "int", default: "10", usage: "timeout for session" }],
  run: async (invocation) => (await import("./lock.ts")).runLock(invocation),
};

export const CONCURRENCY_COMMANDS: readonly CommandSpec[] = [ELECT, LOCK];
