/** The editor's line ends, without a browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { history, undo } from "@codemirror/commands";
import { type ChangeSpec, EditorState } from "@codemirror/state";
import { exactText, keepLineEnds, replaceText, withoutCr } from "../../../src/apps/console/ui/components/line-ends.ts";

const TEXT = "a\r\nb\nc\r\nd\re";
const extensions = [EditorState.lineSeparator.of("\n"), history(), keepLineEnds(TEXT)];
const opened = EditorState.create({ doc: withoutCr(TEXT), extensions });

function undone(state: EditorState): string {
  let result = state;
  undo({ state, dispatch: (transaction) => (result = transaction.state) });
  return exactText(result);
}

test("an edit keeps the ends of other lines, a new line ends like its own, and undo restores all", () => {
  const cases: [ChangeSpec, string][] = [
    [{ from: 1, insert: "1" }, "a1\r\nb\nc\r\nd\re"],
    [[1, 3, 9].map((from) => ({ from, insert: "\n" })), "a\r\n\r\nb\n\nc\r\nd\re\r\n"],
    [{ from: 1, to: 2 }, "ab\nc\r\nd\re"],
    [{ from: 1, to: 3 }, "a\r\nc\r\nd\re"],
    [{ from: 2, to: 4 }, "a\r\nc\r\nd\re"],
    [{ from: 0, to: 9, insert: "x\ny" }, "x\r\ny"],
  ];
  for (const [changes, expected] of cases) {
    const { state } = opened.update({ changes });
    assert.deepEqual([exactText(state), undone(state)], [expected, TEXT]);
  }
});

test("edits that are undone together, and a replacement of the text, give the original ends back", () => {
  const join = ({ state }: { state: EditorState }) => state.update({ changes: { from: 1, to: 3 } });
  const { state } = join(join({ state: opened }));
  let result = state;
  while (undo({ state: result, dispatch: (transaction) => (result = transaction.state) }));
  assert.deepEqual([exactText(state), exactText(result)], ["a\r\nd\re", TEXT]);
  const replaced = opened.update(replaceText(opened, "x\ny\r\n")).state;
  assert.deepEqual([exactText(replaced), undone(replaced)], ["x\ny\r\n", TEXT]);
});
