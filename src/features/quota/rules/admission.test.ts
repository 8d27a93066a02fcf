import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { compressed, frame } from "../../../../test/support/kubernetes-values.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { compactAll, putKey } from "../../../../test/support/store-steps.ts";
import { latin1, latin1Bytes } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { inflateBounded } from "../../../base/io/node/inflate.ts";
import { PutRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { parsePrefixLimits } from "../../../etcd/member/config/prefix-limits.ts";
import { txnOf } from "../../../etcd/state/apply/quota-cost.ts";
import { RequestField } from "../../../etcd/state/apply/raft-request.ts";
import { Store } from "../../../etcd/state/mvcc/store.ts";
import { discoverAllRoots } from "../../../etcd/state/usage/root-discovery.ts";
import { Admission } from "./admission.ts";
import { parseBlame } from "./blame.ts";
import { PrefixQuota } from "./prefix-quota.ts";
import { QuotaGuard } from "./quota-guard.ts";
import { UsageTrend } from "./usage-trend.ts";

const QUOTA = 1_000_000;
const WIDGETS = "/registry/example.com/widgets/";
const NO_SPACE = "etcdserver: mvcc: database space exceeded";
const MARKED = '{"deletionTimestamp":"2027"}';
const x = (length: number, start = ""): string => start.padEnd(length, "x");
const putOf = (key: string, value: string) => PutRequest.create({ key: latin1Bytes(key), value: latin1Bytes(value) });

/** Creates a member whose database file size is set by the test. */
function member({ enforcesPrefixQuotas = true } = {}) {
  const file = { sizeBytes: 0, freeBytes: 0 };
  const size = { get: () => file.sizeBytes };
  const dataBytes = { get: () => file.sizeBytes - file.freeBytes };
  const backend = Object.defineProperties(new MemoryBackend(), { sizeBytes: size, dataBytes });
  const store = new Store({ backend, leases: new NoLeases(), crc32c, watchedPrefixes: ["/a/"] });
  putKey(store, "compact_rev_key", "0");
  const trend = new UsageTrend(store.usage);
  const guard = new QuotaGuard(store, trend, { mode: "kubernetes", quotaBytes: QUOTA, reserveBytes: QUOTA / 4 });
  const prefixQuota = new PrefixQuota(store.usage.watched[0]!, 10_000);
  const inflate = mock.fn(inflateBounded);
  const admission = new Admission({ store, guard, prefixQuotas: [prefixQuota], enforcesPrefixQuotas, inflate });
  const check = (field: RequestField, request: Uint8Array, isPermitted = true) =>
    admission.mayReachLimit(field, request.length)
      ? admission.refusal({ field, request, isPermitted: () => isPermitted }, 0)
      : undefined;
  /** Applies the put if it is admitted. Returns "ok" or the error message. */
  const put = (key: string, value: string): string => {
    const refusal = check(RequestField.Put, PutRequest.encode(putOf(key, value)));
    if (refusal === undefined) putKey(store, key, value);
    return refusal?.message ?? "ok";
  };
  const fill = (prefix: string, percent: number): void => {
    for (let i = 0; i < percent; i++) putKey(store, `${prefix}${i}`, x(QUOTA / 100 - 50));
  };
  const culprits = (): string[] => {
    file.sizeBytes = QUOTA;
    guard.review(0);
    return guard.culprits.map(({ name }) => name);
  };
  return { file, store, trend, guard, prefixQuota, admission, inflate, check, put, fill, culprits };
}

test("a restriction starts where etcd would raise NOSPACE, and is lifted below the quota", () => {
  const { file, guard, put, fill } = member();
  fill(WIDGETS, 95);
  const costBytes = 256 + `${WIDGETS}a`.length + 100;
  file.sizeBytes = QUOTA - costBytes - 1;
  assert.equal(put(`${WIDGETS}a`, x(100)), "ok");
  file.sizeBytes++;
  assert.match(put(`${WIDGETS}b`, x(100)), /^etcdserver: mvcc: database space exceeded: \S+widgets\/ holds 100% /);
  for (const [sizeBytes, nowMs, isRestricting] of [
    [0.5 * QUOTA, 14_999, true],
    [QUOTA, 20_000, true],
    [QUOTA - 1, 22_000, false],
  ] as const) {
    file.sizeBytes = sizeBytes;
    guard.review(nowMs);
    assert.equal(guard.isRestricting, isRestricting);
  }
});

test("the culprit is chosen by recent growth, or by size after a slow leak or a restart", () => {
  const recent = member();
  recent.fill("/registry/pods/", 70);
  for (let hour = 0; hour < 6; hour++) recent.trend.sample(hour * 3_600_000);
  recent.fill(WIDGETS, 25);
  assert.deepEqual(recent.culprits(), [WIDGETS]);

  const slow = member();
  slow.fill(WIDGETS, 80);
  slow.fill("/registry/pods/", 15);
  for (let hour = 0; hour < 6; hour++) slow.trend.sample(hour * 3_600_000);
  slow.fill("/registry/secrets/", 2);
  assert.deepEqual(slow.culprits(), [WIDGETS]);
});

test("a write that fits below the quota is admitted immediately, even for a culprit or an event", () => {
  const { file, guard, put, fill, culprits } = member();
  fill(WIDGETS, 95);
  culprits();
  for (const key of [`${WIDGETS}a`, "/registry/events/a"]) {
    file.sizeBytes = QUOTA - (256 + key.length + 100);
    assert.notEqual(put(key, x(100)), "ok");
    assert.equal(put(key, x(99)), "ok");
  }
  assert.equal(guard.isRestricting, true);
});

test("a restriction lasts while writes do not fit into a file that is just below the quota", () => {
  const { file, guard, fill } = member();
  fill(WIDGETS, 95);
  file.sizeBytes = QUOTA - 1000;
  for (const nowMs of [0, 10_000]) guard.prepare(5000, nowMs);
  guard.review(24_000);
  assert.equal(guard.isRestricting, true);
  guard.review(25_000);
  assert.equal(guard.isRestricting, false);
});

test("the error message says when a resource is blamed only for its size", () => {
  const { trend, put, fill, culprits } = member();
  fill("/registry/secrets/", 93);
  fill("/registry/events/", 2);
  fill(WIDGETS, 4);
  for (let hour = 0; hour < 6; hour++) trend.sample(hour * 3_600_000);
  assert.deepEqual(culprits(), ["/registry/secrets/"]);
  assert.match(put("/registry/secrets/new", "v"), /blamed for its size alone/);
});

test("a saved blame is resumed, unless it is malformed, the file has free space, or the quota was raised", () => {
  const before = member();
  before.fill(WIDGETS, 95);
  before.culprits();
  const text = JSON.stringify(before.guard.blame);
  const blame = parseBlame(text)!;
  for (const [share, quotaBytes, isRefused] of [
    [0.95, QUOTA, true],
    [0.85, QUOTA, false],
    [0.95, 0.9 * QUOTA, false],
    [1.05, 0.9 * QUOTA, true],
  ] as const) {
    const { file, guard } = member();
    file.sizeBytes = share * QUOTA;
    guard.resume({ ...blame, quotaBytes }, 0);
    assert.equal(guard.isRestricting, isRefused);
  }
  for (const damaged of ["", "null", "{}", text.slice(0, -1), JSON.stringify({ ...blame, grown: [null] })])
    assert.equal(parseBlame(damaged), undefined);
});

test("leases count half but can be culprits, and free pages are not blamed on any resource", () => {
  for (const [leases, widgets, expected] of [
    [35, 60, [WIDGETS]],
    [95, 0, ["/registry/leases/"]],
    [2, 3, []],
  ] as const) {
    const { fill, culprits } = member();
    fill("/registry/leases/", leases);
    fill(WIDGETS, widgets);
    assert.deepEqual(culprits(), expected);
  }
});

test("a restricted resource may mark objects for deletion and shrink them, but only a few times per key", () => {
  const { store, put, fill, culprits } = member();
  fill(WIDGETS, 98);
  culprits();
  const key = `${WIDGETS}0`;
  assert.notEqual(put(key, x(9950)), "ok");
  assert.notEqual(put(key, x(9950, '{"deletionTimestamp":null}')), "ok");
  assert.notEqual(put(key, x(12_000, MARKED)), "ok");
  assert.notEqual(put(`${WIDGETS}new`, MARKED), "ok");
  const shrinking = Array.from({ length: 6 }, (_, i) => put(key, x(9940 - i)) === "ok");
  assert.deepEqual(shrinking, [true, true, true, true, false, false]);
  assert.equal(put(key, x(10_000, MARKED)), "ok");
  compactAll(store, store.revision);
  assert.equal(put(key, x(9000)), "ok");
});

test("a compressed object of a restricted resource can be marked for deletion, and only single puts are decompressed", () => {
  const { store, inflate, check, put, fill, culprits } = member();
  const key = `${WIDGETS}a`;
  const packed = (start: string): string => latin1(compressed(x(50_000, start)));
  fill(WIDGETS, 98);
  assert.equal(put(key, packed("{")), "ok");
  culprits();
  assert.equal(put("/registry/pods/a", packed("{")), "ok");
  assert.notEqual(put(`${WIDGETS}new`, packed(MARKED)), "ok");
  const success = Array.from({ length: 100 }, () => ({ requestPut: putOf(key, packed(MARKED)) }));
  assert.notEqual(check(RequestField.Txn, TxnRequest.encode({ success })), undefined);
  assert.equal(inflate.mock.callCount(), 0);
  putKey(store, "compact_rev_key", "1");
  compactAll(store, store.revision);
  assert.notEqual(put(key, packed('{"spec":"grown"}')), "ok");
  assert.equal(inflate.mock.callCount(), 1);
  assert.equal(put(key, packed(MARKED)), "ok");
  // A frame that cannot be decompressed is treated like an encrypted value.
  assert.equal(put(key, latin1(frame(7, new Uint8Array(200)))), "ok");
  assert.notEqual(put(key, latin1(frame(7, new Uint8Array(600)))), "ok");
});

test("a deletion timestamp is found in protobuf, and an encrypted object may grow a little", () => {
  const { store, put, fill, culprits } = member();
  fill("/registry/pods/", 98);
  const object = (metadataTag: string): string => `k8s\0\x0a\x00\x12\x04\x0a\x02${metadataTag}\x00`;
  putKey(store, "/registry/pods/a", object("\x42"));
  putKey(store, "/registry/pods/b", x(100, "k8s:enc:"));
  culprits();
  assert.notEqual(put("/registry/pods/a", object("\x42")), "ok");
  assert.notEqual(put("/registry/pods/a", x(20, "k8s\0\x12\xff")), "ok");
  assert.equal(put("/registry/pods/a", object("\x4a")), "ok");
  assert.notEqual(put("/registry/pods/b", x(1000, "k8s:enc:")), "ok");
  assert.equal(put("/registry/pods/b", x(116, "k8s:enc:")), "ok");
});

test("marking objects for deletion stops at half the reserve, and resumes after a compaction", () => {
  const { store, put, fill, culprits } = member();
  fill(WIDGETS, 100);
  culprits();
  let marked = 0;
  while (put(`${WIDGETS}${marked}`, x(9990, MARKED)) === "ok") marked++;
  assert.equal(marked, 12);
  compactAll(store, store.revision);
  assert.equal(put(`${WIDGETS}${marked}`, x(9990, MARKED)), "ok");
});

test("puts count in any branch at any depth, deletions are admitted, and an unauthorized caller sees no sizes", () => {
  const { check, fill, culprits } = member();
  fill(WIDGETS, 98);
  culprits();
  const requestPut = putOf(`${WIDGETS}new`, "v");
  const nested = TxnRequest.encode({ failure: [{ requestTxn: { success: [{ requestPut }] } }] });
  assert.equal(check(RequestField.Txn, nested)!.code, GrpcCode.ResourceExhausted);
  assert.equal(check(RequestField.Txn, nested, false)!.message, NO_SPACE);
  const deletion = TxnRequest.encode({ success: [{ requestDeleteRange: { key: requestPut.key } }] });
  assert.equal(check(RequestField.Txn, deletion), undefined);
});

test("a culprit's write that exceeds the whole reserve is rejected without raising the alarm", () => {
  const { file, admission, fill } = member();
  fill(WIDGETS, 95);
  file.sizeBytes = 0.96 * QUOTA;
  assert.equal(admission.willRefuse(txnOf(putOf(`${WIDGETS}big`, x(400_000))), 0), true);
  assert.equal(admission.willRefuse(txnOf(putOf("/registry/pods/big", x(400_000))), 0), false);
});

test("free pages use up neither the quota nor the reserve, until the file is three times as large", () => {
  const { file, guard } = member();
  const judge = (data: number, size: number): boolean[] => {
    Object.assign(file, { sizeBytes: size * QUOTA, freeBytes: (size - data) * QUOTA });
    return [guard.exceedsQuota(1000), guard.hasSpace(1000)];
  };
  assert.deepEqual(judge(0.99, 2.99), [false, true]);
  assert.deepEqual(judge(0.5, 3), [true, true]);
  assert.deepEqual(judge(1.24, 3), [true, true]);
  assert.deepEqual(judge(1.25, 1.25), [true, false]);
  assert.deepEqual(judge(0.5, 3.75), [true, false]);
});

test("a prefix quota rejects growth, sums a transaction's puts, and lets Kubernetes renew leases and delete objects", () => {
  const { put, check } = member();
  assert.equal(put("/a/lease", x(100, "k8s\0")), "ok");
  const success = ["/a/1", "/a/2"].map((key) => ({ requestPut: putOf(key, x(6000)) }));
  assert.match(check(RequestField.Txn, TxnRequest.encode({ success }))!.message, /--prefix-quota of 10 kB/);
  assert.equal(
    check(RequestField.Txn, TxnRequest.encode({ success: [success[0]!], failure: [success[1]!] })),
    undefined,
  );
  assert.equal(put("/a/1", x(9860)), "ok");
  assert.notEqual(put("/a/1", x(9900)), "ok");
  assert.equal(put("/a/1", x(9860)), "ok");
  assert.equal(put("/a/lease", x(150, "k8s\0")), "ok");
  assert.equal(put("/a/1", x(9960, MARKED)), "ok");
  assert.equal(put("/ab", x(20_000)), "ok");
});

test("in report mode a write beyond a prefix quota is counted and admitted", () => {
  const { put, prefixQuota } = member({ enforcesPrefixQuotas: false });
  assert.equal(put("/a/1", x(20_000)), "ok");
  assert.equal(prefixQuota.exceededWrites, 1);
});

test("malformed and contradictory prefix quotas are rejected with a reason", () => {
  for (const [items, cause] of [
    ["/a/", /must be PREFIX=SIZE/],
    ["=1MB", /must be PREFIX=SIZE/],
    ["/a/=1MB, /b/=1MB", /space around/],
    ["/a/=50KB /b/=30KB", /several limits; separate them with commas/],
    ["/a/=5MB;/b/=3MB", /several limits/],
    ["/a/=5MB/b/=3MB", /several limits/],
    ["a=5000\nb=3000", /several limits/],
    ["/a/ /b/=3MB", /several limits/],
    ["/a/==5MB", /doubled "="/],
    ["/a/*=5MB", /no wildcard here; remove it/],
    ["/shard=1/=5MB,/my app/=5MB", /accepted/],
    ["/a/=much", /invalid size/],
    ["/a/=-1", /invalid size/],
    ["/a/=0", /above 0/],
    ["/a/=2GB", /exceeds --quota-backend-bytes/],
    ["/a/=1MB,/a/=2MB", /twice/],
    ["/a/=1MB,/a/b/=2MB", /"\/a\/b\/=2MB" exceeds "\/a\/=1MB"/],
  ] as const) {
    const parsed = parsePrefixLimits(items.split(","), 1e9);
    assert.match(parsed.ok ? "accepted" : parsed.reason, cause);
  }
  const parsed = parsePrefixLimits(["/é=/=1KiB"]);
  assert.deepEqual(parsed.ok && parsed.limits.map(({ prefix, limitBytes }) => [prefix, limitBytes]), [
    ["/\xc3\xa9=/", 1024],
  ]);
});

test("the forecast names the fastest-growing resource, and ignores steady churn and short bursts", () => {
  const { store, trend } = member();
  const forecast = (nowMs: number) =>
    trend.forecast({ sizeBytes: 0, inUseBytes: store.usage.storedBytes, quotaBytes: QUOTA }, nowMs);
  const run = (fromSeconds: number, write: (seconds: number) => void): number => {
    for (let seconds = fromSeconds; seconds < fromSeconds + 1200; seconds += 20) {
      putKey(store, "/registry/leases/a", x(1000));
      write(seconds);
      if (seconds % 300 === 0) compactAll(store, store.revision);
      trend.sample(1000 * seconds);
      if (seconds < 600) assert.equal(forecast(1000 * seconds), undefined);
    }
    return 1000 * (fromSeconds + 1180);
  };
  assert.equal(forecast(run(0, () => undefined)), undefined);
  const { resource, seconds } = forecast(run(1200, (at) => putKey(store, `${WIDGETS}${at}`, x(2000))))!;
  assert.equal(resource.name, WIDGETS);
  assert.equal(Math.round(seconds / 3600), 2);
});

test("under any API server prefix, even without compact_rev_key, only the culprit and events are rejected", () => {
  for (const root of ["/registry/prod/", "/default_tenant/", "/b/c/d/"]) {
    const { store, put, fill, culprits } = member();
    store.deleteKeys(["compact_rev_key"]);
    fill(`${root}example.com/widgets/ns/`, 95);
    for (const each of [root, "/other/"]) putKey(store, `${each}namespaces/kube-system`, "v");
    Array.from(discoverAllRoots(store));
    assert.deepEqual(culprits(), [`${root}example.com/widgets/`]);
    for (const key of [`${root}leases/ns/a`, `${root}a.io/events/ns/a`, "/other/example.com/widgets/ns/a"])
      assert.equal(put(key, "v"), "ok", key);
    assert.match(put(`${root}events/ns/a`, "v"), /this resource is refused/);
  }
});

test("a blame that lists a whole API server is recomputed once its root is known, also if an older release saved it", () => {
  const { store, guard, put, fill, culprits } = member();
  fill("/registry/prod/secrets/ns/", 95);
  assert.deepEqual(culprits(), ["/registry/prod/"]);
  const whole = [{ prefix: "/registry/prod/", bytes: QUOTA }];
  const released = JSON.stringify({ quotaBytes: QUOTA, grown: whole, large: [], start: whole, unlistedBytes: 0 });
  putKey(store, "/registry/prod/namespaces/kube-system", "v");
  Array.from(discoverAllRoots(store));
  assert.equal(put("/registry/prod/leases/ns/a", "v"), "ok");
  guard.resume(parseBlame(released)!, 0);
  assert.deepEqual(
    guard.culprits.map(({ name }) => name),
    ["/registry/prod/secrets/"],
  );
});
