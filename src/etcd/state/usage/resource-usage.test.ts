import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { compactAll, putKey } from "../../../../test/support/store-steps.ts";
import { assertUsageEqualsScan } from "../../../../test/support/usage-scan.ts";
import { EMPTY_BYTES, latin1Bytes } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { Bucket } from "../mvcc/backend.ts";
import { StagedWrite } from "../mvcc/staged-write.ts";
import { Store } from "../mvcc/store.ts";
import { StoreRestore } from "../mvcc/store-restore.ts";
import { StoredEntry } from "../mvcc/stored-entry.ts";
import { prefixText, resourcePrefixLength } from "./resource-prefix.ts";
import { NOT_LIVE, RESOURCES_MAX, ResourceUsage } from "./resource-usage.ts";
import { discoverAllRoots, discoverRoots } from "./root-discovery.ts";

const WATCHED = ["/a/", "/registry/p", "x"];

function newStore(): Store {
  return new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c, watchedPrefixes: WATCHED });
}

function finished<T>(steps: Generator<void, T, void>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

function reopened({ backend, leases }: Store): Store {
  const restore = new StoreRestore({ backend, leases, crc32c, watchedPrefixes: WATCHED });
  backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => restore.add(StoredEntry.of(key, value)));
  const { store } = finished(restore.finish(100));
  finished(discoverAllRoots(store));
  return store;
}

test("a key belongs to its Kubernetes resource, or to its leading path segments", () => {
  for (const marked of [
    "/registry/pods/|default/web.1",
    "/registry/example.com/widgets/|ns/a",
    "/registry/services/specs/|ns/a",
    "/registry/|health",
    "/tenant.1/registry/pods/|ns/a",
    "/tenant/registry/example.com/widgets/|ns/a",
    "/a/b.c/d.e/|f/g",
    "app/config/|a/b",
    "app/|config",
    "/|a",
    "|compact_rev_key",
    `/a/|${"b".repeat(1000)}/c`,
  ])
    assert.equal(resourcePrefixLength(marked.replace("|", "")), marked.indexOf("|"), marked);
});

test("resource names escape control characters and invalid UTF-8, and stay distinct", () => {
  assert.deepEqual(["/\x1b\xff/", "/\\xff/", "/\xc3\xa9/"].map(prefixText), ["/\\x1b\\xff/", "/\\\\xff/", "/é/"]);
});

