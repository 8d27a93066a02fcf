/** Results whose text is longer than a string can be. */
import assert from "node:assert/strict";
import { constants } from "node:buffer";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const VALUE_BYTES = 3 << 19;

function sibling(name: string): string {
  return JSON.stringify(new URL(import.meta.url.replace(/large-results\.test(?=\.\w+$)/, name)).href);
}

/** How many bytes a format prints of so many keys. */
function printedBytes(format: string, keys: number): number {
  const source = `
    import { createPrinter } from ${sibling("create-printer")};
    const value = new Uint8Array(${VALUE_BYTES}).fill(97);
    const kv = { key: value.subarray(0, 1), createRevision: 2, modRevision: 2, version: 1, value, lease: 0n };
    (await createPrinter("${format}", false)).get({ kvs: Array(${keys}).fill(kv), more: false, count: 1 });
  `;
  const writer = [process.execPath, ...process.execArgv, "--input-type=module", "--eval", source];
  const { stdout, stderr } = spawnSync("sh", ["-c", '"$@" | wc -c', "sh", ...writer], { encoding: "utf8" });
  assert.doesNotMatch(stderr, /Error/);
  return Number(stdout);
}

for (const [format, valueLength] of [
  ["json", (VALUE_BYTES / 3) * 4],
  ["fields", VALUE_BYTES],
] as const)
  test(`-w ${format} prints a list that is longer than the longest string`, () => {
    const keys = Math.ceil(constants.MAX_STRING_LENGTH / valueLength);
    assert.ok(printedBytes(format, keys) > keys * valueLength);
  });
