import assert from "node:assert/strict";
import { test } from "node:test";
import { compressed, frame, jsonValue } from "../../../../test/support/kubernetes-values.ts";
import { utf8 } from "../../../base/bytes.ts";
import { editableText, valueDiff } from "./values.ts";

function shown(key: string, value: Uint8Array, display: { raw?: boolean; reveal?: boolean } = {}): string {
  const after = { key: utf8(key), value, createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  return valueDiff({ before: undefined, after }, display).after!.text;
}

test("a compressed Secret is decoded and masked, also in raw mode, and cannot be edited", () => {
  const secret = compressed(jsonValue("Secret/a", {}, { data: { key: "hidden" } }));
  assert.match(shown("/a", secret), /key: •+\n/);
  assert.match(shown("/a", secret, { raw: true }), /^•+$/);
  assert.match(shown("/a", secret, { reveal: true }), /key: hidden/);
  assert.equal(editableText(secret), undefined);
});

test("a compressed value that cannot be read is shown with the cause", () => {
  assert.match(shown("/a", frame(7)), /^# not decoded: compressed with the unknown algorithm 7\n# binary/);
});
