/**
 * Runs a program built from a {@link ProgramSpec}: finds the command, parses its flags, then prints help, prints an
 * error or runs the command, and returns the exit code.
 * Source of behaviour: cobra 1.10.2 (Command.ExecuteC), etcd pkg/cobrautl (exit codes).
 */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { Command, type CommandSpec, type Invocation, type ProgramSpec } from "./command.ts";
import type { ProgramOutput } from "./program-output.ts";
import { commandHint, flagHint } from "./suggestion.ts";
import { helpText, usageText } from "./usage-text.ts";

export { ExitCode };

/**
 * Thrown to stop a command with an exit code. `Error: <reason>` is printed on stderr unless the reason is undefined.
 */
export class CommandExit extends Error {
  override readonly name = "CommandExit";
  readonly code: number;
  readonly reason: string | undefined;
  /** The cause and the next step, printed after the error message as `Hint: <hint>`. */
  readonly hint: string | undefined;

  constructor(code: number, reason: string | undefined, hint?: string) {
    super(reason ?? `exit ${code}`);
    this.code = code;
    this.reason = reason;
    this.hint = hint;
  }
}

/** Runs the command that `args` names and resolves to the exit code. Prints help, usage and errors itself. */
export async function runProgram(spec: ProgramSpec, args: readonly string[], output: ProgramOutput): Promise<number> {
  const program: ProgramSpec = { ...spec, commands: [...(spec.commands ?? []), helpCommand(spec, output)] };
  const root = new Command(program, program, undefined);
  // `__complete` need not be the first argument: the shell may call a wrapper that inserts flags before it.
  const { word, rest } = root.firstWord(args);
  if (word === "__complete" || word === "__completeNoDesc") {
    const { complete } = await import("./completion.ts");
    complete(root, rest, word === "__complete", output);
    return ExitCode.Success;
  }
  const found = root.find(args);
  const { command } = found;
  const flags = command.flags();
  const parsed = flags.parse(found.args);
  const stray = command.firstWord(found.args).word ?? (parsed.ok && !flags.bool("help") ? parsed.args[0] : undefined);
  // DIVERGES: for an unknown subcommand below the root, cobra prints help and exits with 0. Here it is an error.
  if (!command.runnable && stray !== undefined && stray !== "help") {
    const reason = found.refusal ?? `unknown command ${goQuote(stray)} for "${command.path}"`;
    output.stderr(`Error: ${reason}\nRun '${command.path} --help' for usage.\n`);
    if (spec.repeatsUsageError === true && found.refusal !== undefined) output.stderr(`Error: ${reason}\n`);
    reportExit(new CommandExit(ExitCode.Error, undefined, commandHint(command, stray)), output);
    if (spec.echoesUsageError === true) output.stderr(`${reason}\n`);
    return ExitCode.Error;
  }
  const refuse = (reason: string, hint?: string): number => {
    output.stderr(`Error: ${reason}\n${usageText(command)}\n`);
    if (spec.repeatsUsageError === true) output.stderr(`Error: ${reason}\n`);
    if (hint !== undefined) output.stderr(`Hint: ${hint}\n`);
    if (spec.echoesUsageError === true) output.stderr(reason);
    return ExitCode.Error;
  };
  if (!parsed.ok) return refuse(parsed.reason, flagHint(command, found.args));
  if (flags.bool("help") || command.spec.run === undefined) {
    writeHelp(command, output);
    // DIVERGES: cobra exits with 0, so `endpoint --cluster` passes for a health check (ADR 0071).
    if (!command.runnable && !flags.bool("help") && stray === undefined && hasOwnFlag(command, flags))
      return reportExit(new CommandExit(ExitCode.Error, `${command.path} needs a subcommand`), output);
    if (!command.runnable || parsed.args.length === 0 || found.args.includes("--help")) return ExitCode.Success;
    // DIVERGES: cobra exits with 0, so `lock db psql -h host` succeeds without running psql (ADR 0071).
    const hint = "if -h is an argument, put -- before the arguments.";
    return reportExit(new CommandExit(ExitCode.Error, "-h shows this help, and the command was not run", hint), output);
  }
  const wrongArgs = command.spec.checkArgs?.(command, parsed.args);
  if (wrongArgs !== undefined) return refuse(wrongArgs);
  const missing = command.missingFlags();
  if (missing.length > 0) return refuse(`required flag(s) ${missing.map((name) => `"${name}"`).join(", ")} not set`);
  return runInvocation({ command, flags, args: parsed.args }, output);
}

