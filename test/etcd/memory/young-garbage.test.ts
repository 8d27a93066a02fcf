/** Finished calls must be collected in V8's young generation. Otherwise they fill the heap until a full collection. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

/** Calls that are promoted take 900 bytes or more, the others about 30. */
const BYTES_MAX = 300;

test("calls and short streams do not reach V8's old generation", () => {
  const program = fileURLToPath(new URL("../../support/promoted-calls.ts", import.meta.url));
  const printed = execFileSync(process.execPath, [program]);
  const bytes = JSON.parse(String(printed)) as Record<string, number>;
  assert.deepEqual(Object.keys(bytes), ["get", "getWithSignal", "largeGet", "rangeStream", "renewal", "watch"]);
  for (const [name, each] of Object.entries(bytes)) assert.ok(each < BYTES_MAX, `${each} bytes for each ${name}`);
});
