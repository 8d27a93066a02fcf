import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { shellPath } from "./shell-quote.ts";

test("shellPath() lets the shell expand a leading home folder, and nothing else", () => {
  const paths = { "~": "/h/", "~/a b/$x": "/h/a b/$x", "$HOME/a": "/h/a", "a/~": "a/~", "~;id/a": "~;id/a" };
  const words = Object.keys(paths).map(shellPath).join(" ");
  const printed = execFileSync("/bin/sh", ["-c", `printf '%s\\n' ${words}`], { env: { HOME: "/h" }, encoding: "utf8" });
  assert.deepEqual(printed.trimEnd().split("\n"), Object.values(paths));
});
