import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { TokenCache } from "./azure-token.ts";

test("a token is renewed before it expires, and a failed renewal is reported only after the expiry", async () => {
  let [nowMs, fetches, isRefusing] = [0, 0, false];
  const cache = new TokenCache(() => nowMs);
  const getAt = async (minutes: number): Promise<string> => {
    nowMs = minutes * 60_000;
    const token = await cache.get(async () => {
      fetches++;
      if (isRefusing) throw new Error("refused");
      return { token: `of minute ${minutes}`, expiresOnTimestamp: nowMs + 3_600_000 };
    });
    await setImmediate();
    return `${token}, ${fetches} fetches`;
  };
  assert.equal(await getAt(0), "of minute 0, 1 fetches");
  assert.equal(await getAt(54), "of minute 0, 1 fetches");
  assert.equal(await getAt(56), "of minute 0, 2 fetches");
  assert.equal(await getAt(57), "of minute 56, 2 fetches");
  isRefusing = true;
  assert.equal(await getAt(115), "of minute 56, 3 fetches");
  assert.equal(await getAt(115.1), "of minute 56, 3 fetches");
  await assert.rejects(getAt(116), /refused/);
  isRefusing = false;
  assert.equal(await getAt(117), "of minute 117, 5 fetches");
});
