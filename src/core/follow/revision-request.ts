/**
 * Turns the watch events of one revision into the one request that makes the same revision, event for event.
 *
 * A small revision becomes a transaction with one operation for each event. In a large one, a run of deletions becomes
 * a range if the store has no other key in it, and the deletion of all keys of a lease may become its revocation. So
 * the request is about as large as the one that the source applied.
 */
import { assert } from "../../base/assert.ts";
import { concatBytes, latin1, latin1Bytes } from "../../base/bytes.ts";
import { type Event, EventType } from "../../proto/generated/kv.ts";
import { LeaseRevokeRequest, type RequestOp, TxnRequest } from "../../proto/generated/rpc.ts";
import type { Init } from "../../proto/message-codec.ts";
import { RequestField } from "../apply/raft-request.ts";
import type { Lessor } from "../lease/lessor.ts";
import type { Store } from "../mvcc/store.ts";

export interface LogRequest {
  readonly field: RequestField;
  readonly bytes: Uint8Array;
}

export interface RevisionLimits {
  /** A revision with more events is large. */
  readonly smallEventsMax: number;
  readonly requestBytesMax: number;
}

interface CopyState {
  readonly store: Pick<Store, "revision" | "index">;
  readonly lessor: Pick<Lessor, "leaseOf" | "lookup">;
}

/** Deleted keys that follow each other in the store. It must end before `limit`, a key that this revision has put. */
interface Run {
  readonly first: string;
  last: string;
  readonly limit: string | undefined;
}

export class RevisionRequest {
  readonly revision: number;
  /** Those that its puts name. They must exist before the request is applied. */
  readonly leases: Set<bigint> = new Set();
  readonly #state: CopyState;
  readonly #limits: RevisionLimits;
  /** The events of a revision that is small so far. */
  readonly #held: Event[] = [];
  #events = 0;
  /** Each is a TxnRequest with one operation, so together they are the transaction. Emptied beyond the limit. */
  #operations: Uint8Array[] = [];
  #bytes = 0;
  #run: Run | undefined = undefined;
  readonly #putKeys: string[] = [];
  /** While all events are deletions in key order, of keys of this lease. */
  #revoked: { readonly lease: bigint; lastKey: string } | undefined = undefined;

  constructor(revision: number, state: CopyState, limits: RevisionLimits) {
    this.revision = revision;
    this.#state = state;
    this.#limits = limits;
  }

  get events(): number {
    return this.#events;
  }

  /** Before a further event is added, the store must be at the previous revision. */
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

  /** Undefined if no request within the limit makes this revision. */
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
