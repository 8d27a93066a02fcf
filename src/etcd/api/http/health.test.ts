/**
 * Tests which endpoint fails in which state. A failing /livez restarts a member. A failing /readyz or /health takes it
 * out of service.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DamageError } from "../../../base/errors/damage-error.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { HealthPages, type HealthSource } from "./health.ts";
import { HttpRouter } from "./router.ts";

const WELL: HealthSource = {
  hasLeader: () => true,
  isLearner: () => false,
  alarms: () => [],
  probeRead: async () => undefined,
};

/** Installs the health endpoints of a member that is healthy except for `trouble`. */
function pagesOf(trouble: Partial<HealthSource>) {
  const router = new HttpRouter();
  const pages = new HealthPages(SILENT_LOGGER);
  pages.install(router, { ...WELL, ...trouble });
  const ask = (target: string): Promise<string> =>
    new Promise((resolve) => {
      const [path, query = ""] = target.split("?");
      const respond = (status: number, _headers: unknown, body: string): void => resolve(`${status} ${body.trim()}`);
      router.handle({ method: "GET", path, query, respond } as unknown as HttpExchange);
    });
  return { ask, counters: pages.counters };
}

const HEALTHY = '200 {"health":"true","reason":""}';
const unhealthy = (reason: string): string => `503 {"health":"false","reason":"${reason}"}`;

test("a member without a leader is live but not ready, and is healthy only for serializable reads", async () => {
  const { ask, counters } = pagesOf({
    hasLeader: () => false,
    probeRead: async (serializable) => (serializable ? undefined : "context deadline exceeded"),
  });
  assert.equal(await ask("/livez"), "200 ok");
  assert.match(await ask("/readyz"), /^503 .*\[-\]linearizable_read failed: context deadline exceeded\n\[\+\]/s);
  assert.equal(await ask("/readyz?exclude=linearizable_read"), "200 ok");
  assert.equal(await ask("/health"), unhealthy("RAFT NO LEADER"));
  assert.equal(await ask("/health?serializable=true"), HEALTHY);
  assert.deepEqual([counters.success, counters.failures], [1, 1]);
});

test("a learner is live but not ready", async () => {
  const { ask } = pagesOf({ isLearner: () => true });
  assert.equal(await ask("/livez"), "200 ok");
  assert.match(await ask("/readyz"), /^503 .*\[-\]non_learner failed: not supported for learner$/s);
});

test("a member with a NOSPACE alarm is ready, since it serves reads, but not healthy", async () => {
  const { ask } = pagesOf({ alarms: () => [{ alarm: AlarmType.NOSPACE }] });
  assert.equal(await ask("/readyz"), "200 ok");
  assert.equal(await ask("/health"), unhealthy("ALARM NOSPACE"));
});

test("excluding one alarm does not hide another", async () => {
  const { ask } = pagesOf({ alarms: () => [{ alarm: AlarmType.NOSPACE }, { alarm: AlarmType.CORRUPT }] });
  assert.equal(await ask("/health?exclude=NOSPACE"), unhealthy("ALARM CORRUPT"));
  assert.equal(await ask("/health?exclude=NOSPACE&exclude=CORRUPT"), HEALTHY);
});

test("the health pages, which need no login, do not name a damaged entry", async () => {
  const reason = 'bucket "authUsers": entry "alice" cannot be read: bad field';
  const damage = new DamageError(`db: ${reason}`, { part: "database", path: "db", offset: -1, reason });
  const { ask } = pagesOf({ damage: () => damage });
  for (const page of [await ask("/health"), await ask("/readyz"), await ask("/readyz/data_corruption")]) {
    assert.match(page, /^503 .*an entry cannot be read/);
    assert.doesNotMatch(page, /alice/);
  }
});
