/**
 * Converts the watch events of one source revision into a single request that reproduces that revision on a standby,
 * event for event.
 *
 * A small revision becomes a transaction with one operation per event. In a large revision, consecutive deletions
 * become a range deletion if the store has no other key in that range, and the deletion of all keys of a lease may
 * become a LeaseRevoke. So the request is about as large as the one that the source applied.
 */

import { assert } from "../../../base/assert.ts";
import { concatBytes, latin1, latin1Bytes } from "../../../base/bytes.ts";
import { type Event, EventType } from "../../../base/proto/generated/kv.ts";
import { LeaseRevokeRequest, type RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import type { LogRequest } from "../../../etcd/state/apply/raft-request.ts";
import { RequestField } from "../../../etcd/state/apply/raft-request.ts";
import type { Lessor } from "../../../etcd/state/lease/lessor.ts";
import type { Store } from "../../../etcd/state/mvcc/store.ts";

export interface RevisionLimits {
  /** A revision with more events than this is large, and its deletions are merged. */
  readonly smallEventsMax: number;
  readonly requestBytesMax: number;
}

interface CopyState {
  readonly store: Pick<Store, "revision" | "index">;
  readonly lessor: Pick<Lessor, "leaseOf" | "lookup">;
}

/**
 * A run of deleted keys that are adjacent in the store. The run must end before `limit`, a key that this revision has
 * put.
 */
interface Run {
  readonly first: string;
  last: string;
  readonly limit: string | undefined;
}

export class RevisionRequest {
  readonly revision: number;
  /** The leases that this revision's puts refer to. They must exist before the request is applied. */
  readonly leases: Set<bigint> = new Set();
  readonly #state: CopyState;
  readonly #limits: RevisionLimits;
  /** The events that are buffered while the revision is still small. */
  readonly #held: Event[] = [];
  #events = 0;
  /**
   * Encoded TxnRequests with one operation each, whose concatenation is the whole transaction. Cleared once the size
   * limit is exceeded.
   */
  #operations: Uint8Array[] = [];
  #bytes = 0;
  #run: Run | undefined = undefined;
  readonly #putKeys: string[] = [];
  /** Set while all events so far are deletions, in key order, of keys attached to this one lease. */
  #revoked: { readonly lease: bigint; lastKey: string } | undefined = undefined;

  constructor(revision: number, state: CopyState, limits: RevisionLimits) {
    this.revision = revision;
    this.#state = state;
    this.#limits = limits;
  }

  get events(): number {
    return this.#events;
  }

  /** True if the caller must wait for the store to reach the previous revision before it adds another event. */
  get needsStore(): boolean {
    return this.#events >= this.#limits.smallEventsMax && this.#state.store.revision !== this.revision - 1;
  }

  add(event: Event): void {
    assert(!this.needsStore, "a large revision is read against the one before it");
    this.#held.push(event);
    if (++this.#events <= this.#limits.smallEventsMax) return;
    let isFirst = this.#held.length === this.#events;
    for (const each of this.#held.splice(0)) {
      this.#fold(each, isFirst);
      isFirst = false;
    }
  }

  /** Returns the request, or undefined if no request within the size limit can reproduce this revision. */
  finish(): LogRequest | undefined {
    for (const event of this.#held.splice(0)) this.#addSingle(event);
    this.#endRun();
    if (this.#bytes <= this.#limits.requestBytesMax)
      return { field: RequestField.Txn, bytes: concatBytes(this.#operations) };
    const id = this.#revoked?.lease ?? 0n;
    if (this.#state.lessor.lookup(id)?.keys?.size !== this.#events) return undefined;
    return { field: RequestField.LeaseRevoke, bytes: LeaseRevokeRequest.encode({ id }) };
  }

  #fold(event: Event, isFirst: boolean): void {
    const { store, lessor } = this.#state;
    const key = latin1(event.kv!.key);
    if (event.type === EventType.PUT) {
      this.#revoked = undefined;
      this.#endRun();
      this.#putKeys.push(key);
      this.#addSingle(event);
      return;
    }
    if (isFirst) this.#revoked = { lease: lessor.leaseOf(key), lastKey: key };
    else if (this.#revoked?.lease === lessor.leaseOf(key) && this.#revoked.lastKey < key) this.#revoked.lastKey = key;
    else this.#revoked = undefined;
    const run = this.#run;
    const isAfter = run !== undefined && run.last < key && (run.limit === undefined || key < run.limit);
    if (isAfter && store.index.count(`${run.last}\0`, key, store.revision) === 0) {
      run.last = key;
      return;
    }
    this.#endRun();
    this.#run = { first: key, last: key, limit: this.#putKeys.filter((put) => put > key).sort()[0] };
  }

  #endRun(): void {
    if (this.#run === undefined) return;
    const { first, last } = this.#run;
    const rangeEnd = first === last ? undefined : latin1Bytes(`${last}\0`);
    this.#run = undefined;
    this.#addOperation({ requestDeleteRange: { key: latin1Bytes(first), rangeEnd } });
  }

  #addSingle({ type, kv }: Event): void {
    const { key, value, lease } = kv!;
    if (lease !== 0n) this.leases.add(lease);
    this.#addOperation(
      type === EventType.PUT ? { requestPut: { key, value, lease } } : { requestDeleteRange: { key } },
    );
  }

  #addOperation(operation: Init<RequestOp>): void {
    if (this.#bytes > this.#limits.requestBytesMax) {
      this.#operations = [];
      return;
    }
    const bytes = TxnRequest.encode({ success: [operation] });
    this.#operations.push(bytes);
    this.#bytes += bytes.length;
  }
}
