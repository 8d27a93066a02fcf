/** Resolves the selection of `revert`, `history` and `diff`, and reports one that is empty or cannot be decided. */

import { listedNames } from "../../../../apps/inspect/selection/listed-names.ts";
import { resolveSelection, type State, scanScope } from "../../../../apps/inspect/selection/resolve.ts";
import { readablePart, type Scope, type Undecided } from "../../../../apps/inspect/selection/scope.ts";
import { type Selection, selectionText } from "../../../../apps/inspect/selection/selection.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { rootsFlag } from "./inspect-arguments.ts";
import type { Inspection } from "./inspection.ts";

export function scopeOf(flags: FlagSet, selection: Selection, states: readonly State[]): Promise<Scope> {
  return resolveSelection(selection, states, { roots: rootsFlag(flags) });
}

/** Names each of several listed namespaces or names that has no object in any state. It may be mistyped. */
export async function warnOfUnmatched(
  inspection: Inspection,
  selection: Selection,
  scope: Scope,
  states: readonly State[],
): Promise<void> {
  let unmatched = listedNames(selection, scope.roots);
  for (const { source, revision } of states) {
    if (unmatched.length === 0) return;
    const readable = readablePart(scope, await source.view(scope.bounds));
    if (readable.isPartial) return;
    for await (const { key } of scanScope(source, readable, { revision, keysOnly: true }))
      unmatched = unmatched.filter(({ includes }) => !includes(rawText(key)));
  }
  for (const each of unmatched) inspection.warn(`no object matches ${selectionText(each.selection)}`);
}

/** `where` completes the sentence, and starts with a space. */
export function nothingSelected(selection: Selection, where: string, hint?: string): CommandExit {
  return new CommandExit(ExitCode.Error, `no object matches ${selectionText(selection)}${where}`, hint);
}

/** Names the objects that may be missing from the output, and fails if there are any. */
export function requireDecided(
  inspection: Inspection,
  undecided: readonly (Undecided & { readonly key: Uint8Array })[],
): void {
  for (const { key, reason } of undecided) inspection.warn(`${rawText(key)} is left out: ${reason}`);
  if (undecided.length === 0) return;
  throw new CommandExit(
    ExitCode.Error,
    `the labels of ${undecided.length} object(s) cannot be read, so the output may be incomplete`,
    "select them by --kind or --name without labels, or leave them out with --exclude-kind.",
  );
}
