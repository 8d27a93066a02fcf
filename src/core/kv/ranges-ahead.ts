/**
 * Ranges of a transaction with writes that are read before its last turn, because they have very many keys together, or large values. No other write is applied until then, so they
 * see the state before the transaction: the same as in their place, unless an operation in front of them changes one of their keys. Such ranges are read in their place.
 */
import { endOfRange, latin1 } from "../../base/bytes.ts";
import type { RangeRequest, RequestOp } from "../../proto/generated/rpc.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { EncodedPieces } from "./encoded-pieces.ts";
import { KeyIntervals } from "./key-intervals.ts";
import type { HeaderField } from "./large-answer.ts";
import { LargeRange, PIECE_BYTES } from "./large-range.ts";
import { PiecePace } from "./piece-pace.ts";
import { fetchLimit, RangeResult, type RangeSlice } from "./range.ts";

/** The revision in it is known at the end only. */
const NO_HEADER: HeaderField = { size: () => 0, put: (_into, at) => at };
/** Entries of the index that a slice may look at for each key that it may read: an entry costs a fifth. */
const ENTRIES_PER_KEY = 5;
const BYTES_PER_KEY = 512;
/** How long one piece should wait for the disk. */
const PIECE_WAIT_MS = 2;

export class RangesAhead {
  readonly #store: Store;
  readonly #slice: RangeSlice;
  readonly #pace: PiecePace;
  readonly #waiting: RangeRequest[];
  readonly #made: Map<RangeRequest, EncodedPieces>;
  #current: LargeRange | undefined;

  private constructor(store: Store, requests: RangeRequest[], keysPerStep: number) {
    this.#store = store;
    const bytes = Math.min(PIECE_BYTES, keysPerStep * BYTES_PER_KEY);
    this.#slice = { keys: keysPerStep, bytes, entries: keysPerStep * ENTRIES_PER_KEY };
    this.#pace = new PiecePace(bytes, PIECE_WAIT_MS);
    this.#waiting = requests;
    this.#made = new Map();
    this.#current = undefined;
  }

  /** `ops`: all on the path of the transaction, without nested transactions. Undefined when the keys of their ranges weigh no more than `keysPerStep`. */
  static of(store: Store, ops: readonly RequestOp[], keysPerStep: number): RangesAhead | undefined {
    // One value cannot be read in steps. kube-apiserver asks so when an update has failed.
    if (ops.length === 1 && ops[0]!.requestRange?.rangeEnd.length === 0) return undefined;
    let weight = 0;
    for (const { requestRange } of ops)
      if (requestRange !== undefined) weight += weightOf(store, requestRange, keysPerStep);
    if (weight <= keysPerStep) return undefined;
    const requests: RangeRequest[] = [];
    const changed = new KeyIntervals();
    for (const { requestRange, requestPut, requestDeleteRange } of ops) {
      if (requestPut !== undefined) changed.add(latin1(requestPut.key));
      else if (requestDeleteRange !== undefined)
        changed.add(latin1(requestDeleteRange.key), endOfRange(requestDeleteRange.rangeEnd));
      else if (requestRange !== undefined && !isLightKey(store, requestRange)) {
        const isOlder = requestRange.revision > 0;
        if (isOlder || !changed.overlaps(latin1(requestRange.key), endOfRange(requestRange.rangeEnd)))
          requests.push(requestRange);
      }
    }
    return new RangesAhead(store, requests, keysPerStep);
  }

  /** True when all are read. */
  step(): boolean {
    this.#current ??= this.#begin();
    const range = this.#current;
    if (range === undefined) return true;
    const { backend } = this.#store;
    if (!range.prepare(backend)) return false;
    const { waitedMs } = backend;
    const piece = range.nextPiece(backend, NO_HEADER, this.#pace.bytes)!;
    this.#pace.took(piece.length, backend.waitedMs - waitedMs);
    this.#made.get(this.#waiting[0]!)!.add(piece);
    if (!range.isWritten) return false;
    range.close();
    this.#waiting.shift();
    this.#current = undefined;
    return this.#waiting.length === 0;
  }

  #begin(): LargeRange | undefined {
    const request = this.#waiting[0];
    if (request === undefined) return undefined;
    this.#made.set(request, new EncodedPieces());
    return new LargeRange(this.#store, request, this.#store.resolveRevision(request.revision), this.#slice);
  }

  /** Within the open transaction; undefined when it is to be read at its place. */
  get(request: RangeRequest): RangeResult | undefined {
    const encoded = this.#made.get(request);
    if (encoded === undefined) return undefined;
    this.#store.counts.ranges++;
    return new RangeResult(this.#store.readRevision, 0, false, [], encoded);
  }
}

/** A single key with a small value. */
function isLightKey(store: Store, { key, rangeEnd }: RangeRequest): boolean {
  return rangeEnd.length === 0 && (store.index.get(latin1(key))?.weight ?? 0) <= 1;
}

/** Of the keys that it reads or sorts; infinite when it takes more than a turn to find or to count them. */
function weightOf(store: Store, request: RangeRequest, keysPerStep: number): number {
  if (isLightKey(store, request)) return 0;
  const atRevision = store.resolveRevision(request.revision);
  const key = latin1(request.key);
  const end = latin1(request.rangeEnd);
  const entriesMax = keysPerStep * ENTRIES_PER_KEY;
  if (end !== "" && !store.index.countSome(new CountCursor(key, end, atRevision), entriesMax))
    return Number.POSITIVE_INFINITY;
  return request.countOnly ? 0 : store.index.weighCollected(key, end, atRevision, fetchLimit(request), entriesMax);
}
