import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { HandClock } from "../../../../../test/support/fake-call.ts";
import type { AuthInfo } from "../../../state/auth/auth-info.ts";
import { SIMPLE_TOKEN_TTL_MS, SimpleTokens } from "./simple-tokens.ts";

/** An applied index that the test advances manually. */
class HandIndex {
  applied = 0;
  readonly waiting = new Set<{ index: number; callback: () => void }>();

  whenApplied(index: number, callback: () => void): () => void {
    const waiter = { index, callback };
    this.waiting.add(waiter);
    return () => void this.waiting.delete(waiter);
  }

  apply(index: number): void {
    this.applied = index;
    for (const { index: wanted, callback } of this.waiting) if (wanted <= index) callback();
  }
}

let clock: HandClock;
let log: HandIndex;
let tokens: SimpleTokens;
let next: number;

beforeEach(() => {
  clock = new HandClock();
  log = new HandIndex();
  next = 0;
  const random = {
    integer: (bound: number) => next++ % bound,
    u64: () => 0n,
    bytes: (length: number) => new Uint8Array(length),
  };
  tokens = new SimpleTokens({ clock, random, appliedIndex: log });
  tokens.enable();
});

/** Calls `identify` and exposes its result, which is "waiting" until it settles. */
function identify(token: string): { answer: AuthInfo | undefined | "waiting" } {
  const result: { answer: AuthInfo | undefined | "waiting" } = { answer: "waiting" };
  tokens.identify(token, 5, (info) => {
    assert.equal(result.answer, "waiting", "settled twice");
    result.answer = info;
  });
  return result;
}

test("prefixes are sixteen letters, and tokens carry the Raft index", () => {
  const prefix = tokens.newPrefix();
  assert.match(prefix, /^[a-zA-Z]{16}$/);
  assert.notEqual(tokens.newPrefix(), prefix);
  assert.equal(tokens.assign("alice", prefix, 41), `${prefix}.41`);
  assert.deepEqual(identify(`${prefix}.41`).answer, { username: "alice", revision: 5 });
});

test("malformed and unknown tokens are rejected immediately", () => {
  log.apply(100);
  for (const token of ["", "abc", "abc.", ".x", "a.1.2", "abc.-1", "abc.99", "abc.1e3"]) {
    assert.equal(identify(token).answer, undefined, token);
  }
});

test("a token whose login is not applied yet waits for that entry", () => {
  log.apply(41);
  const waiting = identify("prefix.41");
  assert.equal(waiting.answer, "waiting");
  tokens.assign("alice", "prefix", 41);
  log.apply(42);
  assert.deepEqual(waiting.answer, { username: "alice", revision: 5 });
  assert.equal(clock.timers, 1, "only the sweep is left");
});

test("a token whose login is never applied is rejected after five seconds", () => {
  const waiting = identify("prefix.1000000");
  clock.advance(4999);
  assert.equal(waiting.answer, "waiting");
  clock.advance(1);
  assert.equal(waiting.answer, undefined);
  assert.equal(log.waiting.size, 0, "nothing is kept for an index that may never come");
  log.apply(1_000_001);
  assert.equal(waiting.answer, undefined);
});

test("a linearizable read ends the wait for an unknown token, unless the read fails", async () => {
  const outcomes: Record<string, string | undefined> = {};
  const ask = (token: string, catchUp: () => Promise<void>): void =>
    tokens.identify(token, 5, (info) => void (outcomes[token] = info?.username), undefined, catchUp);
  ask("restored.900", () => Promise.resolve());
  ask("leaderless.900", () => Promise.reject(new Error("no leader")));
  ask("lagging.41", async () => {
    tokens.assign("alice", "lagging", 41);
    log.apply(42);
  });
  await Promise.resolve();
  assert.deepEqual(outcomes, { "restored.900": undefined, "lagging.41": "alice" });
  assert.equal(log.waiting.size, 1);
});

test("a token expires after its TTL of inactivity, and each use extends it", () => {
  tokens.assign("alice", "used", 1);
  tokens.assign("alice", "unused", 2);
  log.apply(10);
  const step = SIMPLE_TOKEN_TTL_MS / 3;
  for (let i = 0; i < 2; i++) {
    clock.advance(step);
    assert.notEqual(identify("used.1").answer, undefined);
  }
  clock.advance(step + 2000);
  assert.equal(identify("unused.2").answer, undefined);
  assert.notEqual(identify("used.1").answer, undefined);
  assert.equal(tokens.size, 1);
  clock.advance(SIMPLE_TOKEN_TTL_MS + 2000);
  assert.equal(identify("used.1").answer, undefined);
  assert.equal(tokens.size, 0);
});

test("a held token expires one TTL after its release, or when its user is invalidated", () => {
  tokens.assign("alice", "a", 1);
  log.apply(10);
  const release = tokens.hold("a.1");
  for (let i = 0; i < 5; i++) clock.advance(SIMPLE_TOKEN_TTL_MS);
  release();
  clock.advance(SIMPLE_TOKEN_TTL_MS - 1000);
  assert.equal(tokens.size, 1);
  clock.advance(3000);
  assert.equal(tokens.size, 0);
  tokens.assign("alice", "b", 2);
  tokens.hold("b.2");
  tokens.invalidateUser("alice");
  assert.equal(identify("b.2").answer, undefined);
});

test("invalidating a user revokes only that user's tokens, and disabling authentication revokes all", () => {
  tokens.assign("alice", "a", 1);
  tokens.assign("alice", "b", 2);
  tokens.assign("bob", "c", 3);
  log.apply(10);
  tokens.invalidateUser("alice");
  assert.equal(identify("a.1").answer, undefined);
  assert.equal(identify("b.2").answer, undefined);
  assert.notEqual(identify("c.3").answer, undefined);
  tokens.disable();
  assert.equal(identify("c.3").answer, undefined);
  assert.equal(clock.timers, 0);
  assert.equal(tokens.assign("bob", "d", 4), "d.4");
  assert.equal(tokens.size, 0, "nothing is kept while authentication is off");
  tokens.enable();
  tokens.enable();
  assert.equal(clock.timers, 1);
});

test("a token of a deleted and recreated user is independent of the old user's tokens", () => {
  tokens.assign("alice", "a", 1);
  tokens.invalidateUser("alice");
  tokens.assign("alice", "a", 1);
  clock.advance(SIMPLE_TOKEN_TTL_MS / 2);
  log.apply(5);
  assert.notEqual(identify("a.1").answer, undefined);
  clock.advance(SIMPLE_TOKEN_TTL_MS / 2 + 2000);
  assert.notEqual(identify("a.1").answer, undefined, "the first one's end does not end the second");
});

test("beyond the token limit, the least recently used tokens expire early", () => {
  const random = { integer: () => 0, u64: () => 0n, bytes: (length: number) => new Uint8Array(length) };
  tokens = new SimpleTokens({ clock, random, appliedIndex: log, tokensMax: 50 });
  tokens.enable();
  log.apply(1000);
  const [used, held] = [tokens.assign("alice", "used", 0), tokens.assign("alice", "held", 0)];
  tokens.hold(held);
  for (let i = 0; i < 200; i++) {
    tokens.assign("alice", "once", i);
    identify(used);
    clock.advance(100);
    assert.ok(tokens.size <= 51, `${tokens.size} tokens`);
  }
  const isValid = (token: string): boolean => identify(token).answer !== undefined;
  assert.deepEqual([used, held, "once.140", "once.170"].map(isValid), [true, true, false, true]);
});