test("the counts equal a scan after any puts, deletions, staged writes, compactions and restarts", async () => {
  const key = fc
    .tuple(fc.constantFrom("/a/", "/a/b/", "/registry/pods/", "/registry/x.io/y/", "x", "\xff/"), fc.nat(3))
    .map((parts) => parts.join(""));
  const kind = fc.constantFrom("put", "put", "delete", "staged", "compact", "restart");
  const steps = fc.array(fc.record({ kind, key, size: fc.nat(300) }), { maxLength: 60, size: "max" });
  const property = fc.property(steps, (all) => {
    let store = newStore();
    for (const step of all) {
      if (step.kind === "put") putKey(store, step.key, "v".repeat(step.size));
      else if (step.kind === "delete") store.deleteKeys([step.key]);
      else if (step.kind === "restart") store = reopened(store);
      else if (step.kind === "compact") compactAll(store, store.revision - (step.size % 3));
      else {
        const write = new StagedWrite(store);
        write.put(step.key, latin1Bytes(step.key), new Uint8Array(step.size), 0n);
        finished(write.delete([[store.index.get(step.key)!]]));
        write.finish();
      }
      store.backend.endBatch();
      assertUsageEqualsScan(store);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test("resources beyond the limit are counted as (other), and never in two places", () => {
  const store = newStore();
  putKey(store, "last", "v");
  const keys = Array.from({ length: RESOURCES_MAX + 49 }, (_, i) => `/junk/${i}/key`);
  for (const key of keys) putKey(store, key, "v");
  assert.equal(store.usage.other.liveKeys, 50);
  store.deleteKeys(keys.slice(0, 100));
  putKey(store, "last", "v");
  compactAll(store, store.revision);
  for (const key of keys) putKey(store, key, "longer");
  assertUsageEqualsScan(store);
  store.deleteKeys(keys);
  putKey(store, "last", "v");
  compactAll(store, store.revision);
  assert.deepEqual(
    store.usage.resources().map(({ name }) => name),
    ["(no prefix)"],
  );
});

test("a million prefixes neither grow the table beyond its limit nor displace Kubernetes resources", () => {
  const usage = new ResourceUsage();
  for (let i = 0; i < 1_000_000; i++) usage.put(`/junk/${i}/key`, 10, NOT_LIVE);
  usage.put("/registry/leases/ns/a", 10, NOT_LIVE);
  assert.equal(usage.resources().length, RESOURCES_MAX + 2);
  assert.equal(usage.other.liveKeys, 1_000_000 - RESOURCES_MAX);
  assert.equal(usage.resourceOf("/registry/leases/ns/b")!.name, "/registry/leases/");
});

const LANDMARK = "namespaces/kube-system";

function resourceNames(store: Store): string[] {
  finished(discoverAllRoots(store));
  assertUsageEqualsScan(store);
  return store.usage
    .resources()
    .map(({ name }) => name)
    .sort();
}

test("each API server gets its own resources, even if its keys precede its kube-system key, and after a restart", () => {
  const roots = [
    "/registry/",
    "/registry/prod/",
    "/registry/prod/eu/",
    "/default_tenant/",
    "/k8s/a.example/b/",
    "t/x/",
  ];
  const store = newStore();
  for (const key of ["example.com/widgets/ns/a", "services/specs/ns/a", LANDMARK, "leases/ns/a", "leases/ns/a"])
    for (const root of roots) putKey(store, root + key, "v");
  const paths = ["example.com/widgets/", "services/specs/", "namespaces/", "leases/"];
  const expected = roots.flatMap((root) => paths.map((path) => root + path)).sort();
  assert.deepEqual(resourceNames(store), expected);
  assert.deepEqual(resourceNames(reopened(store)), expected);
  const heartbeats = store.usage.resources().filter(({ role }) => role === "heartbeats");
  assert.deepEqual(heartbeats.map(({ name }) => name).sort(), roots.map((root) => `${root}leases/`).sort());
});

test("an object whose key ends in namespaces/kube-system does not split its resource", () => {
  const store = newStore();
  for (const key of [LANDMARK, `configmaps/${LANDMARK}`, "configmaps/leases/a"]) putKey(store, `/registry/${key}`, "v");
  assert.deepEqual(resourceNames(store), ["/registry/configmaps/", "/registry/namespaces/"]);
});

test("a hundred API servers with thirty resources each are all tracked individually", () => {
  const usage = new ResourceUsage();
  for (let tenant = 0; tenant < 100; tenant++) {
    usage.put(`/tenant-${tenant}/${LANDMARK}`, 10, NOT_LIVE);
    for (let i = 0; i < 30; i++) usage.put(`/tenant-${tenant}/resource-${i}/a`, 10, NOT_LIVE);
  }
  assert.equal(usage.other.liveKeys, 0);
});

test("the counts equal a scan while keys move to a new root during writes, compactions and restarts", async () => {
  const root = fc.constantFrom("/registry/", "/registry/prod/", "/registry/prod/eu/");
  const key = fc.tuple(root, fc.constantFrom(LANDMARK, "leases/n/a", "a.io/w/n/a", "pods/n/a")).map((p) => p.join(""));
  const kind = fc.constantFrom("put", "put", "put", "delete", "step", "step", "staged", "compact", "restart");
  const steps = fc.array(fc.record({ kind, key }), { maxLength: 60, size: "max" });
  let pausedMoves = 0;
  const property = fc.property(steps, (all) => {
    let store = newStore();
    // This many revisions use up one step of the move.
    for (let i = 0; i < 1000; i++) putKey(store, "/registry/prod/b/1", "v");
    putKey(store, `/registry/prod/${LANDMARK}`, "v");
    for (const step of all) {
      if (step.kind === "put") putKey(store, step.key, "v");
      else if (step.kind === "delete") store.deleteKeys([step.key]);
      else if (step.kind === "step") discoverRoots(store);
      else if (step.kind === "restart") store = reopened(store);
      else if (step.kind === "compact") compactAll(store, store.revision - 2);
      else {
        const write = new StagedWrite(store);
        write.put(step.key, latin1Bytes(step.key), new Uint8Array(1), 0n);
        discoverRoots(store);
        write.finish();
      }
      store.backend.endBatch();
      assertUsageEqualsScan(store);
      const { move } = store.usage.layout;
      if (move !== undefined && move.cursor !== move.root) pausedMoves++;
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 25 });
  assert.ok(pausedMoves > 0);
});
