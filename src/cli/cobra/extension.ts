/**
 * Adds commands and flags that etcd lacks. They get their own sections in `--help`, and never change what an
 * abbreviation of an etcd command means.
 */
import { assert } from "../../base/assert.ts";
import type { CommandSpec, ProgramSpec } from "./command.ts";
import type { FlagSpec } from "./flag-set.ts";

export interface Extension {
  /** The command that is extended, such as "member" or "snapshot restore". Absent: the program itself. */
  readonly under?: string;
  readonly commands?: readonly CommandSpec[];
  readonly flags?: readonly FlagSpec[];
  /** Replaces the description in the extended command's help. `example` likewise replaces the examples. */
  readonly long?: string;
  readonly example?: string;
  readonly formats?: NonNullable<CommandSpec["formats"]>;
  /** Runs instead of the extended command when one of {@link flags} is given. */
  readonly run?: NonNullable<CommandSpec["run"]>;
}

/** Applies the extensions in order, so a later one can extend the command of an earlier one. */
export function withExtensions(program: ProgramSpec, extensions: readonly Extension[]): ProgramSpec {
  return extensions.reduce((spec, extension) => extend(spec, extension.under?.split(" ") ?? [], extension), program);
}

function extend<Spec extends CommandSpec>(spec: Spec, [name, ...rest]: readonly string[], extension: Extension): Spec {
  const children = spec.commands ?? [];
  if (name !== undefined) {
    const target = children.find(({ use }) => use.split(" ", 1)[0] === name);
    assert(target !== undefined, `no command "${extension.under}" to extend`);
    return { ...spec, commands: children.map((child) => (child === target ? extend(child, rest, extension) : child)) };
  }
  const { commands = [], flags = [], formats, long, example, run } = extension;
  const extended = {
    ...spec,
    ...(formats && { formats }),
    ...(long && { long }),
    ...(example && { example }),
    commands: [...children, ...commands.map((command) => ({ ...command, isExtension: true }))],
    flags: [...(spec.flags ?? []), ...flags.map((flag) => ({ ...flag, isExtension: true }))],
  };
  if (run === undefined) return extended;
  const dispatch: typeof run = (invocation) =>
    flags.some((flag) => invocation.flags.changed(flag.name)) ? run(invocation) : spec.run?.(invocation);
  return { ...extended, run: dispatch };
}
