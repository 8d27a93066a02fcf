/** Keys that V8 does not hash (`src/etcd/state/mvcc/long-keys.ts`). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { KeyValue } from "../../../src/base/proto/generated/kv.ts";
import { LeaseKeys } from "../../../src/etcd/state/lease/lease-keys.ts";
import { KeyIndex } from "../../../src/etcd/state/mvcc/key-index.ts";
import { KeyMap } from "../../../src/etcd/state/mvcc/key-map.ts";
import { LiveKeys } from "../../../src/recovery/offline/snapshot/snapshot-status.ts";

const [a, b, c] = ["a".padStart(16_384), "b".padStart(16_384), "c".padStart(16_384)] as const;

/** Fails if `work` puts one of them into a Map or a Set. */
function withoutHashing(work: () => void): void {
  const set = Reflect.get(Map.prototype, "set");
  const add = Reflect.get(Set.prototype, "add");
  const guarded = <Table>(method: (key: unknown, value?: unknown) => Table) =>
    function (this: Table, key: unknown, value?: unknown): Table {
      assert.ok(key !== a && key !== b && key !== c, "a long key was hashed");
      return method.call(this, key, value);
    };
  Map.prototype.set = guarded(set);
  Set.prototype.add = guarded(add);
  try {
    work();
  } finally {
    Map.prototype.set = set;
    Set.prototype.add = add;
  }
}

test("the key index keeps long keys out of V8's hash tables", () => {
  withoutHashing(() => new KeyMap<number>().set(a, 1));
  withoutHashing(() => new KeyIndex().create(a, { main: 2, sub: 0, created: 2, version: 1 }, 0));
});

test("a lease keeps long keys out of V8's hash tables, and lists and checks them like short ones", () => {
  const keys = new LeaseKeys();
  const user = { username: "u", revision: 1 };
  withoutHashing(() => {
    keys.add("short");
    keys.add(c);
    keys.markWritable(user, 1);
    keys.add(a);
    keys.add(b);
    keys.delete(a);
  });
  assert.deepEqual([...keys], [b, c, "short"]);
  assert.deepEqual([...keys.toCheck(user, 1)], [b]);
  assert.equal(keys.size, 3);
});

test("counting a snapshot's keys keeps long keys out of V8's hash tables", () => {
  const keys = new LiveKeys();
  const revision = utf8("\0\0\0\0\0\0\0\x02_\0\0\0\0\0\0\0\0");
  withoutHashing(() => {
    for (const key of [a, b, a]) keys.add(revision, KeyValue.encode(KeyValue.create({ key: utf8(key) })));
  });
  assert.equal(keys.count, 2);
});
