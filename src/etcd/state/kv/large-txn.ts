/**
 * A read-only transaction whose ranges are too large, or too many, for one turn. They are prepared one after another as
 * a {@link LargeRange}, all at the same store revision, which is protected from compaction until the last is prepared.
 */

import { assert } from "../../../base/assert.ts";
import type { RangeRequest } from "../../../base/proto/generated/rpc.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { Steps } from "../mvcc/staged-write.ts";
import type { Store } from "../mvcc/store.ts";
import { ChunkCursor } from "./chunk-cursor.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import { keepResult, resultPace } from "./kept-result.ts";
import { LargeRange, RESPONSE_CHUNK_BYTES } from "./large-range.ts";
import type { HeaderField, LargeResponse } from "./large-response.ts";
import type { RangeSlice } from "./range.ts";
import { RangeResult } from "./range.ts";
import { refuseResponse } from "./response-limit.ts";
import { TxnResult, txnResponseChunks } from "./txn-response.ts";

export class LargeTxn implements LargeResponse {
  readonly isFromIndex: boolean = false;
  readonly atRevision: number;
  readonly #store: Store;
  readonly #revision: number;
  readonly #succeeded: boolean;
  readonly #requests: readonly RangeRequest[];
  readonly #slice: RangeSlice | undefined;
  readonly #results: RangeResult[] = [];
  /** The memory of the finished results. */
  #resultBytes = 0;
  #range: LargeRange | undefined;
  #steps: Steps<void> | undefined;
  #isPrepared = false;
  #isHeld = true;
  #response: { readonly length: number; readonly cursor: ChunkCursor } | undefined;

  /** Do not call directly: use `planReadonlyTxn`. Throws FutureRev or Compacted. */
  constructor(store: Store, succeeded: boolean, requests: readonly RangeRequest[], slice?: RangeSlice) {
    this.atRevision = requests.reduce(
      (min, { revision }) => Math.min(min, store.resolveRevision(revision)),
      store.revision,
    );
    this.#store = store;
    this.#revision = store.revision;
    this.#succeeded = succeeded;
    this.#requests = requests;
    this.#slice = slice;
    store.hold(this.atRevision);
  }

  get heldBytes(): number {
    return this.#resultBytes + (this.#range?.heldBytes ?? 0);
  }

  prepare(reader: BackendReader): boolean {
    this.#steps ??= this.#prepare(reader);
    this.#isPrepared = this.#steps.next().done === true;
    return this.#isPrepared;
  }

  *#prepare(reader: BackendReader): Steps<void> {
    const pace = resultPace(Math.min(RESPONSE_CHUNK_BYTES, this.#slice?.bytes ?? RESPONSE_CHUNK_BYTES));
    for (const request of this.#requests) {
      const atRevision = request.revision > 0 ? request.revision : this.#revision;
      const range = (this.#range = new LargeRange(this.#store, request, atRevision, this.#slice));
      while (!range.prepare(reader)) yield;
      const encoded = new EncodedChunks();
      yield* keepResult(this.#store, range, { reader, encoded, pace, bytesMax: range.heldBytes });
      this.#results.push(new RangeResult(this.#revision, 0, false, [], encoded));
      this.#resultBytes += encoded.heldBytes;
      this.#range = undefined;
      yield;
    }
    this.#releaseRevision();
  }

  messageBytes(header: HeaderField): number {
    return this.#encoded(header).length;
  }

  get isWritten(): boolean {
    return this.#response?.cursor.isWritten === true;
  }

  nextChunk(
    reader: BackendReader,
    header: HeaderField,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    return this.#encoded(header).cursor.next(reader, bytesMax, allocate);
  }

  #encoded(header: HeaderField): { readonly length: number; readonly cursor: ChunkCursor } {
    assert(this.#isPrepared, "the ranges are prepared");
    if (this.#response !== undefined) return this.#response;
    const result = new TxnResult(this.#succeeded, this.#results);
    const refusal = refuseResponse(header.size(this.#revision) + result.bodySize);
    if (refusal !== undefined) throw refusal;
    const chunks = txnResponseChunks(result, header, this.#revision);
    return (this.#response = { length: chunks.length, cursor: new ChunkCursor(chunks) });
  }

  close(): void {
    this.#releaseRevision();
    this.#range?.close();
    for (const { encoded } of this.#results) encoded!.close();
  }

  #releaseRevision(): void {
    if (this.#isHeld) this.#store.release(this.atRevision);
    this.#isHeld = false;
  }
}
