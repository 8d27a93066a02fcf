/**
 * Reads a pinned transaction, whose pages later commits neither change nor reuse. Long scans yield to the event loop.
 * Uncommitted writes may be layered on top of the transaction.
 */
import { assert } from "../../../base/assert.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { PinnedReader } from "../../state/mvcc/backend.ts";
import type { BoltFile } from "./bolt-file.ts";
import { BufferLayer, mergedScan } from "./commit/merged-scan.ts";
import type { WriteBuffer } from "./commit/write-buffer.ts";
import type { TransactionState } from "./tree/bucket-state.ts";
import { TreeLookup } from "./tree/tree-lookup.ts";
import type { Visit } from "./tree/tree-read.ts";
import { walkEntries } from "./tree/tree-walk.ts";

export class BoltPinnedReader implements PinnedReader {
  readonly file: BoltFile;
  readonly state: TransactionState;
  readonly #clock: Clock;
  readonly #lookup: TreeLookup;
  readonly #onRelease: (() => void) | undefined;
  /** An immutable copy of uncommitted writes, which override the transaction's data. */
  readonly buffered: WriteBuffer | undefined;
  #released = false;

  constructor(file: BoltFile, clock: Clock, options?: { onRelease: () => void; buffered: WriteBuffer | undefined }) {
    this.file = file;
    this.state = file.pin();
    this.#clock = clock;
    this.#lookup = new TreeLookup(file.pager);
    this.#onRelease = options?.onRelease;
    this.buffered = options?.buffered;
  }

  /** Bytes up to the high-water mark of the transaction: the size of its snapshot. */
  get sizeBytes(): number {
    return this.state.meta.pageCount * this.state.meta.pageSize;
  }

  get isReleased(): boolean {
    return this.#released;
  }

  /** The bucket names in byte order, including buckets that etcd does not know. */
  get bucketNames(): readonly string[] {
    return [...this.state.buckets.keys()];
  }

  /** Also accepts the names of buckets that etcd does not know. */
  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    assert(!this.#released, "a released reader is not read");
    const buffered = this.buffered?.bucket(bucket)?.get(key);
    if (buffered !== undefined) return buffered ?? undefined;
    const tree = this.state.buckets.get(bucket);
    return tree === undefined ? undefined : this.#lookup.get(tree, key);
  }

  scan(bucket: string, from: Uint8Array, to: Uint8Array | undefined, visit: Visit): boolean {
    assert(!this.#released, "a released reader is not read");
    const source = {
      pager: this.file.pager,
      tree: this.state.buckets.get(bucket),
      buffers: [this.buffered?.bucket(bucket)],
    };
    return mergedScan(source, from, to, visit);
  }

  /**
   * Like {@link scan}, for ranges of any size: reads ahead, and yields to the event loop regularly. Views are valid
   * until the visitor returns. The reader must not be released before the scan resolves. `pause` is called after each
   * leaf, and a promise that it returns is awaited. Leaves bypass the cache unless `shouldCache` returns true (see
   * {@link walkEntries}).
   */
  async scanSlices(
    bucket: string,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: Visit,
    pause?: () => Promise<void> | undefined,
    shouldCache?: (entries: number) => boolean,
  ): Promise<boolean> {
    assert(!this.#released, "a released reader is not read");
    const tree = this.state.buckets.get(bucket);
    const buffered = this.buffered?.bucket(bucket);
    const over = buffered === undefined ? undefined : new BufferLayer(buffered, from, visit);
    const below: Visit = over === undefined ? visit : (key, value) => over.visitBelow(key, value);
    const isComplete =
      tree === undefined ||
      (await walkEntries(this.file.pager, this.#clock, tree, below, { from, to }, pause, shouldCache));
    return isComplete && (over === undefined || over.visitBefore(to));
  }

  /** Unpins the transaction. May be called more than once. */
  release(): void {
    if (this.#released) return;
    this.#released = true;
    this.file.unpin(this.state);
    this.#onRelease?.();
  }
}