/** True if a flag other than the global ones is given. Wrappers add those to every command line. */
function hasOwnFlag(command: Command, flags: Invocation["flags"]): boolean {
  const global = command.root.persistentFlags();
  return flags.sorted().some(({ changed, spec }) => changed && global.lookup(spec.name) === undefined);
}

/**
 * Parses `args` into an invocation. Returns undefined if {@link runProgram} would print help or an error instead of
 * running a command.
 */
export function validInvocation(spec: ProgramSpec, args: readonly string[]): Invocation | undefined {
  const { command, args: rest } = new Command(spec, spec, undefined).find(args);
  const flags = command.flags();
  const parsed = flags.parse(rest);
  if (!command.runnable || !parsed.ok || flags.bool("help")) return undefined;
  if (command.spec.checkArgs?.(command, parsed.args) !== undefined || command.missingFlags().length > 0)
    return undefined;
  return { command, flags, args: parsed.args };
}

/** Runs a command and resolves to its exit code. */
export async function runInvocation(invocation: Invocation, output: ProgramOutput): Promise<number> {
  try {
    checkArgumentCount(invocation);
    await invocation.command.spec.run?.(invocation);
    return ExitCode.Success;
  } catch (error) {
    if (!(error instanceof CommandExit)) throw error;
    const hint = error.hint ?? (await invocation.command.program.explain?.(error.reason));
    reportExit(new CommandExit(error.code, error.reason, hint), output);
    if (invocation.command.program.echoesUsageError === true && hint !== undefined) output.stderr(`${error.message}\n`);
    return error.code;
  }
}

/**
 * Throws unless the command takes that many arguments. The message does not quote them, since one may be a password.
 * DIVERGES: many of etcd's commands ignore surplus arguments, so `put k a b` stores `a` (ADR 0071).
 */
export function checkArgumentCount({ command, args }: Invocation): void {
  const { min = 0, max, error } = command.spec.args ?? { max: command.spec.checkArgs === undefined ? 0 : Infinity };
  if (args.length >= min && args.length <= max) return;
  if (error !== undefined) throw new CommandExit(ExitCode.BadArgs, error);
  const limit = args.length < min ? `at least ${min}` : max === 0 ? "none" : `at most ${max}`;
  throw new CommandExit(
    ExitCode.BadArgs,
    `wrong number of arguments: ${command.path.trim()} takes ${limit}, but got ${args.length}`,
    args.length < min
      ? undefined
      : "nothing was done. Quote an argument that has spaces, and give a boolean flag its value after =.",
  );
}

/** Prints the reason and the hint, and returns the exit code. */
export function reportExit({ code, reason, hint }: CommandExit, output: ProgramOutput): number {
  if (reason !== undefined) output.stderr(`Error: ${reason}\n`);
  if (hint !== undefined) output.stderr(`Hint: ${hint}\n`);
  return code;
}

function writeHelp(command: Command, output: ProgramOutput): void {
  output.stdout(helpText(command) + (command.program.helpFooter ?? ""));
}

function helpCommand(program: ProgramSpec, output: ProgramOutput): CommandSpec {
  const name = program.use.split(" ", 1)[0]!;
  return {
    use: "help [command]",
    args: { max: Infinity },
    short: "Help about any command",
    long: `Help provides help for any command in the application.\nSimply type ${name} help [path to command] for full details.`,
    ...(program.helpGroup === undefined ? {} : { group: program.helpGroup }),
    run({ command, args }) {
      const found = command.root.find(args);
      if (found.refusal === undefined) {
        writeHelp(found.command, output);
        return;
      }
      output.stderr(`Unknown help topic [${args.map(backQuoted).join(" ")}]\n${usageText(command.root)}`);
      throw new CommandExit(ExitCode.Error, undefined);
    },
  };
}

/** Quotes a string like Go's `%#q`: with backquotes if possible, otherwise with double quotes. */
function backQuoted(text: string): string {
  return /^(?:[\t -_a-~]|[^\p{ASCII}\p{Cs}\ufeff])*$/u.test(text) ? `\`${text}\`` : goQuote(text);
}
