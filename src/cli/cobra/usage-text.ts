/**
 * Usage and help texts of commands, in cobra's layout.
 * Source of behaviour: cobra 1.10.2 (default usage and help), pflag 1.0.10 (FlagUsages).
 */
import { goQuote } from "../../base/go/go-quote.ts";
import type { Command } from "./command.ts";
import type { Flag } from "./flag-set.ts";

const NAME_PADDING_MIN = 11;

const TYPE_NAMES: Readonly<Record<string, string>> = {
  bool: "",
  longDuration: "duration",
  int64: "int",
  uint64: "uint",
  stringSlice: "strings",
};

/** One line for every flag that is not hidden, aligned. */
export function flagUsages(flags: readonly Flag[]): string {
  const rows = flags
    .filter((flag) => flag.spec.hidden !== true)
    .map((flag): readonly [string, string] => {
      const { name, shorthand, kind } = flag.spec;
      const { type, usage } = usageParts(flag);
      const head = shorthand === undefined ? `      --${name}` : `  -${shorthand}, --${name}`;
      return [type === "" ? head : `${head} ${type}`, usage + defaultPart(kind, flag.spec.default)];
    });
  const width = Math.max(0, ...rows.map((row) => row[0].length));
  return rows
    .map(([head, usage]) => `${head.padEnd(width)}   ${usage.replaceAll("\n", `\n${" ".repeat(width + 3)}`)}\n`)
    .join("");
}

/**
 * Returns the type name and the usage text of a flag. As in pflag, a backquoted word in the usage text replaces the
 * type name.
 */
function usageParts(flag: Flag): { type: string; usage: string } {
  const { usage, kind } = flag.spec;
  const quoted = /`([^`]*)`/.exec(usage);
  if (quoted !== null) return { type: quoted[1]!, usage: usage.replace(quoted[0], quoted[1]!) };
  return { type: TYPE_NAMES[kind] ?? kind, usage };
}

function defaultPart(kind: string, text: string): string {
  const zero =
    kind === "bool"
      ? text === "false" || text === ""
      : kind === "duration" || kind === "longDuration"
        ? text === "0" || text === "0s"
        : kind === "string"
          ? text === ""
          : kind === "stringSlice"
            ? text === "[]"
            : text === "0";
  if (zero) return "";
  return ` (default ${kind === "string" ? goQuote(text) : text})`;
}

/** The part of a command's help that starts at `Usage:`. Ends in a newline. */
export function usageText(command: Command): string {
  let out = "Usage:";
  if (command.runnable) out += `\n  ${command.useLine()}`;
  const etcdCommands = command.commands.filter((child) => !isExtension(child));
  const listed = etcdCommands.filter((child) => child.available || child.name === "help");
  const hasAvailable = command.commands.some((child) => child.available);
  if (hasAvailable) out += `\n  ${command.path} [command]`;
  if (command.spec.example !== undefined && command.spec.example !== "")
    out += `\n\nExamples:\n${command.spec.example}`;
  if (hasAvailable) {
    const width = Math.max(NAME_PADDING_MIN, ...etcdCommands.map((child) => child.name.length));
    const lines = (children: readonly Command[]): string =>
      children.map((child) => `\n  ${child.name.padEnd(width)} ${child.spec.short}`).join("");
    const groups = command.spec.groups ?? [];
    if (groups.length === 0) out += `\n\nAvailable Commands:${lines(listed)}`;
    for (const group of groups)
      out += `\n\n${group.title}${lines(listed.filter((child) => child.spec.group === group.id))}`;
    const others = listed.filter((child) => child.spec.group === undefined);
    if (groups.length > 0 && others.length > 0) out += `\n\nAdditional Commands:${lines(others)}`;
    const extensions = command.commands.filter((child) => child.available && isExtension(child));
    if (extensions.length > 0) out += `\n\netcd-ts commands:${lines(extensions)}`;
  }
  const local = command.localFlags().sorted();
  const etcdFlags = local.filter((flag) => !isExtension(flag));
  out += flagSection("Flags", etcdFlags);
  out += flagSection("etcd-ts flags", local.filter(isExtension));
  out += flagSection("Global Flags", command.inheritedFlags().sorted());
  if (hasAvailable) out += `\n\nUse "${command.path} [command] --help" for more information about a command.`;
  return `${out}\n`;
}

function isExtension({ spec }: Command | Flag): boolean {
  return spec.isExtension === true;
}

function flagSection(title: string, flags: readonly Flag[]): string {
  const text = flagUsages(flags);
  return text === "" ? "" : `\n\n${title}:\n${text.trimEnd()}`;
}

/** A command's full help: its description, then its usage text. */
export function helpText(command: Command): string {
  const { long, short } = command.spec;
  const description = (long === undefined || long === "" ? short : long).trimEnd();
  const head = description === "" ? "" : `${description}\n\n`;
  return command.runnable || command.commands.length > 0 ? head + usageText(command) : head;
}
