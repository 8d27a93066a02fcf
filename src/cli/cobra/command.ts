/**
 * The command tree: declarative specs, and the `Command` objects built from them. A command is found by following the
 * words of the command line; a unique prefix of a name is enough if the program allows it. A command accepts its own
 * flags, its persistent flags and its parents' persistent flags.
 * Source of behaviour: cobra 1.10.2 (command.go, args.go).
 */
import { latin1, utf8 } from "../../base/bytes.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { editDistance } from "../../base/text/closest-names.ts";
import { Flag, FlagSet, type FlagSpec } from "./flag-set.ts";

/** The argument of a command's `run`: the command, its parsed flags and its positional arguments. */
export interface Invocation {
  readonly command: Command;
  readonly flags: FlagSet;
  readonly args: readonly string[];
}

export interface CommandGroup {
  readonly id: string;
  readonly title: string;
}

export interface ArgumentCount {
  readonly min?: number;
  /** Infinity for a command that uses or checks every argument itself. */
  readonly max: number;
  /** Replaces the general message for a wrong count, usually with etcd's text. */
  readonly error?: string;
}

export interface CommandSpec {
  /** The usage line. Its first word is the command's name, and the rest documents the arguments. */
  readonly use: string;
  readonly short: string;
  readonly long?: string;
  readonly example?: string;
  readonly group?: string;
  readonly flags?: readonly FlagSpec[];
  /** Flags of this command that all its subcommands inherit. */
  readonly persistentFlags?: readonly FlagSpec[];
  readonly commands?: readonly CommandSpec[];
  readonly groups?: readonly CommandGroup[];
  /** How many positional arguments the command takes. Default: none, unless it has {@link checkArgs}. */
  readonly args?: ArgumentCount;
  /** Validates the positional arguments as cobra does. Returns an error to print with the usage text, or undefined. */
  readonly checkArgs?: (command: Command, args: readonly string[]) => string | undefined;
  /**
   * Returns the `--write-out` values that this command and its subcommands support with the given flags. Default: the
   * flag's `choices`.
   */
  readonly formats?: (flags: FlagSet) => readonly string[] | undefined;
  readonly validArgs?: readonly string[];
  readonly disableFlagsInUseLine?: boolean;
  readonly hidden?: boolean;
  /** True for a command that etcd does not have. Set by `withExtensions()`. */
  readonly isExtension?: boolean;
  /** Runs the command. A command without `run` shows its help. Throw {@link CommandExit} to set the exit code. */
  readonly run?: (invocation: Invocation) => void | Promise<void>;
}

/** The spec of the root command, with the settings that apply to the whole program. */
export interface ProgramSpec extends CommandSpec {
  readonly prefixMatching?: boolean;
  readonly helpGroup?: string;
  /** If true, the root command declares `-h, --help` itself and hides the flag from its usage text. */
  readonly hideRootHelpFlag?: boolean;
  /** If true, a command-line error is printed again after the usage text, as etcdutl does. */
  readonly repeatsUsageError?: boolean;
  /**
   * Like {@link repeatsUsageError}, but without the `Error:` prefix and the newline, as the subcommands of `etcd` do.
   */
  readonly echoesUsageError?: boolean;
  /** Written to stdout after every help text. */
  readonly helpFooter?: string;
  /** Commands of other programs to suggest, such as "etcdctl snapshot save". */
  readonly relatedCommands?: readonly string[];
  /** Hints for unknown flags, by name. A key such as "etcdctl backup --data-dir" applies to one command, and wins. */
  readonly flagHints?: ReadonlyMap<string, string>;
  /** Returns a hint for a command that failed with `reason` and supplied no hint of its own. */
  readonly explain?: (reason: string | undefined) => Promise<string | undefined>;
}

export interface FoundCommand {
  readonly command: Command;
  /** The arguments that remain after the command names are removed. */
  readonly args: readonly string[];
  readonly refusal: string | undefined;
}

export class Command {
  readonly spec: CommandSpec;
  readonly program: ProgramSpec;
  readonly parent: Command | undefined;
  readonly name: string;
  /** The subcommands, sorted by name. */
  readonly commands: readonly Command[];
  readonly #own: readonly Flag[];
  readonly #persistent: readonly Flag[];
  #help: Flag | undefined;
  #flags: FlagSet | undefined;

