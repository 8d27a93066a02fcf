/**
 * Executes a transaction (etcd server/etcdserver/txn/txn.go):
 *
 * 1. Find the path: evaluate the compares of the transaction and of the nested ones it reaches, all against the state
 *    before the transaction.
 * 2. Check the operations: a range with a bad revision, or a put with a missing lease or key, fails here before
 *    anything is written.
 * 3. Execute the operations in order. Ranges see the writes before them, and all writes get one revision.
 * 4. Encode the response (`txn-response.ts`).
 */

import { assert } from "../../../base/assert.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import type { RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { StagedRun } from "../mvcc/staged-run.ts";
import type { Store } from "../mvcc/store.ts";
import { NO_EVENTS, type WatchEvent } from "../mvcc/watch-event.ts";
import { Applied, type WriteInSteps } from "./applied.ts";
import { ConditionalTxn } from "./conditional-txn.ts";
import { executeDeleteRange } from "./delete-range.ts";
import type { LargeResponse } from "./large-response.ts";
import { LargeTxn } from "./large-txn.ts";
import { checkPutOp, executePutOp } from "./put.ts";
import { checkRangeOp, executeRange, type RangeResult, type RangeSlice } from "./range.ts";
import { planRange, SMALL } from "./range-plan.ts";
import type { ResponseHeaderEncoder } from "./response-header.ts";
import { refuseWriteResponse } from "./response-limit.ts";
import { StagedTxn } from "./staged-txn.ts";
import { flatOps, opsOf, type TxnPath, TxnPathFinder } from "./txn-path.ts";
import { encodeTxnResponse, type OpResult, TxnResult, txnResponseChunks, unreadListsOf } from "./txn-response.ts";
import { isHeavy } from "./txn-weight.ts";

/**
 * Whether the transaction has only ranges, and so is served without consensus. One with a nested transaction never
 * qualifies.
 */
export function isTxnReadonly(request: TxnRequest): boolean {
  const isRange = (op: RequestOp): boolean => op.requestRange !== undefined;
  return request.success.every(isRange) && request.failure.every(isRange);
}

/** Whether every operation is a serializable range, so that the transaction is served without a ReadIndex request. */
export function isTxnSerializable(request: TxnRequest): boolean {
  const isSerializable = (op: RequestOp): boolean => op.requestRange?.serializable === true;
  return request.success.every(isSerializable) && request.failure.every(isSerializable);
}

/**
 * Executes a transaction with writes, in as many turns as its compares and operations need. If the operations fit into
 * one step, `finish` executes them all. Unless `respond` is true, no response is built and ranges are skipped.
 */
export class TxnInSteps implements WriteInSteps {
  readonly #store: Store;
  readonly #request: TxnRequest;
  readonly #respond: boolean;
  readonly #keysPerStep: number;
  readonly #finder: TxnPathFinder;
  #path: TxnPath | undefined;
  #staged: StagedRun<TxnResult> | undefined;

  constructor(store: Store, request: TxnRequest, respond: boolean, keysPerStep: number) {
    this.#store = store;
    this.#request = request;
    this.#respond = respond;
    this.#keysPerStep = keysPerStep;
    this.#finder = new TxnPathFinder(store, request, keysPerStep);
  }

