/** The parts of the liveness drill that need no process: its sequences, its exceptions and its verdict. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Harm, Outage, Refusal } from "../procedures/procedure.ts";
import { sequenceOf } from "./sequence.ts";
import { judge } from "./verdict.ts";

test("a sequence starts only stopped members, and demands service only of a running majority", () => {
  for (let seed = 0; seed < 2000; seed++) {
    const [listed, running] = [new Set<string>(), new Set<string>()];
    for (const { action, on } of sequenceOf(seed)) {
      const starts = /^(found|add|start)/.test(action);
      const isOffline = starts || /^(defragment offline|mv|cp|listen|put back|roll back|restore)/.test(action);
      assert.ok(on.length > 0, `seed ${seed}: ${action}`);
      for (const name of on) {
        if (!/^(back up|remove)/.test(action)) assert.equal(running.has(name), !isOffline, `seed ${seed}: ${action}`);
        if (starts) for (const set of [listed, running]) set.add(name);
        if (/^(stop|kill|remove)/.test(action)) running.delete(name);
        if (action === "remove") listed.delete(name);
      }
      if (action === "serve") assert.ok(on.length === running.size && 2 * on.length > listed.size, `seed ${seed}`);
    }
  }
});

test("a member may ask to be vouched for only once after its directory was copied", () => {
  let asked = 0;
  for (let seed = 0; seed < 2000; seed++) {
    const copied = new Set<string>();
    for (const { action, on, mayAsk = [] } of sequenceOf(seed)) {
      if (["cp -a", "put back", "roll back"].includes(action)) for (const name of on) copied.add(name);
      for (const name of mayAsk) assert.ok(copied.has(name), `seed ${seed}`);
      if (action === "serve") for (const name of on) copied.delete(name);
      asked += mayAsk.length;
    }
  }
  assert.ok(asked > 0);
});

test("etcd-ts may stay down only where etcd fails, and lose a write only where etcd loses one", () => {
  const lost = { at: 5, error: new Harm("loses an acknowledged write", "") };
  const down = { at: 5, error: new Outage() };
  const refused = { at: 5, error: new Refusal() };
  const broken = { at: 5, error: new TypeError() };
  assert.equal(judge({ etcd: undefined, ours: undefined }), undefined);
  assert.equal(judge({ etcd: down, ours: undefined }), undefined);
  assert.equal(judge({ etcd: lost, ours: refused }), undefined);
  assert.equal(judge({ etcd: lost, ours: lost }), undefined);
  assert.match(judge({ etcd: undefined, ours: refused })!, /etcd serves/);
  assert.match(judge({ etcd: down, ours: { ...down, at: 4 } })!, /etcd serves/);
  assert.match(judge({ etcd: undefined, ours: lost })!, /loses/);
  assert.match(judge({ etcd: down, ours: lost })!, /loses/);
  assert.match(judge({ etcd: broken, ours: undefined })!, /not work with etcd$/);
  assert.match(judge({ etcd: down, ours: broken })!, /not work with etcd-ts/);
});
