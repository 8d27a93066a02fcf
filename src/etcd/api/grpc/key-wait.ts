/**
 * The wait that locks and elections are built on: a client waits until its key is the oldest under a prefix (etcd
 * client/v3/concurrency/key.go). Each waiter watches only the key created just before its own.
 *
 * A suspended async function retains its local variables, and a value can be a megabyte. Responses and events are
 * therefore inspected in separate functions that return before the wait (`test/etcd/memory/counted-memory.test.ts`).
 */
import { concatBytes, EMPTY_BYTES, prefixRangeEnd, utf8 } from "../../../base/bytes.ts";
import { etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { NO_MEMORY } from "../../../base/errors/memory-refusal.ts";
import type { KeyValue } from "../../../base/proto/generated/kv.ts";
import {
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  RequestOp as RequestOpCodec,
  SortOrder,
  SortTarget,
} from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { CallerKv } from "./caller-kv.ts";
import type { LocalWatch, LocalWatchRange } from "./local-kv.ts";

/**
 * What a waiting call counts against the clients' memory budget (client-memory.ts): `WAIT_BYTES` for its watch and
 * promises, plus `NAME_COPIES` copies of the lock name in prefixes, keys and range ends
 * (`test/etcd/memory/client-memory.test.ts`).
 */
const WAIT_BYTES = 6144;
const NAME_COPIES = 4;

/** Aborts a call's wait when its client disconnects, or when the call is failed because there is no leader. */
export class WaitScope {
  readonly #call: ServerCall;
  readonly #nameBytes: number;
  #watch: LocalWatch | undefined;

  /** `name` is the name of the lock or election. Throws if the client memory budget cannot admit another waiter. */
  constructor(call: ServerCall, name: Uint8Array) {
    if (!call.charge.admits()) throw textError(NO_MEMORY.code, NO_MEMORY.message);
    this.#call = call;
    this.#nameBytes = name.length;
    this.#count(0);
    setCallbacks(call, { onCancel: () => this.#watch?.close() });
  }

  /** Counts the wait's memory against the budget. The watched key starts with the lock name, but can be much longer. */
  #count(keyBytes: number): void {
    this.#call.charge.set("watches", WAIT_BYTES + NAME_COPIES * Math.max(this.#nameBytes, keyBytes));
  }

  get isFinished(): boolean {
    return this.#call.finished;
  }

  /**
   * Throws Canceled if the call has finished. Call this right after writing the waiter's key, so that a client that
   * disconnected during the write keeps its key, as in etcd. The client may already be retrying with that key, and
   * deleting it would let the retry report a lock that the client does not hold.
   */
  throwIfFinished(): void {
    if (this.isFinished) throw etcdError("Canceled");
  }

  /** Awaits a result, but throws if the call finished meanwhile: a disconnected client must not acquire the lock. */
  async unlessFinished<T>(result: Promise<T>): Promise<T> {
    const value = await result;
    this.throwIfFinished();
    return value;
  }

  /** Runs `use` with a watch on the range. The watch is closed when `use` returns or the call is cancelled. */
  async watching<T>(kv: CallerKv, range: LocalWatchRange, use: (watch: LocalWatch) => Promise<T>): Promise<T> {
    const watch = kv.watch(range);
    this.#watch = watch;
    this.#count(range.key.length);
    try {
      this.throwIfFinished();
      return await use(watch);
    } finally {
      this.#watch = undefined;
      watch.close();
    }
  }
}

/** Returns `name/`, the prefix of all keys of a lock or election. */
export function waiterPrefix(name: Uint8Array): Uint8Array {
  return concatBytes([name, utf8("/")]);
}

/** Returns a waiter's key, `name/<lease in hexadecimal>`. A negative lease ID prints as "-1f", as in Go. */
export function waiterKey(prefix: Uint8Array, lease: bigint): Uint8Array {
  return concatBytes([prefix, utf8(BigInt.asIntN(64, lease).toString(16))]);
}

/** Returns a range request for the oldest key under the prefix. */
export function oldestUnder(prefix: Uint8Array): RangeRequest {
  return RangeRequest.create({
    key: prefix,
    rangeEnd: prefixRangeEnd(prefix),
    limit: 1,
    sortOrder: SortOrder.ASCEND,
    sortTarget: SortTarget.CREATE,
  });
}

export function rangeOp(requestRange: RangeRequest): RequestOp {
  return RequestOpCodec.create({ requestRange });
}

export function putOp(key: Uint8Array, value: Uint8Array, lease: bigint): RequestOp {
  return RequestOpCodec.create({ requestPut: PutRequest.create({ key, value, lease }) });
}

/** Returns the first key-value pair of a range response within a transaction. */
export function firstKv(response: RangeResponse | undefined): KeyValue | undefined {
  return response?.kvs[0];
}

/**
 * Waits until every key under the prefix that was created at or before `createRevisionMax` is deleted. The wait can be
 * long, so `kv` must come from `CallerKv.lasting()`.
 */
export async function waitDeletes(
  kv: CallerKv,
  prefix: Uint8Array,
  createRevisionMax: number,
  scope: WaitScope,
): Promise<void> {
  for (;;) {
    const last = await scope.unlessFinished(newestUnder(kv, prefix, createRevisionMax));
    if (last === undefined) return;
    await scope.watching(kv, last, async (watch) => {
      while (!(await watch.next().then(({ events }) => events.some((event) => event.isDelete))));
    });
  }
}

async function newestUnder(
  kv: CallerKv,
  prefix: Uint8Array,
  createRevisionMax: number,
): Promise<LocalWatchRange | undefined> {
  const { header, kvs } = await kv.range(
    RangeRequest.create({
      key: prefix,
      rangeEnd: prefixRangeEnd(prefix),
      limit: 1,
      sortOrder: SortOrder.DESCEND,
      sortTarget: SortTarget.CREATE,
      maxCreateRevision: createRevisionMax,
    }),
  );
  return kvs[0] && watchOfKey(kvs[0], header!.revision);
}

/** Returns the watch range for one key. The key is copied, because a view would also retain the value. */
export function watchOfKey({ key }: KeyValue, startRevision: number): LocalWatchRange {
  return { key: new Uint8Array(key), rangeEnd: EMPTY_BYTES, startRevision };
}
