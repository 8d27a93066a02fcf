/** Contract tests for every inspection source: what it reports of a seeded workload must match the list of changes. */
import assert from "node:assert/strict";
import { replayRange } from "../../src/apps/inspect/changes/replay-range.ts";
import { diffKeys } from "../../src/apps/inspect/diff.ts";
import { deletedKeys, keyHistory } from "../../src/apps/inspect/history.ts";
import { ALL_KEYS, prefixSpan } from "../../src/apps/inspect/source/key-span.ts";
import type { Source } from "../../src/apps/inspect/source/source.ts";
import { spaceUsage } from "../../src/apps/inspect/space-usage.ts";
import { latin1, latin1Bytes, utf8Text } from "../../src/base/bytes.ts";
import type { EtcdClient } from "../../src/client/etcd-client.ts";
import { Prng } from "./prng.ts";

const KEYS = ["/a/1", "/a/2", "/a/b/1", "/b/\xff", "/b/\x1b", "/c"];
const LEASE = 77n;

export interface Change {
  readonly key: string;
  readonly value: string | undefined;
  readonly revision: number;
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** Fills an empty cluster, and compacts the first half of the history. */
export async function writeHistory(client: EtcdClient): Promise<{ changes: Change[]; compactRevision: number }> {
  await client.auth.addRole("reader");
  await client.auth.grantPermission("reader", "read", { prefix: "/a/" });
  await client.auth.addUser("app");
  await client.auth.grantRole("app", "reader");
  await client.put("leased", "", { lease: await client.lease(3600, { id: LEASE }) });
  const random = new Prng(1);
  const changes: Change[] = [];
  for (let i = 0; i < 60; i++) {
    const key = random.pick(KEYS);
    const value = stateAt(changes, Number.POSITIVE_INFINITY).has(key) && random.chance(0.4) ? undefined : `value ${i}`;
    const { header } = await (value === undefined
      ? client.delete(latin1Bytes(key))
      : client.put(latin1Bytes(key), value));
    changes.push({ key, value, revision: header.revision });
  }
  const compactRevision = changes[30]!.revision;
  await client.compact(compactRevision, { physical: true });
  return { changes, compactRevision };
}

function stateAt(changes: readonly Change[], revision: number): Map<string, string> {
  const last = (key: string): string | undefined =>
    changes.findLast((each) => each.key === key && each.revision <= revision)?.value;
  return new Map(KEYS.toSorted().flatMap((key) => (last(key) === undefined ? [] : [[key, last(key)!]])));
}

export async function checkSource(
  source: Source,
  history: { changes: Change[]; compactRevision: number },
): Promise<void> {
  const { changes, compactRevision } = history;
  const newest = changes.at(-1)!.revision;
  const span = prefixSpan("/");
  for (let revision = Math.max(1, compactRevision); revision <= newest; revision++) {
    const entries = await collect(source.entries(span, { revision }));
    assert.deepEqual(
      entries.map(({ key, value }) => [latin1(key), utf8Text(value)]),
      [...stateAt(changes, revision)],
    );
    assert.equal(await source.count(span, { revision }), entries.length);
  }
  assert.deepEqual(
    (await collect(source.entries(span, { limit: 2, keysOnly: true }))).map(({ value }) => value.length),
    [0, 0],
  );
  await assert.rejects(source.count(span, { revision: newest + 1 }), { kind: "FutureRev" });
  if (compactRevision > 0)
    await assert.rejects(source.count(span, { revision: compactRevision - 1 }), { kind: "Compacted" });
  await assert.rejects(collect(source.entries(span, { signal: AbortSignal.abort() })), { kind: "Aborted" });
  await Promise.all(KEYS.map((key) => checkHistory(source, key, history)));
  await checkReplay(source, history);
  await checkReports(source, changes);
  assert.deepEqual(await source.leaseIds(), [LEASE]);
  assert.deepEqual((await source.lease(LEASE))?.keys.map(utf8Text), ["leased"]);
  const { users, roles } = await source.access();
  assert.deepEqual(users, [{ name: "app", roles: ["reader"] }]);
  assert.deepEqual(
    roles[0]!.permissions.map(({ access, keyBytes }) => [access, utf8Text(keyBytes)]),
    [["read", "/a/"]],
  );
}

async function checkReplay(source: Source, history: { changes: Change[]; compactRevision: number }): Promise<void> {
  const { changes, compactRevision } = history;
  const range = { from: changes[5]!.revision, revision: changes.at(-2)!.revision };
  const seen: unknown[] = [];
  // The version before the compaction's own revision is gone.
  const gaps = await replayRange(source, [prefixSpan("/")], range, ({ key, modRevision }, previous) => {
    const old = previous();
    if (modRevision > compactRevision) seen.push([modRevision, latin1(key), old && utf8Text(old.value)]);
  });
  assert.deepEqual(gaps, compactRevision > range.from ? [{ from: range.from, to: compactRevision - 1 }] : []);
  assert.deepEqual(
    seen,
    changes
      .slice(5, -1)
      .filter(({ revision }) => revision > compactRevision)
      .map(({ key, revision }) => [revision, key, stateAt(changes, revision - 1).get(key)]),
  );
}

async function checkHistory(
  source: Source,
  key: string,
  { changes, compactRevision }: Parameters<typeof checkSource>[1],
): Promise<void> {
  const kept = stateAt(changes, compactRevision).get(key) ?? "none";
  const expected = changes.filter(
    (each) => each.key === key && (each.revision >= compactRevision || each.value === kept),
  );
  for (const limit of [0, 2]) {
    const { versions } = await keyHistory(source, latin1Bytes(key), { limit });
    const found = versions.map(({ type, entry }) => ({
      key,
      value: type === "deleted" ? undefined : utf8Text(entry.value),
      revision: entry.modRevision,
    }));
    assert.deepEqual(found, expected.slice(-limit));
  }
}

async function checkReports(source: Source, changes: readonly Change[]): Promise<void> {
  const { revision } = changes[40]!;
  const [then, now] = [stateAt(changes, revision), stateAt(changes, Number.POSITIVE_INFINITY)];
  const { differences } = await diffKeys({ before: { source, revision }, after: { source } }, ALL_KEYS);
  assert.deepEqual(
    (await collect(differences)).map(({ type, key }) => `${type} ${latin1(key)}`),
    KEYS.toSorted()
      .filter((key) => then.get(key) !== now.get(key))
      .map((key) => `${!then.has(key) ? "added" : now.has(key) ? "changed" : "removed"} ${key}`),
  );
  assert.deepEqual(
    (await deletedKeys(source, ALL_KEYS)).map(({ key }) => latin1(key)).sort(),
    KEYS.filter((key) => !now.has(key)).sort(),
  );
  const { total } = await spaceUsage(source, { prefix: latin1Bytes("/") });
  assert.deepEqual([total.keys, total.bytes], [now.size, [...now].flat().join("").length]);
  assert.equal(total.historyBytes > 0, source.kind !== "cluster");
}
