/** Turns a refusal to guess among histories into commands that can be pasted. */

import { HistoryChoiceError } from "../../backup/restore/history-choice.ts";
import { absoluteArchiveUrl } from "../../backup/store/archive-url.ts";
import { changing, type PrintedCommand } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { absolutePath, absoluteValue } from "../absolute-paths.ts";
import type { Invocation } from "../cobra/command.ts";
import type { Flag } from "../cobra/flag-set.ts";
import { environmentName } from "../flags/flag-definition.ts";

export interface ChoiceContext {
  readonly url: string;
  /** Flag values in place of the given ones, such as the moment that `10m ago` meant. */
  readonly fixed?: Readonly<Record<string, string>>;
  /** For a command that needs more than --history. */
  readonly commandFor?: (history: string, candidates: readonly string[]) => PrintedCommand;
}

/** Runs `work`. If it needs --history, its error repeats the command line for each candidate. */
export async function withHistoryCommands<T>(
  invocation: Invocation,
  { url, fixed = {}, commandFor }: ChoiceContext,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof HistoryChoiceError)) throw error;
    const choose = shellCommand(changing`etcdutl backup choose ${absoluteArchiveUrl(url)} --history=ID`);
    const candidates = error.candidates.map(({ id }) => id);
    throw error
      .withCommands(
        (history) =>
          commandFor?.(history, candidates) ?? changing`${repeatedCommand(invocation, { ...fixed, history })}`,
      )
      .withHint(`the archive remembers your choice when a restored member ships to it, or at once with: ${choose}`);
  }
}

/** With absolute paths, and without passwords, for which etcdctl then asks. */
export function repeatedCommand(
  { command, flags, args: givenArgs }: Invocation,
  fixed: Readonly<Record<string, string>>,
): string[] {
  // etcdctl refuses a flag whose variable is set too.
  const isInEnvironment = (name: string): boolean =>
    command.root.name === "etcdctl" && Boolean(process.env[environmentName("ETCDCTL", name)]);
  const given = flags
    .sorted()
    .filter(
      ({ changed, spec: { name } }) => changed && name !== "password" && !(name in fixed) && !isInEnvironment(name),
    );
  const words = [...given.map(flagWord), ...Object.entries(fixed).map(([name, value]) => `--${name}=${value}`)];
  const path = command.path.split(" ");
  // The arguments of etcdutl are paths or archives, and those of etcdctl are keys.
  const absolute = path[1] === "backup" ? absoluteArchiveUrl : absolutePath;
  const args = command.root.name === "etcdutl" ? givenArgs.map(absolute) : givenArgs;
  return args.some((arg) => arg.startsWith("-")) ? [...path, ...words, "--", ...args] : [...path, ...args, ...words];
}

/** The parser reads the word back as the same value, except that a password is left out. */
export function flagWord(flag: Flag): string {
  const { spec, value } = flag;
  if (value === true) return `--${spec.name}`;
  // A list of one empty text must not read as an empty list.
  if (Array.isArray(value))
    return `--${spec.name}=${value.map((text) => csvField(absoluteValue(spec.name, text)) || '""').join(",")}`;
  return `--${spec.name}=${spec.name === "user" ? flag.valueText().split(":", 1)[0] : absoluteValue(spec.name, flag.valueText())}`;
}

export function csvField(text: string): string {
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
