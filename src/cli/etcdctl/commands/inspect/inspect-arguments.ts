/**
 * Parses and validates the arguments that several inspection commands (`du`, `diff`, `history` and others) share.
 * Errors are thrown as CommandExit.
 */

import { GROUP_BY, type GroupOptions } from "../../../../apps/inspect/grouping.ts";
import type { ObjectFilter, Selection } from "../../../../apps/inspect/selection/selection.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { trimEnd } from "../../../../base/text/trim-end.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { environmentVariable } from "../../../exact-process.ts";
import { badArgs } from "../../connection/session.ts";
import { OBJECT_FLAGS } from "./object-flags.ts";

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

/** Returns the key or prefix that the argument gives, or the Kubernetes objects that the flags select. */
export function selectionOf(invocation: Invocation, isPrefix: boolean = invocation.flags.bool("prefix")): Selection {
  const { command, flags, args } = invocation;
  const given = OBJECT_FLAGS.filter(({ name, kind }) => (kind === "bool" ? flags.bool(name) : flags.changed(name)));
  if (given.length === 0) {
    if (args.length === 0 && !isPrefix && flags.lookup("since")?.changed) return { prefix: rawBytes("") };
    if (args.length === 0)
      throw badArgs(
        `${command.path} needs one argument as ${isPrefix ? "prefix" : "key"}, or --namespace, --kind, --name or --selector`,
      );
    return isPrefix ? { prefix: soleArgument(invocation, "prefix") } : { key: soleArgument(invocation, "key") };
  }
  if (args.length > 0 || flags.bool("prefix")) throw badArgs(`--${given[0]!.name} takes no key and no --prefix`);
  if (flags.bool("all-namespaces") && flags.changed("namespace"))
    throw badArgs("give --namespace or --all-namespaces, not both");
  // An empty value is usually an unset shell variable. It must not widen the selection.
  const list = (name: string): readonly string[] | undefined => {
    if (!flags.changed(name)) return undefined;
    if (flags.list(name).length === 0) throw badArgs(`--${name} is empty`);
    return flags.list(name).map((value) => value.trim());
  };
  const selector = (name: string): string | undefined => (flags.changed(name) ? flags.text(name) : undefined);
  const objects: ObjectFilter = {
    namespaces: list("namespace"),
    excludedNamespaces: list("exclude-namespace"),
    kinds: list("kind"),
    excludedKinds: list("exclude-kind"),
    names: list("name"),
    excludedNames: list("exclude-name"),
    labels: selector("selector"),
    excludedLabels: selector("exclude-selector"),
  };
  return { objects };
}

export function revisionFlag(flags: FlagSet, name: string = "rev"): number | undefined {
  if (flags.number(name) < 0) throw badArgs(`--${name} must not be negative`);
  return flags.number(name) || undefined;
}

/** Refuses the flags that describe a file or a backup if none is named, because the cluster would be read instead. */
export function checkSourceFlags(flags: FlagSet): void {
  const isGiven = (name: string): boolean => flags.lookup(name)?.changed === true;
  if (isGiven("from")) return;
  const names = isGiven("to") ? ["wal-dir"] : ["wal-dir", "history", "salvage", "salvage-report"];
  const unused = names.find(isGiven);
  if (unused !== undefined) throw badArgs(`--${unused} needs --from`);
}

/** Refuses --backup-url if the command would read the current cluster, which the user may take for the backup. */
export function checkBackupFlag(flags: FlagSet): void {
  if (flags.text("backup-url") !== "" && !["from", "at", "rev"].some((name) => flags.changed(name)))
    throw badArgs(
      "--backup-url only adds the cluster's past, for --at or --rev. To read a backup, give it with --from",
    );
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
