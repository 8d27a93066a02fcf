/**
 * Executes a transaction that is too large for one turn (`txn-weight.ts`), operation by operation, on a
 * {@link StagedWrite}: a write transaction that spans several turns, one step in each. Views of stored bytes expire at
 * the end of a turn, so whatever the response needs is encoded immediately. A large range result only records where its
 * values are stored (`unread-list.ts`).
 */

import type { PutRequest, RangeRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { SCANNED_PER_LIVE_KEY } from "../mvcc/live-entries.ts";
import type { StagedWrite, Steps } from "../mvcc/staged-write.ts";
import type { ChunkSizer } from "./chunk-sizer.ts";
import { stageDeleteRange } from "./delete-range.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import { keepResult, resultPace } from "./kept-result.ts";
import { LargeRange, RESPONSE_CHUNK_BYTES } from "./large-range.ts";
import { stagePutOp } from "./put.ts";
import { RangeResult, type RangeSlice } from "./range.ts";
import { ResponseBudget } from "./response-limit.ts";
import { StepBudget } from "./step-budget.ts";
import { opsOf, type TxnPath } from "./txn-path.ts";
import { type OpResult, TxnResult } from "./txn-response.ts";
import { replacedWeight } from "./txn-weight.ts";

const BYTES_PER_KEY = 512;

export class StagedTxn {
  readonly #write: StagedWrite;
  /**
   * The response's memory budget, needed because each range may cover the whole database. Undefined if no caller is
   * waiting for the response.
   */
  readonly #responseBudget: ResponseBudget | undefined;
  readonly #slice: RangeSlice;
  readonly #pace: ChunkSizer;
  /** The work done by puts in the current step. Ranges and deletions yield on their own. */
  readonly #budget: StepBudget;

  /** If `respond` is false, ranges are skipped and previous values are not kept. */
  constructor(write: StagedWrite, respond: boolean, keysPerStep: number) {
    const bytes = Math.min(RESPONSE_CHUNK_BYTES, keysPerStep * BYTES_PER_KEY);
    this.#write = write;
    this.#responseBudget = respond ? new ResponseBudget(write.store) : undefined;
    this.#slice = { keys: keysPerStep, bytes, entries: keysPerStep * SCANNED_PER_LIVE_KEY };
    this.#pace = resultPace(bytes);
    this.#budget = new StepBudget(write.store.backend, keysPerStep);
  }

  /**
   * Executes operations that have passed their checks. The last step makes no changes, so all watch events can be
   * encoded before it.
   */
  *execute(request: TxnRequest, path: TxnPath): Steps<TxnResult> {
    const result = yield* this.#executeTxn(request, path);
    if (this.#budget.weight > 0) yield;
    return result;
  }

  *#executeTxn(request: TxnRequest, path: TxnPath): Steps<TxnResult> {
    const results: OpResult[] = [];
    let nested = 0;
    for (const op of opsOf(request, path)) {
      if (this.#budget.isSpent) {
        yield;
        this.#budget.restart();
      }
      if (op.requestPut !== undefined) results.push(this.#put(op.requestPut));
      else if (op.requestTxn === undefined) results.push(yield* this.#executeOnRange(op));
      else results.push(yield* this.#executeTxn(op.requestTxn, path.nested[nested++]!));
    }
    return new TxnResult(path.succeeded, results);
  }

  #put(request: PutRequest): OpResult {
    this.#budget.weight += replacedWeight(this.#write.store, request);
    return stagePutOp(this.#write, request, this.#responseBudget);
  }

  *#executeOnRange({ requestRange, requestDeleteRange }: RequestOp): Steps<OpResult> {
    const responseBudget = this.#responseBudget;
    if (requestRange !== undefined)
      return responseBudget === undefined ? undefined : yield* this.#read(requestRange, responseBudget);
    if (requestDeleteRange === undefined) return undefined;
    return yield* stageDeleteRange(this.#write, requestDeleteRange, responseBudget, this.#slice.keys);
  }

  *#read(request: RangeRequest, responseBudget: ResponseBudget): Steps<RangeResult> {
    const { store, reader, counts, readRevision } = this.#write;
    counts.ranges++;
    const range = new LargeRange(store, request, request.revision > 0 ? request.revision : readRevision, this.#slice);
    let fits = true;
    while (fits && !range.prepare(reader)) {
      fits = range.heldBytes <= responseBudget.metadataBytesMax;
      yield;
    }
    const { heldBytes } = range;
    // If the range was abandoned for using too much memory, its response size is unknown. Use the size of its per-key
    // metadata, which alone exceeds the limit.
    const bodyBytes = fits ? range.bodyBytes : heldBytes;
    const encoded = new EncodedChunks();
    const bytesMax = responseBudget.encodedBytesMax(heldBytes);
    if (responseBudget.take(Math.min(bodyBytes, bytesMax)))
      yield* keepResult(store, range, { reader, encoded, pace: this.#pace, bytesMax });
    else {
      encoded.skip(bodyBytes);
      range.close();
    }
    yield;
    return new RangeResult(readRevision, 0, false, [], encoded);
  }
}
