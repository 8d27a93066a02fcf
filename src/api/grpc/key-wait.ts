/**
 * Waiting in line for a key of one's own to be the oldest below a prefix: what locks and elections are made of (etcd
 * client/v3/concurrency/key.go). Each waiter watches only the key just before its own.
 *
 * An async function keeps all that it has seen while it waits, and a value may have a megabyte. So responses and events
 * are looked at in functions that end before the wait (`test/memory/counted-memory.test.ts`).
 */
import { concatBytes, EMPTY_BYTES, prefixRangeEnd, utf8 } from "../../base/bytes.ts";
import { etcdError, textError } from "../../base/errors/etcd-error.ts";
import { NO_MEMORY } from "../../base/errors/memory-refusal.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import type { KeyValue } from "../../proto/generated/kv.ts";
import {
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  RequestOp as RequestOpCodec,
  SortOrder,
  SortTarget,
} from "../../proto/generated/rpc.ts";
import type { CallerKv } from "./caller-kv.ts";
import type { LocalWatch, LocalWatchRange } from "./local-kv.ts";

/**
 * What a waiting call holds: its watch and promises, and its name in prefixes, keys and the ends of ranges
 * (`test/memory/client-memory.test.ts`).
 */
const WAIT_BYTES = 6144;
const NAME_COPIES = 4;

/** Ends the waiting of a call whose client went away, or that was failed for want of a leader. */
export class WaitScope {
  readonly #call: ServerCall;
  readonly #nameBytes: number;
  #watch: LocalWatch | undefined;

  /** `name`: of the lock or election. Throws when there is no memory for another wait. */
  constructor(call: ServerCall, name: Uint8Array) {
    if (!call.charge.admits()) throw textError(NO_MEMORY.code, NO_MEMORY.message);
    this.#call = call;
    this.#nameBytes = name.length;
    this.#watch = undefined;
    this.#count(0);
    setCallbacks(call, { onCancel: () => this.#watch?.close() });
  }

  /** The key that is watched begins with the name, and may be far longer. */
  #count(keyBytes: number): void {
    this.#call.charge.set("watches", WAIT_BYTES + NAME_COPIES * Math.max(this.#nameBytes, keyBytes));
  }

  get isOver(): boolean {
    return this.#call.finished;
  }

  /**
   * To be called once the key of a call is written: who went away meanwhile keeps the place in line, as in etcd. The
   * client may be asking for it again already, and would be told that it has what is free as soon as the key is
   * deleted.
   */
  throwIfOver(): void {
    if (this.isOver) throw etcdError("Canceled");
  }

  /** The answer, unless the call was over before it came: a client that has gone must not get the lock. */
  async answered<T>(answer: Promise<T>): Promise<T> {
    const value = await answer;
    this.throwIfOver();
    return value;
  }

  /** Runs `use` over a watch of the range, which is closed afterwards and when the call is over. */
  async watching<T>(kv: CallerKv, range: LocalWatchRange, use: (watch: LocalWatch) => Promise<T>): Promise<T> {
    const watch = kv.watch(range);
    this.#watch = watch;
    this.#count(range.key.length);
    try {
      this.throwIfOver();
      return await use(watch);
    } finally {
      this.#watch = undefined;
      watch.close();
    }
  }
}

/** `name/`: the prefix of the keys of a lock or election. */
export function linePrefix(name: Uint8Array): Uint8Array {
  return concatBytes([name, utf8("/")]);
}

/** `name/<lease in hexadecimal>`; negative leases print as "-1f", as in Go. */
export function lineKey(prefix: Uint8Array, lease: bigint): Uint8Array {
  return concatBytes([prefix, utf8(BigInt.asIntN(64, lease).toString(16))]);
}

/** Reads the oldest key below the prefix. */
export function oldestBelow(prefix: Uint8Array): RangeRequest {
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

/** The first key of a range inside of a transaction's response. */
export function firstKv(response: RangeResponse | undefined): KeyValue | undefined {
  return response?.kvs[0];
}

/**
 * Returns when no key below the prefix was created at or before the revision. That may take long: `kv` is a lasting
 * one.
 */
export async function waitDeletes(
  kv: CallerKv,
  prefix: Uint8Array,
  createRevisionMax: number,
  scope: WaitScope,
): Promise<void> {
  for (;;) {
    const last = await scope.answered(newestBelow(kv, prefix, createRevisionMax));
    if (last === undefined) return;
    await scope.watching(kv, last, async (watch) => {
      while (!(await watch.next().then(({ events }) => events.some((event) => event.isDelete))));
    });
  }
}

async function newestBelow(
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

/** With a copy of the key: a view would keep the value too. */
export function watchOfKey({ key }: KeyValue, startRevision: number): LocalWatchRange {
  return { key: new Uint8Array(key), rangeEnd: EMPTY_BYTES, startRevision };
}