  constructor(spec: CommandSpec, program: ProgramSpec, parent: Command | undefined) {
    this.spec = spec;
    this.program = program;
    this.parent = parent;
    this.name = spec.use.split(" ", 1)[0]!;
    this.#own = (spec.flags ?? []).map((flag) => new Flag(flag));
    this.#persistent = (spec.persistentFlags ?? []).map((flag) => new Flag(flag));
    this.commands = (spec.commands ?? [])
      .map((child) => new Command(child, program, this))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  get root(): Command {
    return this.parent === undefined ? this : this.parent.root;
  }

  /** The full name of the command, such as `etcdctl lease grant`. */
  get path(): string {
    return this.parent === undefined ? this.name : `${this.parent.path} ${this.name}`;
  }

  get runnable(): boolean {
    return this.spec.run !== undefined;
  }

  get isHelp(): boolean {
    return this.parent !== undefined && this.parent.parent === undefined && this.name === "help";
  }

  /**
   * True if the command declares `--help` itself. Otherwise cobra adds the flag only after it has found the command.
   */
  get declaresHelpFlag(): boolean {
    return this.parent === undefined && this.program.hideRootHelpFlag === true;
  }

  /** True if the command is listed in help and may be suggested for a misspelled name. */
  get available(): boolean {
    if (this.spec.hidden === true || this.isHelp) return false;
    return this.runnable || this.commands.some((child) => child.available);
  }

  /** All flags that the command accepts: its own, its persistent ones, inherited ones and `--help`. */
  flags(): FlagSet {
    if (this.#flags === undefined) {
      const set = new FlagSet([...this.#own, ...this.#persistent]);
      for (let at = this.parent; at !== undefined; at = at.parent) for (const flag of at.#persistent) set.add(flag);
      this.#help = new Flag({
        name: "help",
        shorthand: "h",
        kind: "bool",
        default: "false",
        usage: `help for ${this.name}`,
        hidden: this.declaresHelpFlag,
      });
      set.add(this.#help);
      this.#flags = set;
    }
    return this.#flags;
  }

  /** The flags that are not inherited: the command's own, its persistent ones and `--help`. */
  localFlags(): FlagSet {
    this.flags();
    return new FlagSet([...this.#own, ...this.#persistent, this.#help!]);
  }

  /** The flags that this command declares for its subcommands to inherit. */
  persistentFlags(): FlagSet {
    return new FlagSet(this.#persistent);
  }

  /** The persistent flags of the command's parents. */
  inheritedFlags(): FlagSet {
    const set = new FlagSet();
    for (let at = this.parent; at !== undefined; at = at.parent) for (const flag of at.#persistent) set.add(flag);
    return set;
  }

  /** The line under `Usage:`. */
  useLine(): string {
    const line = this.parent === undefined ? this.spec.use : `${this.parent.path} ${this.spec.use}`;
    if (this.spec.disableFlagsInUseLine === true || line.includes("[flags]")) return line;
    return this.flags()
      .sorted()
      .some((flag) => flag.spec.hidden !== true)
      ? `${line} [flags]`
      : line;
  }

  /** Finds the subcommand that `args` names, descending one level per word. */
  find(args: readonly string[]): FoundCommand {
    const { word, rest } = this.firstWord(args);
    const child = word === undefined ? undefined : this.#child(word);
    if (child !== undefined) return child.find(rest);
    let refusal: string | undefined;
    if (
      this.spec.checkArgs === undefined &&
      this.parent === undefined &&
      this.commands.length > 0 &&
      word !== undefined
    )
      refusal = `unknown command ${goQuote(word)} for "${this.path}"${this.suggestions(word)}`;
    return { command: this, args, refusal };
  }

  /** Returns cobra's "Did you mean this?" text with the subcommands similar to `typed`, or "" if there are none. */
  suggestions(typed: string): string {
    // Edit distances are counted in UTF-8 bytes, as in cobra.
    const lower = latin1(utf8(typed.toLowerCase()));
    const inOrder = (this.spec.commands ?? []).flatMap(({ use }) =>
      this.commands.filter((child) => child.spec.use === use),
    );
    const near = inOrder
      .filter((child) => child.available && child.spec.isExtension !== true)
      .filter((child) => editDistance(lower, child.name) <= 2 || child.name.startsWith(lower));
    if (near.length === 0) return "";
    return `\n\nDid you mean this?\n${near.map((child) => `\t${child.name}\n`).join("")}`;
  }

  /** The sorted names of the required flags that were not given. */
  missingFlags(): string[] {
    return this.flags()
      .sorted()
      .filter((flag) => flag.spec.required === true && !flag.changed)
      .map((flag) => flag.spec.name);
  }

  #child(word: string): Command | undefined {
    const exact = this.commands.find((child) => child.name === word);
    if (exact !== undefined || this.program.prefixMatching !== true) return exact;
    const matches = this.commands.filter((child) => child.name.startsWith(word));
    const etcdCommands = matches.filter((child) => child.spec.isExtension !== true);
    const preferred = etcdCommands.length > 0 ? etcdCommands : matches;
    return preferred.length === 1 ? preferred[0] : undefined;
  }

  /** Splits `args` into the first argument that is neither a flag nor a flag's value, and the remaining arguments. */
  firstWord(args: readonly string[]): { word: string | undefined; rest: readonly string[] } {
    for (let i = 0; i < args.length && args[i] !== "--"; i++) {
      const arg = args[i]!;
      if (this.#takesNext(arg)) i++;
      else if (arg !== "" && !arg.startsWith("-"))
        return { word: arg, rest: [...args.slice(0, i), ...args.slice(i + 1)] };
    }
    return { word: undefined, rest: args };
  }

  /** True if `arg` is a flag that takes the next argument as its value. An unknown flag is assumed to take one. */
  #takesNext(arg: string): boolean {
    if (arg.includes("=")) return false;
    if (arg === "--help" || arg === "-h") return !this.declaresHelpFlag;
    if (arg.startsWith("--")) return this.flags().lookup(arg.slice(2))?.spec.kind !== "bool";
    return arg.startsWith("-") && arg.length === 2 && this.flags().lookupShorthand(arg[1]!)?.spec.kind !== "bool";
  }
}

/** Returns a {@link CommandSpec.checkArgs} function that requires exactly `count` arguments. */
export function exactArgs(count: number): (command: Command, args: readonly string[]) => string | undefined {
  return (_command, args) => (args.length === count ? undefined : `accepts ${count} arg(s), received ${args.length}`);
}
