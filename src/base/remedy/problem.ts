/**
 * A problem and the steps that solve it. The code that finds a problem attaches its remedy. The server's log, a
 * command's error and `etcdctl doctor` only render it. The steps that several places need are in `procedures.ts`.
 */
import { shellCommand } from "../text/shell-quote.ts";
import { wrappedCommand, wrappedText } from "../text/wrapped-text.ts";

export interface Step {
  /** Whole sentences. They name what must be done before the command, and then end with a colon. */
  readonly text: string;
  /**
   * The command's unquoted words, to be passed to `shellCommand()`. Words in capitals, such as DATA_DIR, are
   * placeholders.
   */
  readonly command?: readonly string[];
  /** Commands that complete `command`. They are printed after it, joined by `&&`, so that one paste runs them all. */
  readonly andThen?: readonly (readonly string[])[];
}

export interface Problem {
  readonly summary: string;
  /** The first step is the one that fits the known facts. Each alternative after it begins with its condition. */
  readonly remedy: readonly Step[];
}

export interface ProblemOptions extends ErrorOptions {
  readonly problem?: Problem | undefined;
}

/** An error that can carry a remedy. The message stays separate, because it is often etcd's text. */
export class ProblemError extends Error {
  readonly #problem: Problem | undefined;

  constructor(message: string, options?: ProblemOptions) {
    super(message, options);
    this.#problem = options?.problem;
  }

  get problem(): Problem | undefined {
    return this.#problem;
  }
}

/** Returns the first problem in an error's chain of causes. */
export function problemOf(error: unknown): Problem | undefined {
  if (!(error instanceof Error)) return undefined;
  return (error instanceof ProblemError ? error.problem : undefined) ?? problemOf(error.cause);
}

/** Returns a problem whose remedy is one step. */
export function problem(summary: string, text: string, command?: readonly string[]): Problem {
  return { summary, remedy: [command === undefined ? { text } : { text, command }] };
}

/** Puts a sentence ("This is the only voter.") or the start of one ("If its data is lost,") before the first step. */
export function withLead(lead: string, [first, ...rest]: readonly Step[]): Step[] {
  const text = lead.endsWith(".") ? first!.text : withLowerInitial(first!.text);
  return [{ ...first!, text: `${lead} ${text}` }, ...rest];
}

/** Renders steps on one line, with commands in backquotes. Like a log message, it has no capital and no full stop. */
export function remedyText(remedy: readonly Step[]): string {
  const sentences = remedy.map((step) =>
    step.command === undefined ? step.text : `${step.text} \`${commandText(step)}\`.`,
  );
  return withLowerInitial(sentences.join(" ")).replace(/\.$/, "");
}

/**
 * Renders steps as the fields of a log line. `command` is set only if the first step has one: a later command is an
 * alternative, which must not be run without its condition.
 */
export function remedyFields(remedy: readonly Step[]): Record<"command" | "next-step", string | undefined> {
  const [first] = remedy;
  return { command: first?.command && commandText(first), "next-step": first && remedyText(remedy) };
}

/** Renders steps for a terminal, with each command on a line of its own. */
export function remedyLines(remedy: readonly Step[], indent: string): string[] {
  return remedy.flatMap((step) => {
    const commands = commandsOf(step).map((words) => wrappedCommand(words, `${indent}  `));
    return [wrappedText(step.text, indent), ...(commands.length === 0 ? [] : [commands.join(" &&\n")])];
  });
}

function commandsOf({ command, andThen = [] }: Step): (readonly string[])[] {
  return command === undefined ? [] : [command, ...andThen];
}

function commandText(step: Step): string {
  return commandsOf(step).map(shellCommand).join(" && ");
}

/** Leaves an abbreviation such as TLS as it is. */
function withLowerInitial(text: string): string {
  return text.replace(/^[A-Z](?![A-Z])/, (initial) => initial.toLowerCase());
}
