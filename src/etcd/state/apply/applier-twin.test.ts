/**
 * Members must apply the same entries identically, however many steps they take, whether or not a caller is waiting,
 * and wherever they restart.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { Dice, RANDOM_LEASES, RandomRequests } from "../../../../test/support/kv-requests.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { MapTokenKeeper } from "../../../../test/support/token-keeper.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { PermissionType } from "../../../base/proto/generated/auth.ts";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { AlarmStore } from "../alarm/alarm-store.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { inOneBuffer } from "../kv/encoded-chunks.ts";
import { checkTxnRequest } from "../kv/request-validation.ts";
import { ResponseHeaderEncoder } from "../kv/response-header.ts";
import { Lessor } from "../lease/lessor.ts";
import { RaftCluster } from "../membership/cluster.ts";
import { Bucket } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import { StoreRestore } from "../mvcc/store-restore.ts";
import { StoredEntry } from "../mvcc/stored-entry.ts";
import { Applier } from "./applier.ts";
import { BackendQuota } from "./quota-cost.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "./raft-request.ts";

const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });

interface Outcome {
  readonly outcome: string;
  /** The response, or undefined if no caller is waiting for it. */
  readonly answer: string | undefined;
}

class Member {
  readonly #keysPerStep: number;
  backend: MemoryBackend;
  store!: Store;
  lessor!: Lessor;
  auth!: AuthStore;
  #applier!: Applier;

  constructor(keysPerStep: number) {
    this.#keysPerStep = keysPerStep;
    this.backend = new MemoryBackend();
    this.start();
  }

  start(): void {
    this.backend = this.backend.crash();
    const { backend } = this;
    this.lessor = new Lessor({ backend, minTtlSeconds: 2, checkpointIntervalMs: 1000 });
    for (const _ of this.lessor.load(2));
    const restore = new StoreRestore({ backend, leases: this.lessor, crc32c });
    backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, kv) => assert.ok(restore.add(StoredEntry.of(key, kv))));
    const { store, orphans } = wholeJob(restore.finish(3));
    assert.deepEqual(orphans, []);
    this.store = store;
    this.auth = new AuthStore(backend, new MapTokenKeeper());
    this.#applier = new Applier({
      store,
      lessor: this.lessor,
      auth: this.auth,
      alarms: new AlarmStore(backend),
      cluster: new RaftCluster({ localId: 1n, clusterId: 1n, backend }),
      quota: new BackendQuota(-1),
      keysPerStep: this.#keysPerStep,
      header,
    });
    backend.endBatch();
  }

  /** Applies an entry. Returns undefined if `between` stopped it before its last step. */
  apply(payload: Uint8Array, wanted: boolean, index: number, between: () => boolean): Outcome | undefined {
    const request = new RaftRequestReader();
    request.read(payload);
    for (;;) {
      const result = this.#applier.apply(request, payload, wanted, { index, nowMs: index * 10 });
      this.backend.endBatch();
      if (!result.isUnfinished) {
        const { error, revision, events, response } = result;
        const changes = itemsOf(events).map((e) => `${e.key} ${e.isDelete} ${e.modRevision}.${e.subRevision}`);
        const answer = wanted && error === undefined ? latin1(inOneBuffer(response ?? EMPTY_BYTES)) : undefined;
        return { outcome: [error?.kind ?? "ok", revision, ...changes].join(), answer };
      }
      if (!between()) return undefined;
    }
  }

  finishCompactions(): void {
    for (let i = 0; this.store.compaction !== undefined; i++) {
      assert.ok(i < 100_000);
      compactionStep(this.store, 10);
      this.backend.endBatch();
    }
    assert.equal(this.store.index.check(), undefined);
  }

  dump(): string[] {
    const entries: string[] = [];
    for (const bucket of Object.values(Bucket))
      this.backend.scan(bucket, EMPTY_BYTES, undefined, (key, value) => {
        entries.push(`${bucket} ${Buffer.from(key).toString("hex")} ${Buffer.from(value).toString("hex")}`);
      });
    for (const id of RANDOM_LEASES) entries.push(`${id}: ${[...(this.lessor.lookup(id)?.keys ?? [])].sort().join()}`);
    return entries;
  }
}

const USERS = ["root", "u1", "u2"];
const ROLES = ["root", "r1", "r2"];

