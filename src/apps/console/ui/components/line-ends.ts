/**
 * Preserves each line's end in the editor. The document has only LF, so that no cursor or command can get between a CR
 * and its LF. The real ends are kept beside it, and follow edits and undo.
 */
import { invertedEffects } from "@codemirror/commands";
import {
  type EditorState,
  type Extension,
  StateEffect,
  StateField,
  type Transaction,
  type TransactionSpec,
} from "@codemirror/state";

/** The end of each line. The last line has none: its entry is the end that it would get. */
type Ends = readonly string[];

const SET_ENDS = StateEffect.define<Ends>();
const ENDS = StateField.define<Ends>({
  create: () => ["\n"],
  update: (ends, transaction) =>
    // When several edits are undone together, the last effect has the oldest state.
    transaction.effects.findLast((effect) => effect.is(SET_ENDS))?.value ?? edited(ends, transaction),
});

export function lineEndsOf(text: string): Ends {
  return text.match(/\r?\n/g) ?? [];
}

export function withoutCr(text: string): string {
  return text.replaceAll("\r\n", "\n");
}

/** The extension for an editor whose document is `withoutCr(text)`. */
export function keepLineEnds(text: string): Extension {
  return [
    ENDS.init(() => endsOf(text)),
    invertedEffects.of(({ docChanged, startState }) => (docChanged ? [SET_ENDS.of(startState.field(ENDS))] : [])),
  ];
}

export function exactText(state: EditorState): string {
  const ends = state.field(ENDS);
  let line = 0;
  return state.sliceDoc().replaceAll("\n", () => ends[line++]!);
}

/** Replaces the whole text and its line ends, as an edit that can be undone. */
export function replaceText({ doc }: EditorState, text: string): TransactionSpec {
  return { changes: { from: 0, to: doc.length, insert: withoutCr(text) }, effects: SET_ENDS.of(endsOf(text)) };
}

function endsOf(text: string): Ends {
  const ends = lineEndsOf(text);
  return [...ends, ends.at(-1) ?? "\n"];
}

/** New lines end like the line in which they start. */
function edited(ends: Ends, { changes, startState: { doc }, newDoc }: Transaction): Ends {
  let result = ends;
  changes.iterChanges((from, to, newFrom, _, { lines }) => {
    const [first, last] = [doc.lineAt(from), doc.lineAt(to)];
    if (lines === 1 && first.number === last.number) return;
    const start = newDoc.lineAt(newFrom).number - 1;
    const end = start + last.number - first.number;
    // Removing whole lines from the end of a line onwards leaves that line as it was.
    const isFirstKept = from === first.to && to === last.to && (first.length > 0 || last.length === 0);
    const added = Array.from({ length: lines - 1 }, () => result[start]!);
    result = result.slice(0, start).concat(added, result[isFirstKept ? start : end]!, result.slice(end + 1));
  });
  return result;
}
