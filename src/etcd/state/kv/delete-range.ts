/** Execution of a deletion (etcd server/etcdserver/txn/delete.go). */

import { latin1 } from "../../../base/bytes.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import type { DeleteRangeRequest } from "../../../base/proto/generated/rpc.ts";
import { putBytes, putInt64, sizeOfDelimited, sizeOfInt64 } from "../../../base/proto/writer.ts";
import { WAIT_MS_MAX } from "../mvcc/backend.ts";
import type { KeyEntry } from "../mvcc/key-entry.ts";
import { type EntrySlice, liveInRange, SCANNED_PER_LIVE_KEY } from "../mvcc/live-entries.ts";
import { StagedRun } from "../mvcc/staged-run.ts";
import type { StagedWrite, Steps } from "../mvcc/staged-write.ts";
import type { Store } from "../mvcc/store.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { Applied, type WriteInSteps } from "./applied.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import { RangeHits } from "./range-hits.ts";
import { putRevisionHeader, type ResponseHeaderEncoder, revisionHeaderSize } from "./response-header.ts";
import { ResponseBudget, refuseWriteResponse } from "./response-limit.ts";

const PREV_KVS_TAG = 0x1a;

/** The outcome of a deletion, for its response. */
export class DeleteRangeResult {
  readonly revision: number;
  readonly deleted: number;
  /** The deleted KeyValues, as views of stored bytes. */
  readonly prevKvs: readonly Uint8Array[];
  /** The previous KeyValues already encoded, which a multi-step deletion provides instead of `prevKvs`. */
  readonly encoded: EncodedKvs | undefined;

  constructor(revision: number, deleted: number, prevKvs: readonly Uint8Array[], encoded?: EncodedKvs) {
    this.revision = revision;
    this.deleted = deleted;
    this.prevKvs = prevKvs;
    this.encoded = encoded;
  }
}

/** Deletes a range in a transaction of its own. A response is built only if `header` is given. */
export function applyDeleteRange(
  store: Store,
  request: DeleteRangeRequest,
  header: ResponseHeaderEncoder | undefined,
): Applied {
  store.beginWrite();
  const result = executeDeleteRange(store, request, header !== undefined);
  return appliedResult(store, result, store.endWrite(), header);
}

/** Like {@link applyDeleteRange}, but spread over several turns, for ranges with many keys. */
export class LongDeleteRange implements WriteInSteps {
  readonly #store: Store;
  readonly #staged: StagedRun<DeleteRangeResult>;

  constructor(store: Store, request: DeleteRangeRequest, respond: boolean, keysPerStep: number) {
    const responseBudget = respond ? new ResponseBudget(store) : undefined;
    this.#store = store;
    this.#staged = new StagedRun(store, (write) => stageDeleteRange(write, request, responseBudget, keysPerStep));
  }

  step(): boolean {
    return this.#staged.step();
  }

  takeNewEvents(): readonly WatchEvent[] {
    return this.#staged.takeNewEvents();
  }