  /** Runs one step. Throws FutureRev, Compacted, LeaseNotFound or KeyNotFound before anything is written. */
  step(): boolean {
    if (this.#path === undefined) {
      const path = this.#finder.step();
      if (path === undefined) return false;
      const ops = flatOps(this.#request, path);
      const { counts } = this.#store;
      counts.begin(this.#finder.conditions);
      checkOps(this.#store, ops);
      counts.end();
      this.#path = path;
      if (isHeavy(this.#store, ops, this.#respond, this.#keysPerStep)) this.#stage(path);
    }
    return this.#staged?.step() ?? true;
  }

  #stage(path: TxnPath): void {
    this.#staged = new StagedRun(this.#store, (write) =>
      new StagedTxn(write, this.#respond, this.#keysPerStep).execute(this.#request, path),
    );
  }

  takeNewEvents(): readonly WatchEvent[] {
    return this.#staged?.takeNewEvents() ?? NO_EVENTS;
  }

  finish(header: ResponseHeaderEncoder | undefined): Applied {
    if (this.#staged !== undefined) {
      const { result, events } = this.#staged.finish();
      return this.#respondWith(result, events, header);
    }
    this.#store.beginWrite();
    const result = executeTxn(this.#store, this.#request, this.#path!, header !== undefined);
    return this.#respondWith(result, this.#store.endWrite(), header);
  }

  #respondWith(result: TxnResult, events: Sequence<WatchEvent>, header: ResponseHeaderEncoder | undefined): Applied {
    const { revision } = this.#store;
    const lists = result.hasEncoded ? unreadListsOf(result) : [];
    const refusal = header && refuseWriteResponse(this.#store, header.size(revision) + result.bodySize, lists);
    // The caller may have stopped waiting while the write's steps ran.
    if (header === undefined || refusal !== undefined) {
      for (const list of lists) list.close();
      return new Applied(undefined, events, revision, refusal);
    }
    const encode = result.hasEncoded ? txnResponseChunks : encodeTxnResponse;
    return new Applied(encode(result, header, revision), events, revision);
  }
}

export interface ReadonlyTxnPlan {
  /** The encoded response of a small transaction. */
  readonly response: Uint8Array | undefined;
  /**
   * A large transaction, which the caller must run in short steps (`large-response.ts`). Exactly one of `response` and
   * `large` is set.
   */
  readonly large: LargeResponse | undefined;
}

/**
 * Executes a transaction for which {@link isTxnReadonly} is true if it is small, and otherwise sets it up to be run in
 * steps. `slice` overrides the limits that all ranges of a small transaction share. Throws FutureRev or Compacted.
 */
export function planReadonlyTxn(
  store: Store,
  request: TxnRequest,
  header: ResponseHeaderEncoder,
  slice?: RangeSlice,
): ReadonlyTxnPlan {
  store.counts.begin();
  const finder = new TxnPathFinder(store, request, (slice ?? SMALL).keys);
  const path = finder.step();
  if (path === undefined) return { response: undefined, large: new ConditionalTxn(store, request, finder, slice) };
  const ops = opsOf(request, path);
  checkOps(store, ops);
  const ranges = ops.map((op) => op.requestRange!);
  const results: RangeResult[] = [];
  let { keys, bytes } = slice ?? SMALL;
  const { entries } = slice ?? SMALL;
  for (const [i, range] of ranges.entries()) {
    const plan = keys > 0 && bytes > 0 ? planRange(store, range, { keys, bytes, entries }) : undefined;
    if (plan?.result === undefined) {
      plan?.large?.close();
      store.counts.ranges += ranges.length - i - (plan === undefined ? 0 : 1);
      store.counts.end();
      return { response: undefined, large: new LargeTxn(store, path.succeeded, ranges, slice) };
    }
    results.push(plan.result);
    keys -= plan.result.kvs.length + 1;
    for (const kv of plan.result.kvs) bytes -= kv.length;
  }
  store.counts.end();
  return {
    response: encodeTxnResponse(new TxnResult(path.succeeded, results), header, store.revision),
    large: undefined,
  };
}

export function checkOps(store: Store, ops: readonly RequestOp[]): void {
  for (const op of ops) {
    if (op.requestRange !== undefined) checkRangeOp(store, op.requestRange);
    else if (op.requestPut !== undefined) checkPutOp(store, op.requestPut);
  }
}

function executeTxn(store: Store, request: TxnRequest, path: TxnPath, respond: boolean): TxnResult {
  const ops = opsOf(request, path);
  const results: OpResult[] = [];
  let nested = 0;
  for (const op of ops) {
    let result: OpResult;
    if (op.requestRange !== undefined) {
      if (respond) result = executeRange(store, op.requestRange);
    } else if (op.requestPut !== undefined) {
      result = executePutOp(store, op.requestPut);
    } else if (op.requestDeleteRange !== undefined) {
      result = executeDeleteRange(store, op.requestDeleteRange, respond);
    } else if (op.requestTxn !== undefined) {
      const inner = path.nested[nested++];
      assert(inner !== undefined, "the path covers every nested transaction");
      result = executeTxn(store, op.requestTxn, inner, respond);
    }
    results.push(result);
  }
  return new TxnResult(path.succeeded, results);
}
