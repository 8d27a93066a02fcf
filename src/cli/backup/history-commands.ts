/**
 * When a command cannot tell which backup history to use, adds a ready-to-paste command for each candidate to its
 * error.
 */

import { changing, type PrintedCommand } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { bareEndpoint } from "../../base/text/url-list.ts";
import { absoluteArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import { HistoryChoiceError } from "../../recovery/backup/restore/history-choice.ts";
import { absolutePath, absoluteValue } from "../absolute-paths.ts";
import type { Invocation } from "../cobra/command.ts";
import type { Flag } from "../cobra/flag-set.ts";
import { SECRET_FLAGS } from "../etcdctl/connection/pasted-etcdctl.ts";
import { environmentName } from "../flags/flag-definition.ts";

export interface ChoiceContext {
  readonly url: string;
  /** Flag values that replace the user's in the printed commands, such as the absolute time that `10m ago` meant. */
  readonly fixed?: Readonly<Record<string, string>>;
  /** Builds the printed command for one backup history, where adding --history is not enough. */
  readonly commandFor?: (history: string, candidates: readonly string[]) => PrintedCommand;
}

/**
 * Runs `work`. If it fails because --history is needed, the error gets the user's command once for each candidate
 * backup history.
 */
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

/**
 * Rebuilds the words of the user's command, with `fixed` flag values and absolute paths. Passwords and tokens are left
 * out. etcdctl will prompt for a password.
 */
export function repeatedCommand(
  { command, flags, args: givenArgs }: Invocation,
  fixed: Readonly<Record<string, string>>,
): string[] {
  // Omit flags that are set in the environment: etcdctl rejects a flag whose variable is set too.
  const isInEnvironment = (name: string): boolean =>
    command.root.name === "etcdctl" && Boolean(process.env[environmentName("ETCDCTL", name)]);
  const given = flags
    .sorted()
    .filter(
      ({ changed, spec: { name } }) =>
        changed && !SECRET_FLAGS.includes(name) && !(name in fixed) && !isInEnvironment(name),
    );
  const words = [...given.map(flagWord), ...Object.entries(fixed).map(([name, value]) => `--${name}=${value}`)];
  const path = command.path.split(" ");
  // The arguments of etcdutl are paths or archive URLs and are made absolute. Those of etcdctl are keys and stay
  // unchanged.
  const absolute = path[1] === "backup" ? absoluteArchiveUrl : absolutePath;
  const args = command.root.name === "etcdutl" ? givenArgs.map(absolute) : givenArgs;
  return args.some((arg) => arg.startsWith("-")) ? [...path, ...words, "--", ...args] : [...path, ...args, ...words];
}

/** Formats a flag as one argument that parses back to the same value. The password in --user is left out. */
export function flagWord(flag: Flag): string {
  const { spec, value } = flag;
  if (value === true) return `--${spec.name}`;
  // Quote an empty element: a list of one empty string must not parse back as an empty list.
  if (Array.isArray(value)) {
    const items = value.map((text) =>
      spec.name === "endpoints" ? bareEndpoint(text) : absoluteValue(spec.name, text),
    );
    return `--${spec.name}=${items.map((text) => csvField(text) || '""').join(",")}`;
  }
  return `--${spec.name}=${spec.name === "user" ? flag.valueText().split(":", 1)[0] : absoluteValue(spec.name, flag.valueText())}`;
}

export function csvField(text: string): string {
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
