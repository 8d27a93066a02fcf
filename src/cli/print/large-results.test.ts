/** Printing results whose text exceeds V8's string limit or the heap size. */
import assert from "node:assert/strict";
import { constants } from "node:buffer";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const VALUE_BYTES = 3 << 19;

function sibling(name: string): string {
  return JSON.stringify(new URL(import.meta.url.replace(/large-results\.test(?=\.\w+$)/, name)).href);
}

/** Runs `program` with the format's printer in its variable `printer`, and returns the number of bytes printed. */
function bytesPrintedBy(format: string, program: string, nodeOptions: readonly string[] = []): number {
  const source = `
    import { createPrinter } from ${sibling("create-printer")};
    const printer = await createPrinter("${format}", false);
    ${program}
  `;
  const writer = [process.execPath, ...nodeOptions, "--input-type=module", "--eval", source];
  const { stdout, stderr } = spawnSync("sh", ["-c", '"$@" | wc -c', "sh", ...writer], { encoding: "utf8" });
  assert.doesNotMatch(stderr, /Error/);
  return Number(stdout);
}

/** Returns the number of bytes that a format prints for a response with `keys` keys. */
function printedBytes(format: string, keys: number): number {
  const program = `
    const value = new Uint8Array(${VALUE_BYTES}).fill(97);
    const kv = { key: value.subarray(0, 1), createRevision: 2, modRevision: 2, version: 1, value, lease: 0n };
    printer.get({ kvs: Array(${keys}).fill(kv), more: false, count: 1 });
  `;
  return bytesPrintedBy(format, program);
}

for (const [format, valueLength] of [
  ["json", (VALUE_BYTES / 3) * 4],
  ["fields", VALUE_BYTES],
] as const)
  test(`-w ${format} prints a list that is longer than the longest string`, () => {
    const keys = Math.ceil(constants.MAX_STRING_LENGTH / valueLength);
    assert.ok(printedBytes(format, keys) > keys * valueLength);
  });

const HEAP_MEGABYTES = 48;
const ITEM_BYTES = 1 << 14;

for (const [format, what, call] of [
  ["json", "a list", "get({ kvs: many(kv), more: false, count: 1 })"],
  ["json", "events", "watch({ header: {}, events: many({ type: 0, kv }) })"],
  ["json", "the keys of a lease", "leaseTimeToLive(lease, true)"],
  ["fields", "the keys of a lease", "leaseTimeToLive(lease, true)"],
  ["simple", "the keys of a lease", "leaseTimeToLive(lease, true)"],
] as const)
  test(`-w ${format} prints ${what} with more text than the heap holds`, () => {
    const program = `
      const many = (item) => Array(${(HEAP_MEGABYTES << 20) / ITEM_BYTES}).fill(item);
      const key = new Uint8Array(${ITEM_BYTES}).fill(97);
      const kv = { key, createRevision: 2, modRevision: 2, version: 1, value: new Uint8Array(0), lease: 0n };
      const lease = { id: 1n, ttl: 5, grantedTTL: 5, keys: many(key) };
      printer.${call};
    `;
    assert.ok(bytesPrintedBy(format, program, [`--max-old-space-size=${HEAP_MEGABYTES}`]) > HEAP_MEGABYTES << 20);
  });
