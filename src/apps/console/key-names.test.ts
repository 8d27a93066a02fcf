import assert from "node:assert/strict";
import { test } from "node:test";
import { nameText, sharedFolder } from "./key-names.ts";

test("sharedFolder() finds the folder that contains most names, despite an outlier", () => {
  assert.equal(sharedFolder(["/registry/pods/", "/other/", "/registry/ports/"]), "/registry/");
  for (const names of [[], ["/a/b/"], ["/a/x/", "/a/y/", "/b/x/", "/b/y/"]]) assert.equal(sharedFolder(names), "");
});

test("nameText() shows blanks at the ends of a name and of its folders, and leaves the others", () => {
  assert.equal(nameText(" a b  "), String.raw`\x20a b\x20\x20`);
  assert.equal(nameText("/a / b\n"), String.raw`/a\x20/\x20b\n`);
  assert.equal(nameText("\u200ba\u00a0"), String.raw`\xe2\x80\x8ba\xc2\xa0`);
  assert.equal(nameText("/a b/\u2764\ufe0f"), "/a b/\u2764\ufe0f");
});