function entryOf(dice: Dice, requests: RandomRequests, member: Member): [RequestField, Uint8Array] {
  const { store, auth } = member;
  const name = dice.pick(USERS);
  const role = dice.pick(ROLES);
  const id = dice.pick(RANDOM_LEASES);
  const kind = dice.below(100);
  if (kind < 35) return [RequestField.Put, PutRequest.encode(requests.put())];
  if (kind < 55) {
    const txn = requests.txn(2);
    try {
      checkTxnRequest(txn, 128);
    } catch (error) {
      if (error instanceof EtcdError) return entryOf(dice, requests, member);
      throw error;
    }
    return [RequestField.Txn, TxnRequest.encode(txn)];
  }
  if (kind < 62) return [RequestField.DeleteRange, DeleteRangeRequest.encode(requests.deletion())];
  if (kind < 65) {
    // Avoid a compaction at revision 0, which no client requests: a restart would forget it, as in etcd.
    const revision = Math.max(1, store.revision - dice.below(10));
    return [RequestField.Compaction, CompactionRequest.encode({ revision, physical: false })];
  }
  if (kind < 75) return [RequestField.LeaseGrant, LeaseGrantRequest.encode({ id, ttl: dice.below(100) })];
  if (kind < 80) return [RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id })];
  if (kind < 82) {
    const checkpoints = [{ id, remainingTTL: dice.below(50) }];
    return [RequestField.LeaseCheckpoint, LeaseCheckpointRequest.encode({ checkpoints })];
  }
  if (kind < 84) {
    const alarm = {
      action: dice.chance(15) ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE,
      memberID: 1n,
      alarm: dice.chance(50) ? AlarmType.NOSPACE : AlarmType.CORRUPT,
    };
    return [RequestField.Alarm, AlarmRequest.encode(alarm)];
  }
  if (kind < 86) return [RequestField.AuthUserAdd, AuthUserAddRequest.encode({ name, options: { noPassword: true } })];
  if (kind < 87) return [RequestField.AuthUserDelete, AuthUserDeleteRequest.encode({ name })];
  if (kind < 89) return [RequestField.AuthUserGrantRole, AuthUserGrantRoleRequest.encode({ user: name, role })];
  if (kind < 91) return [RequestField.AuthRoleAdd, AuthRoleAddRequest.encode({ name: role })];
  if (kind < 92) return [RequestField.AuthRoleDelete, AuthRoleDeleteRequest.encode({ role })];
  if (kind < 97) {
    const perm = { permType: PermissionType.READWRITE, key: dice.pick(requests.keys), rangeEnd: utf8("z") };
    return [RequestField.AuthRoleGrantPermission, AuthRoleGrantPermissionRequest.encode({ name: role, perm })];
  }
  return auth.enabled || dice.chance(50)
    ? [RequestField.AuthDisable, AuthDisableRequest.encode({})]
    : [RequestField.AuthEnable, AuthEnableRequest.encode({})];
}

test("members end in the same state whether they apply in one step or many, and wherever they restart", async (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  const dice = new Dice(seed);
  let restartsWithinWrites = 0;
  for (let round = 0; round < Number(process.env.ROUNDS ?? 10); round++) {
    const quick = new Member(1e9);
    const slow = new Member(1 + dice.below(4));
    const model = {
      get revision() {
        return quick.store.revision;
      },
      get compactRevision() {
        return quick.store.compactRevision;
      },
      inRange: () => [],
    };
    const requests = new RandomRequests(dice, model, 3 + dice.below(30));
    for (let index = 1; index <= 300; index++) {
      const where = `SEED=${seed}, round ${round}, entry ${index}`;
      const [field, body] = entryOf(dice, requests, quick);
      const username = dice.pick(USERS);
      const revision = quick.auth.revision - (dice.chance(5) ? 1 : 0);
      const identity = quick.auth.enabled && dice.chance(95) ? { username, revision } : undefined;
      const payload = encodeRaftRequest(field, body, BigInt(index), identity);
      const expected = quick.apply(payload, dice.chance(50), index, () => assert.fail("one turn is enough"))!;
      const wanted = dice.chance(50);
      let found: Outcome | undefined;
      for (;;) {
        found = slow.apply(payload, wanted, index, () => {
          if (dice.chance(20)) compactionStep(slow.store, 3);
          slow.backend.endBatch();
          return !dice.chance(10);
        });
        if (found !== undefined) break;
        restartsWithinWrites++;
        await slow.backend.commit();
        slow.start();
      }
      assert.equal(found.outcome, expected.outcome, where);
      if (found.answer !== undefined && expected.answer !== undefined)
        assert.equal(found.answer, expected.answer, where);
      // The leader's local lease operations must not affect the replicated state.
      if (dice.chance(2)) quick.lessor.promote(1000, index * 10, 1);
      if (dice.chance(30)) quick.lessor.orderSome();
      if (dice.chance(2)) quick.lessor.demote();
      if (dice.chance(10)) quick.lessor.tick(index * 10);
      if (dice.chance(10)) quick.lessor.renew(dice.pick(RANDOM_LEASES), index * 10);
      if (dice.chance(10)) compactionStep(slow.store, 3);
      slow.backend.endBatch();
      if (dice.chance(2)) {
        await slow.backend.commit();
        slow.start();
      }
      if (dice.chance(2)) quick.finishCompactions();
    }
    quick.finishCompactions();
    slow.finishCompactions();
    assert.deepEqual(slow.dump(), quick.dump(), `SEED=${seed}, round ${round}`);
  }
  assert.ok(restartsWithinWrites > 0);
});
