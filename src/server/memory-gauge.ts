/**
 * How much of its memory limit a member needs for its data, and what that leaves for one request (ADR 0063). The figures
 * are computed from the sizes of the index and the leases, since `malloc` and V8 keep memory that is not in use.
 */
import { FEW_VALUES } from "../core/kv/response-estimate.ts";
import { NOTES_BYTES_MIN } from "../core/kv/response-limit.ts";
import type { Lessor } from "../core/lease/lessor.ts";
import type { Steps } from "../core/mvcc/staged-write.ts";
import type { Store } from "../core/mvcc/store.ts";
import type { MemberConfig } from "./member-config.ts";

/** Node, the program, V8's young generation and buffers on their way. */
const PROCESS_BYTES = 64 << 20;
/** Of the limit: what V8 may allocate between two collections when memory is short (`garbageBytes`). */
const GARBAGE_SHARE = 1 / 16;
/** What the index grows by when a key is deleted, until the next compaction. */
const TOMBSTONE_BYTES = 28;
/** From this share of the limit on, a member says that it needs more. The alert and `doctor` use the same. */
export const MEMORY_LOW_SHARE = 0.9;

type GaugeConfig = Pick<MemberConfig, "memoryBytes" | "backendCacheBytes" | "maxRequestBytes">;

export class MemoryGauge {
  readonly #config: GaugeConfig;
  readonly #store: Store;
  readonly #lessor: Lessor;
  #dataBytes: number;
  #round: Steps<number>;

  constructor(config: GaugeConfig, { store, lessor }: { readonly store: Store; readonly lessor: Lessor }) {
    this.#config = config;
    this.#store = store;
    this.#lessor = lessor;
    this.#dataBytes = 0;
    this.#round = this.#weigh();
    while (!this.step());
  }

  /** Weighs a part of the data, for about a millisecond. True when that has completed a round, and renewed the figures. */
  step(): boolean {
    const step = this.#round.next();
    if (step.done !== true) return false;
    this.#dataBytes = step.value;
    this.#round = this.#weigh();
    return true;
  }

  *#weigh(): Steps<number> {
    return (yield* this.#store.index.weigh()) + (yield* this.#lessor.weigh());
  }

  /** The key index and the leases. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** To hold the data with a full page cache, and to delete all of it. */
  get neededBytes(): number {
    const { memoryBytes, backendCacheBytes } = this.#config;
    const fixedBytes = PROCESS_BYTES + backendCacheBytes + Math.floor(memoryBytes * GARBAGE_SHARE);
    return fixedBytes + this.#dataBytes + TOMBSTONE_BYTES * this.#store.index.liveKeys;
  }

  get isLow(): boolean {
    return this.neededBytes > MEMORY_LOW_SHARE * this.#config.memoryBytes;
  }

  get #freeBytes(): number {
    return this.#config.memoryBytes - this.neededBytes;
  }

  /** For the response of one write, and as much again for the watch events of one revision. A few values always fit. */
  get responseBytesMax(): number {
    return Math.max(Math.floor(this.#freeBytes / 2), (FEW_VALUES + 1) * this.#config.maxRequestBytes);
  }

  /** For one read. It deletes nothing, so it also has what is kept for tombstones: a plain list of all keys always fits. */
  get readBytesMax(): number {
    const tombstoneBytes = TOMBSTONE_BYTES * this.#store.index.liveKeys;
    return Math.max(Math.max(0, this.#freeBytes) + tombstoneBytes, NOTES_BYTES_MIN);
  }

  /**
   * Whether the index of another database may be built while this one serves. An index takes less than twice its file,
   * and beside a small one there is space for any that the member could hold alone.
   */
  hasSpaceBeside(databaseBytes: number): boolean {
    return this.#dataBytes <= this.#config.memoryBytes / 16 || 2 * databaseBytes <= this.#freeBytes;
  }
}
