import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { parseLongDuration, parseSize } from "./quantities.ts";
import { rawText } from "./raw-text.ts";
import { shellCommand } from "./shell-quote.ts";
import { terminalLines, terminalText } from "./terminal-text.ts";
import { cleanUrlList } from "./url-list.ts";

test("parseSize() accepts binary and decimal units", () => {
  const sizes = { "8GiB": 2 ** 33, "8Gi": 2 ** 33, "8GB": 8e9, "8g": 8e9, " 1.5 KiB\r": 1536, "12B": 12, 0: 0 };
  for (const [text, bytes] of Object.entries(sizes)) assert.deepEqual(parseSize(text), { ok: true, bytes });
  for (const text of ["", "GiB", "-1GB", "1.5", "1,5GB", "8iB", "8PiB"]) assert.equal(parseSize(text).ok, false, text);
});

test("parseLongDuration() accepts days before Go's units", () => {
  for (const [text, minutes] of Object.entries({ "7d": 10080n, "1d12h": 2160n, "0.1d": 144n, "90m": 90n, 0: 0n }))
    assert.deepEqual(parseLongDuration(text), { ok: true, ns: minutes * 60_000_000_000n });
  for (const text of ["", "7", "d", "-1h", "1h2d", "999999999d"]) assert.equal(parseLongDuration(text).ok, false, text);
});

test("terminalText() escapes controls, reordering marks and bytes that are not UTF-8", () => {
  assert.equal(terminalText("é😀\x1b[2J\n\u009b\u202e"), "é😀\\x1b[2J\\n\\xc2\\x9b\\xe2\\x80\\xae");
  assert.equal(terminalText(Uint8Array.of(97, 255)), "a\\xff");
  assert.equal(terminalLines("a\n\tb\r"), "a\n\tb\\r");
});

test("a shell reads the words of shellCommand() back unchanged", () => {
  const words = ["--a=b", "", "a b", "it's", "$(echo x)", "*", "~", "a\\n'1\n\x1bf", "\udcffa"];
  const command = shellCommand(["printf", "%s\\0", ...words]);
  assert.equal(terminalText(command), command);
  assert.deepEqual(rawText(execFileSync("bash", ["-c", command])).split("\0"), [...words, ""]);
});

test("cleanUrlList() drops spaces, empty items and trailing slashes, and keeps socket paths", () => {
  assert.deepEqual(cleanUrlList(" a:1/ , http://b:2/ c=http://c:3,,unix:///a b,"), [
    "a:1",
    "http://b:2",
    "c=http://c:3",
    "unix:///a b",
  ]);
});
