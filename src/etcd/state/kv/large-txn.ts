/**
 * A read-only transaction whose ranges are too large for one turn. Each range is a {@link LargeRange} that reads at the
 * same store revision, and they are encoded one after another into one message.
 *
 *   TxnResponse := header | 10 01 (succeeded) | (1a length ResponseOp)*        ResponseOp := 0a length RangeResponse
 */
import { assert } from "../../../base/assert.ts";
import type { RangeRequest } from "../../../base/proto/generated/rpc.ts";
import { putUint32, sizeOfDelimited } from "../../../base/proto/writer.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import { LargeRange, RESPONSE_CHUNK_BYTES } from "./large-range.ts";
import type { HeaderField, LargeResponse } from "./large-response.ts";
import type { RangeSlice } from "./range.ts";
import { putRevisionHeader, revisionHeaderSize } from "./response-header.ts";
import { refuseResponse } from "./response-limit.ts";

/** The header of an operation's response, which has only the revision. */
const REVISION_HEADER: HeaderField = { size: revisionHeaderSize, put: putRevisionHeader };

export class LargeTxn implements LargeResponse {
  readonly isFromIndex: boolean = false;
  readonly atRevision: number;
  readonly #revision: number;
  readonly #succeeded: boolean;
  readonly #ranges: readonly LargeRange[];
  /** The size of each RangeResponse, once all are prepared. */
  #sizes: readonly number[] | undefined;
  /** Index of the range that is being prepared or, later, written. */
  #at = 0;
  #isHeadWritten = false;
  /** True once the protobuf tags and lengths before the current RangeResponse have been written. */
  #isFramed = false;

  /** Do not call directly: use `planReadonlyTxn`. Throws FutureRev or Compacted. */
  constructor(store: Store, succeeded: boolean, requests: readonly RangeRequest[], slice?: RangeSlice) {
    const revisions = requests.map(({ revision }) => store.resolveRevision(revision));
    this.atRevision = Math.min(store.revision, ...revisions);
    this.#revision = store.revision;
    this.#succeeded = succeeded;
    this.#ranges = requests.map((request, i) => new LargeRange(store, request, revisions[i]!, slice));
  }

  get heldBytes(): number {
    return this.#ranges.reduce((bytes, range) => bytes + range.heldBytes, 0);
  }

  prepare(reader: BackendReader): boolean {
    if (this.#at < this.#ranges.length) {
      if (this.#ranges[this.#at]!.prepare(reader)) this.#at++;
      return false;
    }
    this.#at = 0;
    this.#sizes = this.#ranges.map((range) => range.messageBytes(REVISION_HEADER));
    return true;
  }

  messageBytes(header: HeaderField): number {
    assert(this.#sizes !== undefined, "the ranges are prepared");
    let bytes = header.size(this.#revision) + (this.#succeeded ? 2 : 0);
    for (const size of this.#sizes) bytes += frameSize(size) + size;
    const refusal = refuseResponse(bytes);
    if (refusal !== undefined) throw refusal;
    return bytes;
  }

  get isWritten(): boolean {
    return this.#isHeadWritten && this.#at === this.#ranges.length;
  }

  nextChunk(
    reader: BackendReader,
    header: HeaderField,
    bytesMax: number = RESPONSE_CHUNK_BYTES,
    allocate: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes),
  ): Uint8Array | undefined {
    if (this.isWritten) return undefined;
    if (!this.#isHeadWritten) {
      this.#isHeadWritten = true;
      return this.#head(header, allocate);
    }
    if (!this.#isFramed) {
      this.#isFramed = true;
      return this.#frame(allocate);
    }
    const range = this.#ranges[this.#at]!;
    const chunk = range.nextChunk(reader, REVISION_HEADER, bytesMax, allocate);
    if (range.isWritten) {
      this.#at++;
      this.#isFramed = false;
    }
    return chunk;
  }

  #head(header: HeaderField, allocate: (bytes: number) => Uint8Array): Uint8Array {
    const bytes = header.size(this.#revision) + (this.#succeeded ? 2 : 0);
    const head = allocate(bytes);
    let at = bytes;
    if (this.#succeeded) {
      head[--at] = 1;
      head[--at] = 0x10;
    }
    at = header.put(head, at, this.#revision);
    assert(at === 0, "the head has the size that was computed");
    return head;
  }

  /** Encodes the protobuf tags and lengths that precede the current RangeResponse. */
  #frame(allocate: (bytes: number) => Uint8Array): Uint8Array {
    const size = this.#sizes![this.#at]!;
    const bytes = frameSize(size);
    const frame = allocate(bytes);
    let at = putUint32(frame, bytes, size);
    frame[--at] = 0x0a;
    at = putUint32(frame, at, bytes - at + size);
    frame[--at] = 0x1a;
    assert(at === 0, "the frame has the size that was computed");
    return frame;
  }

  close(): void {
    for (const range of this.#ranges) range.close();
  }
}

/** The size of the tags and lengths that precede a RangeResponse. */
function frameSize(size: number): number {
  const op = 1 + sizeOfDelimited(size);
  return 1 + sizeOfDelimited(op) - size;
}
