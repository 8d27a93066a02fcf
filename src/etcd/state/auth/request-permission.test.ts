import assert from "node:assert/strict";
import { beforeEach, type TestContext, test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { MapTokenKeeper } from "../../../../test/support/token-keeper.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { utf8 } from "../../../base/bytes.ts";
import { Permission, PermissionType } from "../../../base/proto/generated/auth.ts";
import {
  AuthUserAddRequest,
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { LeaseKeys } from "../lease/lease-keys.ts";
import type { AuthInfo } from "./auth-info.ts";
import { AuthStore } from "./auth-store.ts";
import {
  refuseDeleteRange,
  refuseLeaseRead,
  refuseLeaseRenew,
  refuseLeaseWrite,
  refusePut,
  refuseRange,
  refuseTxn,
} from "./request-permission.ts";

let store: AuthStore;
const attached = new Map([
  [1n, leaseKeys("rw")],
  [2n, leaseKeys("rw", "ro")],
  [3n, leaseKeys("secret")],
  [4n, leaseKeys()],
]);
const keysOf = (lease: bigint) => attached.get(lease);
function leaseKeys(...keys: string[]): LeaseKeys {
  const all = new LeaseKeys();
  for (const key of keys) all.add(key);
  return all;
}
const foo = () => ({ username: "foo", revision: store.revision });
const refusedRead = (
  auth: AuthStore,
  caller: AuthInfo | undefined,
  keys: typeof keysOf,
  leases: readonly bigint[],
): string | undefined => wholeJob(refuseLeaseRead(auth.access, caller, keys, leases, 1000));
const root = () => ({ username: "root", revision: store.revision });
const anonymous = { username: "", revision: 0 };

/** User foo may read and write "rw", read "ro", write "wo". */
beforeEach(() => {
  store = new AuthStore(new MemoryBackend(), new MapTokenKeeper());
  for (const name of ["root", "foo"]) store.addUser(AuthUserAddRequest.create({ name, options: { noPassword: true } }));
  store.grantRole("root", "root");
  store.addRole("r");
  const grant = (permType: PermissionType, key: string) =>
    store.grantPermission("r", Permission.create({ permType, key: utf8(key) }));
  grant(PermissionType.READWRITE, "rw");
  grant(PermissionType.READ, "ro");
  grant(PermissionType.WRITE, "wo");
  store.grantRole("foo", "r");
  assert.equal(store.enable(), undefined);
});

const range = (key: string, rangeEnd = "") => RangeRequest.create({ key: utf8(key), rangeEnd: utf8(rangeEnd) });
const put = (key: string, lease = 0n, prevKv = false) => PutRequest.create({ key: utf8(key), lease, prevKv });
const remove = (key: string, prevKv = false) => DeleteRangeRequest.create({ key: utf8(key), prevKv });

test("reads need read permission, and writes need write permission", () => {
  assert.equal(refuseRange(store.access, foo(), range("ro")), undefined);
  assert.equal(refuseRange(store.access, foo(), range("wo")), "PermissionDenied");
  assert.equal(refuseRange(store.access, foo(), range("ro", "rz")), "PermissionDenied");
  assert.equal(refusePut(store.access, foo(), keysOf, put("wo")), undefined);
  assert.equal(refusePut(store.access, foo(), keysOf, put("ro")), "PermissionDenied");
  assert.equal(refuseDeleteRange(store.access, foo(), remove("wo")), undefined);
  assert.equal(refuseDeleteRange(store.access, foo(), remove("ro")), "PermissionDenied");
});

test("a write that asks for the previous value needs permission to read the key", () => {
  assert.equal(refusePut(store.access, foo(), keysOf, put("wo", 0n, true)), "PermissionDenied");
  assert.equal(refusePut(store.access, foo(), keysOf, put("rw", 0n, true)), undefined);
  assert.equal(refuseDeleteRange(store.access, foo(), remove("wo", true)), "PermissionDenied");
  assert.equal(refuseDeleteRange(store.access, foo(), remove("rw", true)), undefined);
});

test("attaching a key to a lease needs write permission on all of the lease's keys", () => {
  assert.equal(refusePut(store.access, foo(), keysOf, put("wo", 1n)), undefined);
  assert.equal(refusePut(store.access, foo(), keysOf, put("wo", 2n)), "PermissionDenied");
  assert.equal(refusePut(store.access, foo(), keysOf, put("wo", 4n)), undefined, "no keys yet");
  assert.equal(
    refusePut(store.access, foo(), keysOf, put("wo", 99n)),
    undefined,
    "no such lease: the put fails on its own",
  );
  assert.equal(refusePut(store.access, root(), keysOf, put("wo", 3n)), undefined);
});

test("a txn needs permission for its compares and both branches, including nested ones", () => {
  const get = (key: string) => RequestOp.create({ requestRange: range(key) });
  const set = (key: string) => RequestOp.create({ requestPut: put(key) });
  const drop = (key: string, prevKv = false) => RequestOp.create({ requestDeleteRange: remove(key, prevKv) });
  const nest = (txn: TxnRequest) => RequestOp.create({ requestTxn: txn });
  const compare = (key: string) => Compare.create({ key: utf8(key) });
  const judge = (txn: Parameters<typeof TxnRequest.create>[0], caller = foo()) =>
    refuseTxn(store.access, caller, keysOf, TxnRequest.create(txn));
  assert.equal(
    judge({ compare: [compare("ro")], success: [get("ro"), set("wo")], failure: [drop("rw", true)] }),
    undefined,
  );
  assert.equal(judge({ compare: [compare("wo")] }), "PermissionDenied");
  assert.equal(judge({ compare: [compare("ro")], success: [get("ro"), get("wo")] }), "PermissionDenied");
  assert.equal(judge({ success: [get("ro")], failure: [get("ro"), set("ro")] }), "PermissionDenied");
  assert.equal(judge({ failure: [drop("wo", true)] }), "PermissionDenied");
  assert.equal(
    judge({ success: [nest(TxnRequest.create({ failure: [nest(TxnRequest.create({ success: [set("ro")] }))] }))] }),
    "PermissionDenied",
  );
  for (const requestPut of [put("wo", 0n, true), put("wo", 2n)]) {
    const success = [RequestOp.create({ requestPut })];
    assert.equal(judge({ success }), "PermissionDenied");
    assert.equal(judge({ success: [nest(TxnRequest.create({ success }))] }), "PermissionDenied");
  }
  assert.equal(judge({ success: [RequestOp.create()] }), undefined, "an empty op needs nothing");
  assert.equal(judge({ success: [set("secret")] }, root()), undefined);
  assert.equal(judge({ success: [set("rw")] }, anonymous), "UserEmpty");
});

test("lease requests need permission on all of the lease's keys", () => {
  assert.equal(refuseLeaseWrite(store.access, foo(), keysOf, 1n), undefined);
  assert.equal(refuseLeaseWrite(store.access, foo(), keysOf, 2n), "PermissionDenied");
  assert.equal(refuseLeaseWrite(store.access, foo(), keysOf, 99n), undefined);
  assert.equal(refuseLeaseRenew(store.access, undefined, keysOf, 4n), "UserEmpty");
  assert.equal(refuseLeaseRenew(store.access, foo(), keysOf, 3n), "PermissionDenied");
  assert.equal(refusedRead(store, foo(), keysOf, [1n, 2n]), undefined);
  assert.equal(refusedRead(store, foo(), keysOf, [1n, 3n]), "PermissionDenied");
  assert.equal(refusedRead(store, undefined, keysOf, []), "UserEmpty");
  assert.equal(refusedRead(store, root(), keysOf, [3n]), undefined);
});

test("read permission on the keys of leases is checked in slices, and sees concurrent changes", () => {
  const leases = new Map([
    [1n, leaseKeys("rw", "ro")],
    [2n, leaseKeys("rw", "ro", "rw")],
  ]);
  const check = (during: () => void): string | undefined =>
    wholeJob(
      refuseLeaseRead(store.access, foo(), (lease) => leases.get(lease), [1n, 2n], 1),
      during,
    );
  let slices = 1;
  assert.equal(
    check(() => slices++),
    undefined,
  );
  assert.equal(slices, 5);
  assert.equal(
    check(() => leases.get(2n)!.add("secret")),
    "PermissionDenied",
  );
});

test("without authentication everything is allowed", () => {
  store.disable();
  assert.equal(refusePut(store.access, anonymous, keysOf, put("secret", 3n, true)), undefined);
  assert.equal(
    refuseTxn(
      store.access,
      anonymous,
      keysOf,
      TxnRequest.create({ compare: [Compare.create({ key: utf8("secret") })] }),
    ),
    undefined,
  );
  assert.equal(refuseLeaseRenew(store.access, undefined, keysOf, 3n), undefined);
  assert.equal(refusedRead(store, undefined, keysOf, [3n]), undefined);
});

test("the keys of a lease are checked once per transaction", () => {
  const asked: bigint[] = [];
  const noting = (lease: bigint) => {
    asked.push(lease);
    return keysOf(lease);
  };
  const puts = [1n, 1n, 4n].map((lease) => RequestOp.create({ requestPut: put("rw", lease) }));
  const nested = RequestOp.create({ requestTxn: TxnRequest.create({ success: puts }) });
  const refusal = refuseTxn(store.access, foo(), noting, TxnRequest.create({ success: puts, failure: [nested] }));
  assert.deepEqual([refusal, asked], [undefined, [1n, 4n]]);
  puts.push(RequestOp.create({ requestPut: put("rw", 2n) }));
  assert.equal(refuseTxn(store.access, foo(), noting, TxnRequest.create({ success: puts })), "PermissionDenied");
});

test("once a user may write a lease's keys, only newly attached keys are checked until permissions change", () => {
  let looks = 0;
  const refusePutOnly = store.access.refusePut.bind(store.access);
  store.access.refusePut = (caller, key) => {
    looks++;
    return refusePutOnly(caller, key);
  };
  store.grantPermission(
    "r",
    Permission.create({ permType: PermissionType.WRITE, key: utf8("k"), rangeEnd: utf8("l") }),
  );
  const keys = leaseKeys(...Array.from({ length: 1000 }, (_, i) => `k${i}`));
  const looksOf = (caller = foo(), expected?: string): number => {
    looks = 0;
    assert.equal(
      refuseLeaseWrite(store.access, caller, () => keys, 1n),
      expected,
    );
    return looks;
  };
  assert.deepEqual([looksOf(), looksOf()], [1000, 0]);
  keys.add("k1000");
  assert.deepEqual([looksOf(), looksOf()], [1, 0]);
  keys.add("secret");
  assert.deepEqual([looksOf(foo(), "PermissionDenied"), looksOf(foo(), "PermissionDenied")], [1, 1]);
  keys.delete("secret");
  assert.deepEqual([looksOf(), looksOf()], [0, 0]);
  const before = foo();
  store.addRole("other");
  looksOf(before, "AuthOldRevision");
  assert.deepEqual([looksOf(), looksOf()], [1001, 0]);
  looksOf(before, "AuthOldRevision");
  store.revokePermission("r", utf8("k"), utf8("l"));
  looksOf(foo(), "PermissionDenied");
});

test("one user's cached permission on a lease does not apply to another user", () => {
  store.addUser(AuthUserAddRequest.create({ name: "bar", options: { noPassword: true } }));
  const keys = leaseKeys("rw");
  const refusal = (username: string) =>
    refuseLeaseWrite(store.access, { username, revision: store.revision }, () => keys, 1n);
  assert.deepEqual(["foo", "bar", "foo"].map(refusal), [undefined, "PermissionDenied", undefined]);
});

/**
 * Sets up the users "ann" and "ben", who may write from "k" to "l", and a lease with 100 such keys. A check returns its
 * result and the number of keys that it examined.
 */
function sharedLease(t: TestContext): { keys: LeaseKeys; check: (username: string) => string } {
  store.grantPermission(
    "r",
    Permission.create({ permType: PermissionType.WRITE, key: utf8("k"), rangeEnd: utf8("l") }),
  );
  for (const name of ["ann", "ben"]) {
    store.addUser(AuthUserAddRequest.create({ name, options: { noPassword: true } }));
    store.grantRole(name, "r");
  }
  const keys = leaseKeys(...Array.from({ length: 100 }, (_, i) => `k${i}`));
  const { mock } = t.mock.method(store.access, "refusePut");
  const check = (username: string): string => {
    mock.resetCalls();
    const refusal = refuseLeaseWrite(store.access, { username, revision: store.revision }, () => keys, 1n);
    return `${refusal ?? "allowed"} ${mock.callCount()}`;
  };
  return { keys, check };
}

test("users who alternate on a lease are each checked only for the keys attached since their own last check", (t) => {
  const { keys, check } = sharedLease(t);
  assert.deepEqual(["ann", "ben", "ann", "ben"].map(check), ["allowed 100", "allowed 100", "allowed 0", "allowed 0"]);
  keys.add("k100");
  assert.equal(check("ann"), "allowed 1");
  keys.add("k101");
  assert.deepEqual(["ann", "ann", "ben", "ben"].map(check), ["allowed 1", "allowed 0", "allowed 2", "allowed 0"]);
  store.revokeRole("ben", "r");
  assert.deepEqual(["ann", "ben"].map(check), ["allowed 102", "PermissionDenied 1"]);
});

test("a user who was denied a lease because of one key is checked for that key first, while it is attached", (t) => {
  const { keys, check } = sharedLease(t);
  keys.add("secret");
  keys.add("secret too");
  assert.deepEqual(["ann", "ann"].map(check), ["PermissionDenied 101", "PermissionDenied 1"]);
  keys.delete("secret");
  assert.deepEqual(["ann", "ann"].map(check), ["PermissionDenied 101", "PermissionDenied 1"]);
  keys.delete("secret too");
  assert.deepEqual(["ann", "ann"].map(check), ["allowed 100", "allowed 0"]);
});
