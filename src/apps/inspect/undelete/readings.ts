/** Describes the readings of an ambiguous history for the user, who chooses one by its selection and revision. */

import { terminalText } from "../../../base/text/terminal-text.ts";
import { momentText } from "../../../recovery/backup/moment.ts";
import type { Selection } from "../selection/selection.ts";
import type { Choice } from "./choice.ts";
import { missingOf } from "./members.ts";

export interface Reading {
  readonly selection: Selection;
  readonly revision: number;
  readonly timeMs: number | undefined;
  /** The number of keys that it restores. */
  readonly count: number;
  /** A few of those keys, first the ones that narrower readings lack. */
  readonly examples: readonly string[];
}

const EXAMPLES_MAX = 3;

/** Describes choices that are ordered from the narrowest to the widest. */
export function readingsOf(choices: readonly Choice[], times: ReadonlyMap<number, number> | undefined): Reading[] {
  const shown = new Set<string>();
  return choices.map(({ target, revision, members }) => {
    const keys = missingOf(members).map(({ key }) => key);
    const examples = [...keys.filter((key) => !shown.has(key)), ...keys.filter((key) => shown.has(key))];
    for (const key of keys) shown.add(key);
    return {
      selection: target.selection,
      revision,
      timeMs: times?.get(revision),
      count: keys.length,
      examples: examples.slice(0, EXAMPLES_MAX),
    };
  });
}

/** For example `2 key(s) from revision 7: /app/a, /app/b`. */
export function readingText({ revision, timeMs, count, examples }: Reading): string {
  const moment = timeMs === undefined ? "" : ` (${momentText(timeMs)})`;
  const rest = count > examples.length ? ` and ${count - examples.length} more` : "";
  return terminalText(`${count} key(s) from revision ${revision}${moment}: ${examples.join(", ")}${rest}`);
}
