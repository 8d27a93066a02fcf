/**
 * Applies committed requests to the state: each exactly once, in order, and identically on every member (etcd
 * server/etcdserver/apply).
 *
 * The checks run in etcd's order: alarms (CORRUPT, NOSPACE), authorization with the credentials in the request's
 * header, the quota, and then the request itself. A put that exceeds the quota is still executed, but returns NoSpace.
 * The member that proposed it then raises the alarm.
 *
 * All writes of a request go into the backend's open batch (the writes that become durable together, see `backend.ts`).
 * The caller adds the consistent index and ends the batch.
 */

import { assert } from "../../../base/assert.ts";
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import { EtcdError, etcdError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  DowngradeInfoSetRequest,
} from "../../../base/proto/generated/membership.ts";
import {
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  PutRequest,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { decodeIfValid } from "../../../base/proto/proto-error.ts";
import { parseVersion } from "../../../base/text/semver.ts";
import type { AlarmStore } from "../alarm/alarm-store.ts";
import type { AuthInfo } from "../auth/auth-info.ts";
import type { AuthStore } from "../auth/auth-store.ts";
import {
  type AttachedKeys,
  refuseDeleteRange,
  refuseLeaseWrite,
  refusePut,
  refuseTxn,
} from "../auth/request-permission.ts";
import type { Applied, WriteInSteps } from "../kv/applied.ts";
import { allBranchesOfDeepTxn, pathOfDeepTxn } from "../kv/deep-txn.ts";
import { applyDeleteRange, deletesMany, LongDeleteRange } from "../kv/delete-range.ts";
import type { EncodedResponse } from "../kv/encoded-chunks.ts";
import { applyPut } from "../kv/put.ts";
import type { ResponseHeaderEncoder } from "../kv/response-header.ts";
import { TxnInSteps } from "../kv/txn.ts";
import { LeaseRevocation } from "../lease/lease-revocation.ts";
import type { Lessor } from "../lease/lessor.ts";
import type { RaftCluster } from "../membership/cluster.ts";
import type { CompactionJob } from "../mvcc/compaction.ts";
import type { Store } from "../mvcc/store.ts";
import { NO_EVENTS, type WatchEvent } from "../mvcc/watch-event.ts";
import { applyAuth, authRequest } from "./auth-requests.ts";
import { type BackendQuota, countedBytes, LEASE_COST_BYTES, putCostBytes, txnCostBytes } from "./quota-cost.ts";
import { type RaftRequestReader, RequestField } from "./raft-request.ts";

/** The result of applying one request. */
export interface ApplyResult {
  /**
   * True if the request is unfinished. The caller must apply it again, now or in a later turn, before any other
   * request. Until then only `events` is valid: it holds upcoming changes, which may be encoded for watchers in advance
   * (`WatchHub.prepare`).
   */
  isUnfinished: boolean;
  /** The encoded response. Undefined if no caller is waiting for it, or the request was rejected. */
  response: EncodedResponse | undefined;
  error: EtcdError | undefined;
  /** The changes to deliver to watchers, made at {@link revision}. */
  events: Sequence<WatchEvent>;
  revision: number;
  /** The job for an accepted Compaction request. The caller must run its steps (`compaction.ts`). */
  compaction: CompactionJob | undefined;
  /** True if the cluster version was lowered (a downgrade), which requires a snapshot. */
  forceSnapshot: boolean;
}

/** The Raft log position and the time at which a request is applied. */
export interface EntryContext {
  /** Index of the entry. */
  index: number;
  /** Monotonic clock, milliseconds. */
  nowMs: number;
}

export interface ApplierParts {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly auth: AuthStore;
  readonly alarms: AlarmStore;
  readonly cluster: RaftCluster;
  readonly quota: BackendQuota;
  /** A write that deletes or compares more keys than this is spread over several turns. */
  readonly keysPerStep: number;
  readonly header: ResponseHeaderEncoder;
  /**
   * Supplies the memory limit for a write's response. It is copied to the store at the start of each request that has a
   * waiting caller.
   */
  readonly memory?: { readonly responseBytesMax: number };
}

export class Applier {
  readonly #parts: ApplierParts;
  readonly #result: ApplyResult = {
    isUnfinished: false,
    response: undefined,
    error: undefined,
    events: NO_EVENTS,
    revision: 0,
    compaction: undefined,
    forceSnapshot: false,
  };
  readonly #attachedKeys: AttachedKeys;
  /** The unfinished write, if one spans several turns. The next `apply` call continues it. */
  #write: { readonly steps: WriteInSteps; readonly isWithinQuota: boolean } | undefined;

  constructor(parts: ApplierParts) {
    this.#parts = parts;
    this.#attachedKeys = (lease) => parts.lessor.lookup(lease)?.keys;
  }

  /**
   * Applies the request in `payload`, which `request` has already parsed. The next call reuses the result object.
   * `wanted` is true if a caller on this member is waiting for the response. If it is false, read-only requests are
   * skipped.
   */
  apply(request: RaftRequestReader, payload: Uint8Array, wanted: boolean, entry: EntryContext): ApplyResult {
    const result = this.#result;
    result.isUnfinished = false;
    result.response = undefined;
    result.error = undefined;
    result.events = NO_EVENTS;
    result.revision = 0;
    result.compaction = undefined;
    result.forceSnapshot = false;
    try {
      if (this.#write === undefined) this.#dispatch(request, payload, wanted, entry);
      else this.#runStep(this.#write.steps, wanted, this.#write.isWithinQuota);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      result.error = error;
    }
    return result;
  }

  #dispatch(request: RaftRequestReader, payload: Uint8Array, wanted: boolean, { index, nowMs }: EntryContext): void {
    const { start, end, field } = request;
    const { store, memory } = this.#parts;
    if (wanted && memory !== undefined) store.responseBytesMax = memory.responseBytesMax;
    switch (field) {
      case RequestField.Put:
        this.#put(request, PutRequest.decode(payload, start, end), wanted);
        return;
      case RequestField.Txn:
        this.#txn(request, payload, wanted);
        return;
      case RequestField.DeleteRange:
        this.#deleteRange(request, DeleteRangeRequest.decode(payload, start, end), wanted);
        return;
      case RequestField.Range:
        // Only early releases of etcd proposed reads, so no caller on this member can be waiting for one.
        return;
      case RequestField.Compaction:
        this.#compact(CompactionRequest.decode(payload, start, end));
        return;
      case RequestField.LeaseGrant:
        this.#leaseGrant(LeaseGrantRequest.decode(payload, start, end), nowMs);
        return;
      case RequestField.LeaseRevoke:
        this.#leaseRevoke(request, LeaseRevokeRequest.decode(payload, start, end), wanted);
        return;
      case RequestField.LeaseCheckpoint:
        this.#leaseCheckpoint(LeaseCheckpointRequest.decode(payload, start, end), nowMs);
        return;
      case RequestField.Alarm: {
        const alarms = this.#parts.alarms.apply(AlarmRequest.decode(payload, start, end));
        this.#result.response = AlarmResponse.encode({ alarms });
        return;
      }
      case RequestField.ClusterVersionSet:
      case RequestField.ClusterMemberAttrSet:
      case RequestField.DowngradeInfoSet:
      case RequestField.DowngradeVersionTest:
        this.#cluster(field, payload, start, end);
        return;
      default:
        this.#auth(request, payload, wanted, index);
    }
  }

  #put(request: RaftRequestReader, put: PutRequest, wanted: boolean): void {
    const { store, auth, quota, header } = this.#parts;
    this.#refuseCorrupt();
    this.#refuseWithoutSpace();
    if (auth.enabled) throwRefusal(refusePut(auth.access, callerOf(request), this.#attachedKeys, put));
    const isWithinQuota = quota.hasSpace(countedBytes(store.backend), putCostBytes(put));
    this.#applied(applyPut(store, put, wanted ? header : undefined));
    if (!isWithinQuota) this.#result.error = etcdError("NoSpace");
  }

  #txn(request: RaftRequestReader, payload: Uint8Array, wanted: boolean): void {
    const { store, auth, quota, keysPerStep } = this.#parts;
    this.#refuseCorrupt();
    const { start, end } = request;
    // Undefined if the transaction is nested too deeply to decode recursively, or is malformed. `allBranchesOfDeepTxn`
    // handles the first case, and throws in the second.
    const shallow = decodeIfValid(TxnRequest, payload, start, end);
    const txn = shallow ?? allBranchesOfDeepTxn(payload.subarray(start, end));
    const cost = txnCostBytes(txn);
    if (cost > 0) this.#refuseWithoutSpace();
    if (auth.enabled) throwRefusal(refuseTxn(auth.access, callerOf(request), this.#attachedKeys, txn));
    const isWithinQuota = quota.hasSpace(countedBytes(store.backend), cost);
    const executed = shallow ?? pathOfDeepTxn(store, payload.subarray(start, end));
    this.#runStep(new TxnInSteps(store, executed, wanted, keysPerStep), wanted, isWithinQuota);
  }

  #deleteRange(request: RaftRequestReader, deletion: DeleteRangeRequest, wanted: boolean): void {
    const { store, auth, header, keysPerStep } = this.#parts;
    this.#refuseCorrupt();
    if (auth.enabled) throwRefusal(refuseDeleteRange(auth.access, callerOf(request), deletion));
    if (deletesMany(store, deletion, keysPerStep))
      this.#runStep(new LongDeleteRange(store, deletion, wanted, keysPerStep), wanted);
    else this.#applied(applyDeleteRange(store, deletion, wanted ? header : undefined));
  }

  /**
   * The permission is checked before the proposal and not here, because an etcd leader proposes its automatic
   * compactions without a user.
   */
  #compact({ revision }: CompactionRequest): void {
    const { store, header } = this.#parts;
    this.#refuseCorrupt();
    this.#result.compaction = store.scheduleCompaction(revision);
    this.#result.response = header.response(store.revision);
  }

  /** Runs the next step of a write. Most writes have only one step. */
  #runStep(steps: WriteInSteps, wanted: boolean, isWithinQuota = true): void {
    const result = this.#result;
    // Clear this first, so that an exception from the step aborts the write.
    this.#write = undefined;
    result.isUnfinished = !steps.step();
    if (result.isUnfinished) {
      this.#write = { steps, isWithinQuota };
      result.events = steps.takeNewEvents();
      return;
    }
    this.#applied(steps.finish(wanted ? this.#parts.header : undefined));
    if (!isWithinQuota) result.error = etcdError("NoSpace");
  }

  #applied(applied: Applied): void {
    const result = this.#result;
    result.response = applied.response;
    result.error = applied.error;
    result.events = applied.events;
    result.revision = applied.revision;
  }

  #refuseCorrupt(): void {
    if (this.#parts.alarms.isRaised(AlarmType.CORRUPT)) throw etcdError("Corrupt");
  }

  #refuseWithoutSpace(): void {
    if (this.#parts.alarms.isRaised(AlarmType.NOSPACE)) throw etcdError("NoSpace");
  }

  #leaseGrant(grant: LeaseGrantRequest, nowMs: number): void {
    const { store, lessor, quota, header } = this.#parts;
    this.#refuseCorrupt();
    this.#refuseWithoutSpace();
    const isWithinQuota = quota.hasSpace(countedBytes(store.backend), LEASE_COST_BYTES);
    const ttl = lessor.grant(grant.id, grant.ttl, nowMs).ttlSeconds;
    const body = LeaseGrantResponse.encode({ id: grant.id, ttl });
    this.#result.response = concatBytes([header.response(store.revision), body]);
    if (!isWithinQuota) this.#result.error = etcdError("NoSpace");
  }

  /** Deletes the lease's keys in key order, in one revision. A lease without keys creates no revision. */
  #leaseRevoke(request: RaftRequestReader, { id }: LeaseRevokeRequest, wanted: boolean): void {
    const { store, lessor, auth, keysPerStep } = this.#parts;
    this.#refuseCorrupt();
    if (auth.enabled) throwRefusal(refuseLeaseWrite(auth.access, callerOf(request), this.#attachedKeys, id));
    this.#runStep(new LeaseRevocation(store, lessor, id, keysPerStep), wanted);
  }

  #leaseCheckpoint({ checkpoints }: LeaseCheckpointRequest, nowMs: number): void {
    const { store, lessor, header } = this.#parts;
    for (const { id, remainingTTL } of checkpoints) lessor.checkpoint(id, remainingTTL, nowMs);
    this.#result.response = header.response(store.revision);
  }

  #cluster(field: number, payload: Uint8Array, start: number, end: number): void {
    const { cluster } = this.#parts;
    if (field === RequestField.ClusterVersionSet) {
      const version = parseVersion(ClusterVersionSetRequest.decode(payload, start, end).ver);
      if (version !== undefined) this.#result.forceSnapshot = cluster.setVersion(version);
    } else if (field === RequestField.ClusterMemberAttrSet) {
      const { memberID, memberAttributes } = ClusterMemberAttrSetRequest.decode(payload, start, end);
      cluster.updateAttributes(memberID, {
        name: memberAttributes?.name ?? "",
        clientURLs: memberAttributes?.clientUrls ?? [],
      });
    } else if (field === RequestField.DowngradeInfoSet) {
      const { enabled, ver } = DowngradeInfoSetRequest.decode(payload, start, end);
      cluster.setDowngradeInfo(enabled ? { enabled, targetVersion: ver } : { enabled: false, targetVersion: "" });
    }
    this.#result.response = EMPTY_BYTES;
  }

  /** Applies a request of the Auth service: users, roles and tokens. */
  #auth(request: RaftRequestReader, payload: Uint8Array, wanted: boolean, index: number): void {
    const { field, start, end } = request;
    const kind = authRequest(field);
    // An unknown request comes from a newer release. Skipping it would make this member diverge from the cluster.
    assert(kind !== undefined, "a committed request is known to this release");
    if (kind.isRead && !wanted) return;
    const outcome = applyAuth(this.#parts.auth, field, payload.subarray(start, end), callerOf(request), index);
    if (!outcome.ok) throw etcdError(outcome.refusal);
    this.#result.response = kind.response.encode(outcome.response);
  }
}

function callerOf(request: RaftRequestReader): AuthInfo {
  return { username: request.username, revision: request.authRevision };
}
