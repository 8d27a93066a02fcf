import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { compressed, frame, jsonValue, ownedBy, TERMINATING } from "../../../../test/support/kubernetes-values.ts";
import { servedClient } from "../../../../test/support/served-client.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { ALL_KEYS, keySpan } from "../source/key-span.ts";
import { applyPlan } from "./apply.ts";
import { planRevert, type RevertOptions, type RevertPlan } from "./revert.ts";
import { ConflictError } from "./writer.ts";

const { client } = await servedClient();
const cluster = new ClusterSource(client);
const plan = (options: Partial<RevertOptions>): Promise<RevertPlan> =>
  planRevert({ source: cluster, cluster, span: ALL_KEYS, ...options });
const actions = ({ items }: RevertPlan): string[] => items.map(({ action, key }) => `${action} ${utf8Text(key)}`);
const state = async (): Promise<object> =>
  Object.fromEntries((await client.range({ prefix: "" })).kvs.map(({ key, value }) => [key, value]));

async function write(values: Readonly<Record<string, string | undefined>>): Promise<number> {
  let revision = 0;
  for (const [key, value] of Object.entries(values))
    ({ revision } = (await (value === undefined ? client.delete(key) : client.put(key, value))).header);
  return revision;
}

beforeEach(() => client.delete({ prefix: "" }));

test("a prefix is reverted in one transaction, and newer keys are deleted only on request", async () => {
  const revision = await write({ a: "1", b: "1", c: "1" });
  await write({ a: "2", b: undefined, d: "2" });
  assert.deepEqual(actions(await plan({ revision })), ["change a", "add b", "skip d"]);
  const planned = await plan({ revision, deletesNew: true });
  assert.equal(planned.unchanged, 1);
  assert.deepEqual(await applyPlan(client, planned), { written: 3, transactions: 1 });
  assert.deepEqual(await state(), { a: "1", b: "1", c: "1" });
});

test("a write after planning aborts the whole revert transaction", async () => {
  const revision = await write({ a: "1", b: "1" });
  await write({ a: "2", b: "2" });
  const planned = await plan({ revision });
  await write({ b: "3" });
  await assert.rejects(applyPlan(client, planned), /b changed after the plan was made; 0 of 2/);
  await assert.rejects(plan({ revision, unchangedSince: planned.clusterRevision }), ConflictError);
  assert.deepEqual(await state(), { a: "2", b: "3" });
});

test("a reverted key keeps its lease, and a value that had a different lease is not restored", async () => {
  const lease = await client.lease(600);
  await client.put("a", "1", { lease });
  const { revision } = (await client.put("leader", "1", { lease: await client.lease(600) })).header;
  for (const key of ["a", "leader", "new"]) await client.put(key, "2", { lease });
  await applyPlan(client, await plan({ revision, deletesNew: true }));
  assert.deepEqual(await state(), { a: "1", leader: "2", new: "2" });
  assert.equal((await client.get("a"))?.lease, lease.id);
});

test("a key can be reverted to the version that a compaction kept", async () => {
  const lost = await write({ a: "0" });
  const revision = await write({ a: "1" });
  await client.compact(await write({ b: "1" }));
  await write({ a: "2" });
  const span = keySpan(utf8("a"));
  await assert.rejects(plan({ revision: lost, span }), { kind: "Compacted" });
  await applyPlan(client, await plan({ revision, span }));
  assert.deepEqual(await state(), { a: "1", b: "1" });
});

test("a revert from a damaged source neither writes nor deletes keys", async () => {
  const revision = await write({ a: "1" });
  await write({ a: "2", b: "2" });
  const source = Object.assign(new ClusterSource(client), { damage: "wrong checksum" });
  assert.deepEqual(actions(await plan({ source, revision, deletesNew: true })), ["refuse a", "refuse b"]);
});

const service = (metadata: object = {}, clusterIP: string = "10.0.0.7"): string =>
  jsonValue("Service/web", metadata, { spec: { clusterIP } });
/** Each case has the earlier value, the current value, and the expected reason for refusing the revert. */
const CASES: Record<string, [string | undefined, string, RegExp?]> = {
  "a Service that holds its own address": [service(), service({ labels: { a: "b" } })],
  "a Service with another address": [service(), service({}, "10.0.0.8")],
  "an object with another UID": [service(), service({ uid: "new" })],
  "an object that is being deleted": [service(), service(TERMINATING)],
  "an object whose earlier owner is gone": [service(ownedBy("App/web")), service(), /owner App web .* is missing/],
  "an object with a retired encryption key": ["k8s:enc:kms:v2:old:x", "k8s:enc:kms:v2:new:x", /encryption key old/],
  "a newer object": [undefined, service()],
  "a newer object that may have finalizers": [undefined, "k8s:enc:kms:v2:new:x", /may have finalizers/],
  "an object whose successor is being deleted": [service(), service({ uid: "new", ...TERMINATING }), /wait until/],
};
for (const [name, [earlier, current, reason]] of Object.entries(CASES)) {
  test(`${name} is ${reason ? "refused" : "reverted"}`, async () => {
    const key = "/registry/services/specs/shop/web";
    const revision = await write({ "/registry/namespaces/shop": jsonValue("Namespace/shop"), [key]: earlier });
    await write({ [key]: current });
    const planned = await plan({ revision, deletesNew: true });
    assert.match(planned.items[0]!.reason ?? "", reason ?? /^$/);
    if (reason) await assert.rejects(applyPlan(client, planned), /nothing was written/);
    await applyPlan(client, planned, { skipRefused: true });
    assert.equal((await client.get(key))?.value, reason ? current : earlier);
  });
}

test("revert checks compressed objects, and overwrites an unreadable object only if it was not recreated", async () => {
  const key = "/registry/clusterroles/a";
  const earlier = compressed(jsonValue("ClusterRole/a"));
  const { revision } = (await client.put(key, earlier)).header;
  const verdict = async (): Promise<string> => {
    const { action, reason } = (await plan({ revision })).items[0]!;
    return `${action}: ${reason}`;
  };
  await client.put(key, compressed(jsonValue("ClusterRole/a", { uid: "new", labels: { a: "b" } })));
  assert.match(await verdict(), /^change: undefined/);
  await client.put(key, frame(7));
  assert.match(await verdict(), /^change: not checked whether it is being deleted, .*algorithm 7/);
  await applyPlan(client, await plan({ revision }));
  assert.deepEqual(Buffer.from((await client.get(key))!.valueBytes), earlier);
  await client.delete(key);
  await client.put(key, frame(7));
  assert.match(await verdict(), /^refuse: .*UID cannot be compared/);
});
