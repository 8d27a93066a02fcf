/**
 * The hidden commands `__complete` and `__completeNoDesc`, which shell completion scripts call. They print one
 * candidate per line (name, tab, description), then `:` and a bit mask of directives for the shell.
 * Source of behaviour: cobra 1.10.2 (completions.go).
 */
import type { Command } from "./command.ts";
import type { Flag } from "./flag-set.ts";
import type { ProgramOutput } from "./program-output.ts";

const DIRECTIVE_BITS = { Default: 0, NoFileComp: 4, FilterDirs: 16 } as const;

type Candidate = readonly [word: string, description?: string];

interface Completion {
  readonly directive: keyof typeof DIRECTIVE_BITS;
  readonly candidates?: readonly Candidate[];
  /** The error message if the command line cannot be completed. */
  readonly refusal?: string;
}

/** Writes the candidates for the last of `args`, the word at the cursor. */
export function complete(root: Command, args: readonly string[], describe: boolean, output: ProgramOutput): void {
  const { directive, candidates = [], refusal } = completionOf(root, args.slice(0, -1), args.at(-1) ?? "");
  const lines = candidates.map(([word, text = ""]) => (describe && text !== "" ? `${word}\t${text}\n` : `${word}\n`));
  if (refusal !== undefined) output.stderr(`[Debug] [Error] ${refusal}\n`);
  output.stdout(`${lines.join("")}:${DIRECTIVE_BITS[directive]}\n`);
  output.stderr(`Completion ended with directive: ShellCompDirective${directive}\n`);
}

function completionOf(root: Command, before: readonly string[], typed: string): Completion {
  const { command, args, refusal } = root.find(before);
  if (refusal !== undefined) return refused(`unable to find a command for arguments: [${before.join(" ")}]`);
  const flags = command.flags();
  const value = valueAtCursor(command, args.at(-1) ?? "", typed);
  const given = value?.flag !== undefined && !value.isJoined ? args.slice(0, -1) : args;
  const parsed = flags.parse(given);
  if (!parsed.ok) return refused(`Error while parsing flags from args [${given.join(" ")}]: ${parsed.reason}`);
  // Detect an earlier `--`, which ends the flags: after it, a second `--` parses as a positional argument.
  const further = flags.parse([...given, "--"]);
  const takesFlags = further.ok && further.args.length === parsed.args.length;
  if (takesFlags && value !== undefined && value.flag === undefined)
    return refused(`Subcommand '${command.name}' does not support flag '${value.name}'`);
  if (flags.lookup("help")!.changed && !command.declaresHelpFlag) return { directive: "NoFileComp" };
  if (value?.flag !== undefined)
    return takesFlags ? valuesOf(command, value.flag, value.start) : { directive: "Default" };
  return takesFlags && typed.startsWith("-") ? flagsOf(command, typed) : wordsOf(command, parsed.args, typed);
}

function refused(refusal: string): Completion {
  return { directive: "Default", refusal };
}

/**
 * Finds the flag whose value is being typed, either after `=` or as a separate word. `flag` is undefined if the command
 * has no flag of that name.
 */
function valueAtCursor(
  command: Command,
  previous: string,
  typed: string,
): { name: string; flag: Flag | undefined; start: string; isJoined: boolean } | undefined {
  const isJoined = typed.startsWith("-");
  // In combined shorthands such as `-ab`, the last letter takes the value.
  const match = isJoined
    ? /^(?:--([^=]+)|-[^=]*([^=-]))=(.*)$/s.exec(typed)
    : /^(?:--([^=]+)|-[^=]*([^=-]))$/.exec(previous);
  if (match === null) return undefined;
  const name = match[1] ?? match[2]!;
  const flag = name.length === 1 ? command.flags().lookupShorthand(name) : command.flags().lookup(name);
  return !isJoined && flag?.spec.kind === "bool" ? undefined : { name, flag, start: match[3] ?? typed, isJoined };
}

function valuesOf(command: Command, { spec }: Flag, start: string): Completion {
  if (spec.isDirectory === true) return { directive: "FilterDirs" };
  const formats =
    spec.name === "write-out" ? (command.spec.formats ?? command.parent?.spec.formats)?.(command.flags()) : undefined;
  // DIVERGES: cobra returns all choices and lets its scripts filter them by prefix.
  return {
    directive: "Default",
    candidates: withPrefix(
      start,
      (formats ?? spec.choices ?? []).map((choice) => [choice]),
    ),
  };
}

/** Completes a flag name. While required flags are missing, only those are offered. */
function flagsOf(command: Command, typed: string): Completion {
  const required = flagNames(command, typed, isMissing);
  const isOfferable = ({ spec, changed }: Flag): boolean => !changed || spec.kind === "stringSlice";
  return {
    directive: "NoFileComp",
    candidates: required.length > 0 ? required : flagNames(command, typed, isOfferable),
  };
}

function wordsOf(command: Command, words: readonly string[], typed: string): Completion {
  if (command.isHelp) {
    // The arguments of `help` name a command, so offer that command's subcommands.
    const named = command.root.find(words);
    return {
      directive: "NoFileComp",
      candidates: named.refusal === undefined ? withPrefix(typed, commandsOf(named.command)) : [],
    };
  }
  const isFirst = words.length === 0 && !command.flags().lookup("help")!.changed;
  const names = isFirst
    ? [...commandsOf(command), ...(command.spec.validArgs ?? []).map((word): Candidate => [word])]
    : [];
  return {
    directive: names.length > 0 ? "NoFileComp" : "Default",
    candidates: [...withPrefix(typed, names), ...flagNames(command, typed, isMissing)],
  };
}

function commandsOf({ commands }: Command): Candidate[] {
  return commands
    .filter((child) => child.available || child.isHelp)
    .map((child) => [child.name, child.spec.short + origin(child)]);
}

function origin({ spec }: Command | Flag): string {
  return spec.isExtension === true ? " (etcd-ts)" : "";
}

function isMissing({ spec, changed }: Flag): boolean {
  return spec.required === true && !changed;
}

/** The matching flag names: inherited flags first, then the command's own. */
function flagNames(command: Command, typed: string, isWanted: (flag: Flag) => boolean): Candidate[] {
  const names: Candidate[] = [];
  const aliases: Candidate[] = [];
  for (const flag of [...command.inheritedFlags().sorted(), ...command.localFlags().sorted()]) {
    const { hidden, name, shorthand } = flag.spec;
    const usage = flag.spec.usage + origin(flag);
    if (hidden === true || !isWanted(flag)) continue;
    names.push([`--${name}`, usage]);
    if (shorthand !== undefined) names.push([`-${shorthand}`, usage]);
    for (const alias of flag.spec.aliases ?? []) aliases.push([`--${alias}`, usage]);
  }
  const matching = withPrefix(typed, names);
  return matching.length > 0 ? matching : withPrefix(typed, aliases);
}

function withPrefix(start: string, candidates: readonly Candidate[]): Candidate[] {
  return candidates.filter(([word]) => word.startsWith(start));
}
