/**
 * A read-only transaction whose compares cover so many keys that they are evaluated in slices, over several turns. The
 * reads of both branches are set up in advance (`planReadonlyTxn`), so that everything is read at one revision
 * regardless of concurrent writes. An error in setting up a branch is thrown only if that branch is taken.
 */
import { assert } from "../../../base/assert.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import type { HeaderField, LargeResponse } from "./large-response.ts";
import { LargeTxn } from "./large-txn.ts";
import { checkRangeOp, type RangeSlice } from "./range.ts";
import { opsOf, type TxnPathFinder } from "./txn-path.ts";

type Branch = LargeTxn | EtcdError;

export class ConditionalTxn implements LargeResponse {
  readonly isFromIndex: boolean = false;
  readonly #store: Store;
  readonly #request: TxnRequest;
  readonly #finder: TxnPathFinder;
  readonly #success: Branch;
  readonly #failure: Branch;
  /**
   * The revision that the compares read, which is protected from compaction (`Store.hold`). Undefined once they are
   * evaluated.
   */
  #held: number | undefined;
  #taken: LargeTxn | undefined;

  /** Do not call directly: use `planReadonlyTxn`. */
  constructor(store: Store, request: TxnRequest, finder: TxnPathFinder, slice?: RangeSlice) {
    this.#store = store;
    this.#request = request;
    this.#finder = finder;
    this.#success = planBranch(store, true, request.success, slice);
    this.#failure = planBranch(store, false, request.failure, slice);
    this.#held = store.revision;
    store.hold(this.#held);
  }

  get atRevision(): number {
    return this.#chosen.atRevision;
  }

  get isWritten(): boolean {
    return this.#chosen.isWritten;
  }

  get heldBytes(): number {
    return heldBytesOf(this.#success) + heldBytesOf(this.#failure);
  }

  get #chosen(): LargeTxn {
    assert(this.#taken !== undefined, "the transaction is prepared");
    return this.#taken;
  }

  /** Runs one slice of preparation. Throws FutureRev or Compacted if the branch taken reads an invalid revision. */
  prepare(reader: BackendReader): boolean {
    if (this.#taken !== undefined) return this.#taken.prepare(reader);
    const path = this.#finder.step();
    if (path === undefined) return false;
    const [branch, other] = path.succeeded ? [this.#success, this.#failure] : [this.#failure, this.#success];
    if (branch instanceof EtcdError) throw branch;
    const { counts } = this.#store;
    const ranges = opsOf(this.#request, path).length;
    counts.ranges += ranges;
    if (this.#finder.conditions + ranges > 1) counts.txns++;
    this.#releaseRevision();
    if (other instanceof LargeTxn) other.close();
    this.#taken = branch;
    return false;
  }

  messageBytes(header: HeaderField): number {
    return this.#chosen.messageBytes(header);
  }

  nextChunk(...options: Parameters<LargeResponse["nextChunk"]>): Uint8Array | undefined {
    return this.#chosen.nextChunk(...options);
  }

  close(): void {
    this.#releaseRevision();
    for (const branch of [this.#success, this.#failure]) if (branch instanceof LargeTxn) branch.close();
  }

  #releaseRevision(): void {
    if (this.#held !== undefined) this.#store.release(this.#held);
    this.#held = undefined;
  }
}

function heldBytesOf(branch: Branch): number {
  return branch instanceof LargeTxn ? branch.heldBytes : 0;
}

function planBranch(
  store: Store,
  succeeded: boolean,
  ops: readonly RequestOp[],
  slice: RangeSlice | undefined,
): Branch {
  const ranges = ops.map((op) => op.requestRange!);
  try {
    for (const range of ranges) checkRangeOp(store, range);
    return new LargeTxn(store, succeeded, ranges, slice);
  } catch (error) {
    if (error instanceof EtcdError) return error;
    throw error;
  }
}
