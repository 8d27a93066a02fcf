/**
 * Parses and validates the arguments that several inspection commands (`du`, `diff`, `history` and others) share.
 * Errors are thrown as CommandExit.
 */
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { trimEnd } from "../../../../base/text/trim-end.ts";
import { GROUP_BY, type GroupOptions } from "../../../../inspect/grouping.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { environmentVariable } from "../../../exact-process.ts";
import { badArgs } from "../../connection/session.ts";

/**
 * Validates and returns the --write-out format. Call it once, before connecting, because it changes the flag's value
 * from `yaml` to `simple`.
 */
export function outputFormat({ command, flags }: Invocation): string {
  const formats = command.spec.formats!(flags)!;
  const wanted = flags.changed("write-out")
    ? flags.text("write-out")
    : environmentVariable("ETCDCTL_WRITE_OUT") || "simple";
  const format = formats.find((each) => each === wanted);
  if (format === undefined)
    throw new CommandExit(ExitCode.BadFeature, `unsupported output format; use one of: ${formats.join(", ")}`);
  // Hide `yaml` from the connection setup, which creates one of etcd's standard printers and would reject that format.
  if (format === "yaml" && flags.changed("write-out")) flags.set("write-out", "simple");
  if (format === "yaml" && process.env.ETCDCTL_WRITE_OUT === format) process.env.ETCDCTL_WRITE_OUT = "simple";
  return format;
}

/** Returns the command's only argument. A prefix may be empty; a key may not. */
export function soleArgument({ command, args }: Invocation, name: "key" | "prefix"): Uint8Array {
  if (args.length !== 1 || (name === "key" && args[0] === ""))
    throw badArgs(`${command.path} needs one argument as ${name}`);
  return rawBytes(args[0]!);
}

export function revisionFlag(flags: FlagSet, name: string = "rev"): number | undefined {
  if (flags.number(name) < 0) throw badArgs(`--${name} must not be negative`);
  return flags.number(name) || undefined;
}

export function rootsFlag(flags: FlagSet): readonly string[] | undefined {
  const prefix = flags.text("kubernetes-prefix");
  // Add a leading and a trailing slash, as the Kubernetes API server does with its prefix.
  return prefix === "" ? undefined : [`${trimEnd(prefix.startsWith("/") ? prefix : `/${prefix}`, "/")}/`];
}

export function groupOptions(invocation: Invocation): GroupOptions & { readonly by: string } {
  const { flags, args } = invocation;
  const by = GROUP_BY.find((each) => each === flags.text("by"));
  if (by === undefined) throw badArgs(`--by must be one of: ${GROUP_BY.join(" | ")}`);
  return {
    by,
    prefix: args.length === 0 ? undefined : soleArgument(invocation, "prefix"),
    depth: flags.changed("depth") ? flags.number("depth") : undefined,
    roots: rootsFlag(flags),
  };
}