  finish(header: ResponseHeaderEncoder | undefined): Applied {
    const { result, events } = this.#staged.finish();
    return appliedResult(this.#store, result, events, header);
  }
}

/**
 * Like {@link executeDeleteRange}, in steps. Requested previous values are encoded while the keys are deleted.
 * `responseBudget` is undefined if no caller is waiting for the response.
 */
export function* stageDeleteRange(
  write: StagedWrite,
  request: DeleteRangeRequest,
  responseBudget: ResponseBudget | undefined,
  keysPerStep: number,
): Steps<DeleteRangeResult> {
  const toDelete = liveInRange(write.store.index, latin1(request.key), latin1(request.rangeEnd), keysPerStep);
  if (request.prevKv) write.counts.ranges++;
  const prevKvs = request.prevKv && responseBudget !== undefined ? new EncodedKvs(responseBudget) : undefined;
  const deleted = yield* write.delete(prevKvs?.before(write, toDelete) ?? toDelete);
  return new DeleteRangeResult(write.readRevision, deleted, NO_KVS, prevKvs);
}

/** Whether the deletion is too large for one step and can be split. A single-key deletion cannot. */
export function deletesMany(store: Store, request: DeleteRangeRequest, keysPerStep: number): boolean {
  return request.rangeEnd.length > 0 && deletionWeight(store, request, keysPerStep) > keysPerStep;
}

/**
 * The cost of deleting the range's keys: one per key, and more for large values (`KeyEntry.weight`). The result is
 * exact up to `keysPerStep`. Returns Infinity if the range contains too many already deleted keys to scan in one step.
 */
export function deletionWeight(store: Store, request: DeleteRangeRequest, keysPerStep: number): number {
  const key = latin1(request.key);
  const end = latin1(request.rangeEnd);
  return store.index.weighCollected(key, end, store.revision, keysPerStep + 1, keysPerStep * SCANNED_PER_LIVE_KEY);
}

function appliedResult(
  store: Store,
  result: DeleteRangeResult,
  events: Sequence<WatchEvent>,
  header: ResponseHeaderEncoder | undefined,
): Applied {
  if (header === undefined) return new Applied(undefined, events, result.revision);
  const size = header.size(result.revision) + bodySize(result);
  const refusal = refuseWriteResponse(store, size);
  if (refusal !== undefined) return new Applied(undefined, events, result.revision, refusal);
  const head = header.allocate(size - (result.encoded?.length ?? 0));
  header.put(head, putBody(result, head, head.length), result.revision);
  if (result.encoded === undefined) return new Applied(head, events, result.revision);
  const response = new EncodedChunks();
  response.add(head);
  response.addAll(result.encoded);
  return new Applied(response, events, result.revision);
}

const NO_KVS: readonly Uint8Array[] = [];

/**
 * Deletes a range within an open transaction. Previous values are read only if they were requested and a caller is
 * waiting for the response.
 */
export function executeDeleteRange(store: Store, request: DeleteRangeRequest, respond: boolean): DeleteRangeResult {
  const key = latin1(request.key);
  const end = latin1(request.rangeEnd);
  let prevKvs = NO_KVS;
  if (request.prevKv) store.counts.ranges++;
  if (request.prevKv && respond) {
    const found = new RangeHits();
    store.index.collect(key, end, store.readRevision, 0, found);
    prevKvs = found.hits.map((hit) => store.storedAt(store.backend, hit.main, hit.sub));
  }
  const deleted = store.deleteRange(key, end);
  return new DeleteRangeResult(store.readRevision, deleted, prevKvs);
}

function bodySize(result: DeleteRangeResult): number {
  let size = result.deleted === 0 ? 0 : 1 + sizeOfInt64(result.deleted);
  for (const prevKv of result.prevKvs) size += 1 + sizeOfDelimited(prevKv.length);
  return size + (result.encoded?.length ?? 0);
}

/** Writes the response's fields after the header, except those in `result.encoded`. */
function putBody(result: DeleteRangeResult, into: Uint8Array, at: number): number {
  const { prevKvs } = result;
  for (let i = prevKvs.length - 1; i >= 0; i--) {
    at = putBytes(into, at, prevKvs[i]!);
    into[--at] = 0x1a;
  }
  if (result.deleted !== 0) {
    at = putInt64(into, at, result.deleted);
    into[--at] = 0x10;
  }
  return at;
}

export function deleteRangeOpSize(result: DeleteRangeResult): number {
  return revisionHeaderSize(result.revision) + bodySize(result);
}

export function putDeleteRangeOp(result: DeleteRangeResult, into: Uint8Array, at: number): number {
  return putRevisionHeader(into, putBody(result, into, at), result.revision);
}

/**
 * The prev_kvs of a DeleteRangeResponse for very many keys, encoded while the keys are deleted: (1a length KeyValue)*.
 */
class EncodedKvs extends EncodedChunks {
  readonly #responseBudget: ResponseBudget;

  constructor(responseBudget: ResponseBudget) {
    super();
    this.#responseBudget = responseBudget;
  }

  /**
   * Encodes the current KeyValue of each index entry, then yields the entries for deletion. Each slice is the entries
   * for one turn, and is split further if disk reads are slow.
   */
  *before({ store, reader }: StagedWrite, slices: Iterable<EntrySlice>): Generator<EntrySlice, void, void> {
    for (const slice of slices) {
      if (slice.length === 0) yield slice;
      for (let at = 0; at < slice.length;) {
        const entries: KeyEntry[] = [];
        const kvs: Uint8Array[] = [];
        const { waitedMs } = store.backend;
        for (; at < slice.length; at++) {
          if (store.backend.waitedMs - waitedMs > WAIT_MS_MAX) break;
          const entry = slice[at]!;
          entries.push(entry);
          kvs.push(store.storedAt(reader, entry.modMain, entry.modSub));
        }
        const size = sizeOf(kvs);
        if (this.#responseBudget.take(size)) this.add(encoded(kvs, size));
        else this.skip(size);
        yield entries;
      }
    }
  }
}

function sizeOf(kvs: readonly Uint8Array[]): number {
  let size = 0;
  for (const kv of kvs) size += 1 + sizeOfDelimited(kv.length);
  return size;
}

function encoded(kvs: readonly Uint8Array[], size: number): Uint8Array {
  const chunk = new Uint8Array(size);
  let at = size;
  for (let i = kvs.length - 1; i >= 0; i--) {
    at = putBytes(chunk, at, kvs[i]!);
    chunk[--at] = PREV_KVS_TAG;
  }
  return chunk;
}
