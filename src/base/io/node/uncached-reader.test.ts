import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { uncached } from "../uncached.ts";
import { NodeFileSystem } from "./file-system.ts";
import { withTemporaryDirectory } from "./temporary-directory.ts";

test("uncached() reads the same bytes as the file for any range, even past its end, and leaves the file open", () =>
  withTemporaryDirectory(async (directory) => {
    const contents = randomBytes(700_001);
    writeFileSync(`${directory}/file`, contents);
    const file = await new NodeFileSystem().open(`${directory}/file`, "read");
    const reader = uncached(file);
    for (const position of [0, 1, 4095, 4096, 262_143, 699_000, 700_001, 800_000])
      for (const length of [0, 1, 4096, 5000, 600_000]) {
        const expected = contents.subarray(position, position + length);
        const [first, second] = [Buffer.alloc(length), Buffer.alloc(length)];
        assert.ok(expected.equals(first.subarray(0, await reader.read(first, position))), `${length} at ${position}`);
        assert.ok(expected.equals(second.subarray(0, reader.readSync(second, position))), `${length} at ${position}`);
      }
    await reader.close();
    assert.equal(await file.read(new Uint8Array(5), 0), 5);
    await file.close();
  }));
