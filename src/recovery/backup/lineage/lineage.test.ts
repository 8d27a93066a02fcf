import assert from "node:assert/strict";
import { test } from "node:test";
import { lineageOf } from "./lineage.ts";
import { choiceNote, sameLogNote } from "./new-notes.ts";
import type { Note } from "./note.ts";
import type { Outline } from "./outline.ts";

function history(id: string, index: number, writer: string, ...notes: Note[]): Outline {
  const end = { index, timeMs: index, revision: index };
  const tip = { ...end, afterIndex: 1, startIndex: 1, anchor: "", writer, isRestorable: true };
  const rest = { clusterId: "c", kind: "log", isCandidate: true, isLegacy: false, problems: [] } as const;
  return { ...rest, id, first: end, startIndex: 1, end, tip, notes };
}

const heads = (...outlines: Outline[]): string => lineageOf(outlines).heads.join(" ");
const NOTE = sameLogNote(lineageOf([]), [
  { history: "a", writer: "1" },
  { history: "b", writer: "2" },
]);

test("the longer of two histories with the same log is the head, whichever has the note", () => {
  assert.equal(heads(history("a", 9, "1"), history("b", 7, "2")), "a b");
  assert.equal(heads(history("a", 9, "1"), history("b", 7, "2", NOTE)), "a");
  assert.equal(heads(history("a", 7, "1", NOTE), history("b", 9, "3")), "b");
  assert.equal(heads(history("a", 9, "1", NOTE), history("b", 9, "2", NOTE)), "b");
});

test("a superseded duplicate history is a head again once another process writes to it, and an operator can choose it", () => {
  assert.equal(heads(history("a", 8, "old volume"), history("b", 9, "2", NOTE)), "a b");
  const longer = history("b", 9, "2", NOTE);
  assert.equal(heads(history("a", 7, "1", choiceNote(lineageOf([history("a", 7, "1"), longer]), "a")), longer), "a");
});
