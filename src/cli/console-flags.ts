/** Flags and signal handling shared by `etcdctl console` and `etcd dev`. */
import type { FlagSet, FlagSpec } from "./cobra/flag-set.ts";
import { CommandExit, ExitCode } from "./cobra/program.ts";
import { exitsWithTerminal } from "./signals.ts";

export const CONSOLE_FLAGS: readonly FlagSpec[] = [
  { name: "port", kind: "int", default: "0", usage: "Port of the console on 127.0.0.1 (default: any free port)" },
  {
    name: "allow-writes",
    kind: "bool",
    default: "false",
    usage: "Let the console change keys, leases, users and roles",
  },
];

export function consoleSettings(flags: FlagSet): { port: number; allowWrites: boolean } {
  return { port: flagInRange(flags, "port", { min: 0, max: 65_535 }), allowWrites: flags.bool("allow-writes") };
}

export function flagInRange(flags: FlagSet, name: string, { min, max }: Record<"min" | "max", number>): number {
  const value = flags.number(name);
  if (value < min || value > max) throw new CommandExit(ExitCode.BadArgs, `--${name} must be from ${min} to ${max}`);
  return value;
}

/**
 * Resolves on Ctrl-C, SIGTERM or a closed terminal. Repeated signals are ignored, because npm forwards a Ctrl-C a
 * second time.
 */
export function interruption(): Promise<void> {
  const signals = ["SIGINT", "SIGTERM", ...(exitsWithTerminal() ? ["SIGHUP"] : [])];
  return new Promise((resolve) => {
    for (const signal of signals) process.on(signal, () => resolve());
  });
}
