/**
 * Deletions of a transaction that are made before its last turn, because one of them deletes very many keys. Made early, each must find the keys that it would
 * find in its place. So the first operation that is not made early is a range behind a write, which must still see keys that are deleted after it, or a deletion
 * of a key that the transaction itself puts. (Validation refuses most of the latter, but not unbounded ones, ADR 0011, nor those in a nested transaction behind
 * that of the put.)
 */
import { endOfRange, latin1 } from "../../base/bytes.ts";
import type { DeleteRangeRequest, RequestOp } from "../../proto/generated/rpc.ts";
import type { Store } from "../mvcc/store.ts";
import { NO_EVENTS, type WatchEvent } from "../mvcc/watch-event.ts";
import { deletesMany, LongDeleteRange } from "./delete-range.ts";
import { KeyIntervals } from "./key-intervals.ts";

export class DeletionsAhead {
  readonly #store: Store;
  readonly #respond: boolean;
  readonly #keysPerStep: number;
  readonly #ops: readonly RequestOp[];
  /** Position of the first that is not made early. */
  readonly #end: number;
  readonly #made: Map<DeleteRangeRequest, LongDeleteRange>;
  #next: number;
  /** Changes made by the operations before it. */
  #changes: number;
  #current: LongDeleteRange | undefined;

  private constructor(store: Store, ops: readonly RequestOp[], end: number, respond: boolean, keysPerStep: number) {
    this.#store = store;
    this.#respond = respond;
    this.#keysPerStep = keysPerStep;
    this.#ops = ops;
    this.#end = end;
    this.#made = new Map();
    this.#next = 0;
    this.#changes = 0;
    this.#current = undefined;
  }

  /** `ops`: all on the path of the transaction, without nested transactions. Undefined when none deletes more than `keysPerStep`. */
  static of(
    store: Store,
    ops: readonly RequestOp[],
    respond: boolean,
    keysPerStep: number,
  ): DeletionsAhead | undefined {
    const end = endOfAhead(store, ops, keysPerStep);
    return end === 0 ? undefined : new DeletionsAhead(store, ops, end, respond, keysPerStep);
  }

  /** True when all are made. */
  step(): boolean {
    for (;;) {
      if (this.#current !== undefined) {
        if (!this.#current.step()) return false;
        this.#changes += this.#current.count;
        this.#current = undefined;
      }
      if (this.#next === this.#end) return true;
      const { requestPut, requestDeleteRange } = this.#ops[this.#next++]!;
      if (requestPut !== undefined) this.#changes++;
      else if (requestDeleteRange !== undefined) this.#current = this.#begin(requestDeleteRange);
    }
  }

  #begin(request: DeleteRangeRequest): LongDeleteRange {
    const deletion = new LongDeleteRange(this.#store, request, this.#respond, this.#keysPerStep, this.#changes);
    this.#made.set(request, deletion);
    return deletion;
  }

  get coming(): readonly WatchEvent[] {
    return this.#current?.coming ?? NO_EVENTS;
  }

  /** Undefined when it is to be made at its place. */
  get(request: DeleteRangeRequest): LongDeleteRange | undefined {
    return this.#made.get(request);
  }
}

/** Position behind the last deletion that can be made early. */
function endOfAhead(store: Store, ops: readonly RequestOp[], keysPerStep: number): number {
  const isLong = ({ requestDeleteRange }: RequestOp): boolean =>
    requestDeleteRange !== undefined && deletesMany(store, requestDeleteRange, keysPerStep);
  const last = ops.findLastIndex(isLong);
  const puts = new KeyIntervals();
  let hasWrite = false;
  let end = 0;
  for (let i = 0; i <= last; i++) {
    const { requestPut, requestDeleteRange } = ops[i]!;
    if (requestPut !== undefined) puts.add(latin1(requestPut.key));
    else if (requestDeleteRange !== undefined) {
      if (puts.overlaps(latin1(requestDeleteRange.key), endOfRange(requestDeleteRange.rangeEnd))) break;
      if (isLong(ops[i]!)) end = i + 1;
    } else if (hasWrite) break;
    else continue;
    hasWrite = true;
  }
  return end;
}
