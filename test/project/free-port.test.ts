/** Ports for tests: no connection of another test may take one before its server listens. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { freePort } from "../support/free-port.ts";

const EPHEMERAL_PORTS = 32_768;

test("free ports are unique, even across concurrent processes, and lie outside the ephemeral range", async () => {
  const here = await Promise.all(Array.from({ length: 100 }, () => freePort()));
  const module = new URL("../support/free-port.ts", import.meta.url);
  const script = `const { freePort } = await import(${JSON.stringify(module.href)});
    for (let i = 0; i < 100; i++) console.log(await freePort());`;
  const other = spawnSync(process.execPath, ["--input-type=module", "--eval", script], { encoding: "utf8" });
  const there = other.stdout.trim().split("\n").map(Number);
  assert.equal(there.length, 100, other.stderr);
  const all = [...here, ...there];
  assert.equal(new Set(all).size, 200);
  assert.deepEqual(
    all.filter((port) => !(port > 1024 && port < EPHEMERAL_PORTS)),
    [],
  );
});
