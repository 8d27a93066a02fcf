import assert from "node:assert/strict";
import { test } from "node:test";
import { sharedFolder } from "./key-names.ts";

test("sharedFolder() finds the folder that contains most names, despite an outlier", () => {
  assert.equal(sharedFolder(["/registry/pods/", "/other/", "/registry/ports/"]), "/registry/");
  for (const names of [[], ["/a/b/"], ["/a/x/", "/a/y/", "/b/x/", "/b/y/"]]) assert.equal(sharedFolder(names), "");
});
