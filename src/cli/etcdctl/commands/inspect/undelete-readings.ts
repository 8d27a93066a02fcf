/** Gives each reading of an ambiguous undelete the command that chooses it. */

import type { LeftOut } from "../../../../apps/inspect/undelete/left-out.ts";
import type { Reading } from "../../../../apps/inspect/undelete/readings.ts";
import { changing } from "../../../../base/text/printed-command.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { shellCommand } from "../../../../base/text/shell-quote.ts";
import { repeatedCommand } from "../../../backup/history-commands.ts";
import type { Invocation } from "../../../cobra/command.ts";

/** The flags that a reading may widen. Labels and exclusions stay as the user gave them. */
const WIDENED = /^--(prefix|all-namespaces|namespace|kind|name)(=|$)/;
const NARROWING = /^--(exclude-[a-z-]+|selector)=/;

/** Repeats the user's command, including `--yes`, with the reading's selection and revision. */
export function readingCommand(invocation: Invocation, reading: Reading, format: string): string {
  return commandFor(invocation, reading, { format, keeps: () => true });
}

/** Returns the command that shows the plan for keys that were left out, without the user's labels and exclusions. */
export function leftOutCommand(invocation: Invocation, leftOut: LeftOut, format: string): string {
  return commandFor(invocation, leftOut, { format, keeps: (word) => !NARROWING.test(word) && word !== "--yes" });
}

function commandFor(
  invocation: Invocation,
  { selection, revision }: Pick<Reading, "selection" | "revision">,
  { format, keeps }: { readonly format: string; readonly keeps: (word: string) => boolean },
): string {
  // `outputFormat()` has changed the flag's value.
  const fixed = invocation.flags.changed("write-out") ? { "write-out": format } : {};
  const [program, command, ...flags] = repeatedCommand(
    { ...invocation, args: [] },
    { ...fixed, rev: String(revision) },
  );
  const kept = flags.filter((word) => !WIDENED.test(word) && !word.startsWith("--at=") && keeps(word));
  let words: readonly string[];
  if ("objects" in selection) {
    const { namespaces, kinds, names } = selection.objects;
    const lists = Object.entries({ namespace: namespaces, kind: kinds, name: names });
    const given = lists.flatMap(([name, values]) => (values === undefined ? [] : `--${name}=${values.join()}`));
    words = [...(given.length > 0 ? given : ["--all-namespaces"]), ...kept];
  } else {
    const key = rawText("key" in selection ? selection.key : selection.prefix);
    const options = "prefix" in selection ? ["--prefix", ...kept] : kept;
    words = key.startsWith("-") ? [...options, "--", key] : [key, ...options];
  }
  return shellCommand(changing`${[program!, command!, ...words]}`);
}
