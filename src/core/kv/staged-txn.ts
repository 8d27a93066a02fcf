/**
 * The operations of a transaction that is too heavy for one turn (`txn-weight.ts`), executed in their order on a {@link StagedWrite}. Views of stored bytes
 * end with their turn, so what the response needs of them is encoded at once.
 */
import type { RangeRequest, RequestOp, TxnRequest } from "../../proto/generated/rpc.ts";
import { PASSED_PER_ENTRY } from "../mvcc/live-entries.ts";
import type { StagedWrite, Steps } from "../mvcc/staged-write.ts";
import { stageDeleteRange } from "./delete-range.ts";
import { EncodedPieces } from "./encoded-pieces.ts";
import type { HeaderField } from "./large-answer.ts";
import { LargeRange, PIECE_BYTES } from "./large-range.ts";
import { PiecePace } from "./piece-pace.ts";
import { stagePutOp } from "./put.ts";
import { RangeResult, type RangeSlice } from "./range.ts";
import { opsOf, type TxnPath } from "./txn-path.ts";
import { type OpResult, TxnResult } from "./txn-response.ts";

/** That of an operation is written with the transaction's response. */
const NO_HEADER: HeaderField = { size: () => 0, put: (_into, at) => at };
const BYTES_PER_KEY = 512;
/** How long one piece should wait for the disk. */
const PIECE_WAIT_MS = 2;

export class StagedTxn {
  readonly #write: StagedWrite;
  readonly #respond: boolean;
  readonly #slice: RangeSlice;
  readonly #pace: PiecePace;

  /** Without `respond`, ranges are passed over and no old values are kept. */
  constructor(write: StagedWrite, respond: boolean, keysPerStep: number) {
    const bytes = Math.min(PIECE_BYTES, keysPerStep * BYTES_PER_KEY);
    this.#write = write;
    this.#respond = respond;
    this.#slice = { keys: keysPerStep, bytes, entries: keysPerStep * PASSED_PER_ENTRY };
    this.#pace = new PiecePace(bytes, PIECE_WAIT_MS);
  }

  /** The operations have passed their checks. No step has changes of two of them, so those of a step are in the order of their keys. */
  *execute(request: TxnRequest, path: TxnPath): Steps<TxnResult> {
    const results: OpResult[] = [];
    let nested = 0;
    for (const op of opsOf(request, path)) {
      if (op.requestTxn === undefined) results.push(yield* this.#executeOp(op));
      else results.push(yield* this.execute(op.requestTxn, path.nested[nested++]!));
    }
    return new TxnResult(path.succeeded, results);
  }

  *#executeOp({ requestRange, requestPut, requestDeleteRange }: RequestOp): Steps<OpResult> {
    if (requestRange !== undefined) return this.#respond ? yield* this.#read(requestRange) : undefined;
    if (requestPut !== undefined) return yield* stagePutOp(this.#write, requestPut, this.#respond);
    if (requestDeleteRange === undefined) return undefined;
    return yield* stageDeleteRange(this.#write, requestDeleteRange, this.#respond, this.#slice.keys);
  }

  *#read(request: RangeRequest): Steps<RangeResult> {
    const { store, reader, counts, readRevision } = this.#write;
    counts.ranges++;
    const range = new LargeRange(store, request, request.revision > 0 ? request.revision : readRevision, this.#slice);
    while (!range.prepare(reader)) yield;
    const encoded = new EncodedPieces();
    while (!range.isWritten) {
      const { waitedMs } = store.backend;
      const piece = range.nextPiece(reader, NO_HEADER, this.#pace.bytes)!;
      this.#pace.took(piece.length, store.backend.waitedMs - waitedMs);
      encoded.add(piece);
      yield;
    }
    range.close();
    return new RangeResult(readRevision, 0, false, [], encoded);
  }
}
