/**
 * How much of its memory limit a member needs for its data and its clients, and what that leaves for one request
 * (ADR 0063) and for further clients (ADR 0053). The figures are computed from the sizes of the index, the leases and
 * what clients hold, since `malloc` and V8 keep memory that is not in use.
 */
import { FEW_VALUES } from "../../core/kv/response-estimate.ts";
import { NOTES_BYTES_MIN } from "../../core/kv/response-limit.ts";
import { LEASE_BYTES, type Lessor } from "../../core/lease/lessor.ts";
import type { Steps } from "../../core/mvcc/staged-write.ts";
import type { Store } from "../../core/mvcc/store.ts";
import type { ClientMemory, ClientMemoryLimits } from "../../net/transport/socket/client-memory.ts";
import type { MemberConfig } from "../config/member-config.ts";
import {
  chosenClientLimits,
  clientMemoryLimits,
  MESSAGE_OVERHEAD_BYTES,
  processBytes,
} from "../config/memory-budget.ts";

/** What the index grows by when a key is deleted, until the next compaction. */
const TOMBSTONE_BYTES = 28;
/** From this share of the limit on, a member says that it needs more. The alert and `doctor` use the same. */
export const MEMORY_LOW_SHARE = 0.9;

type GaugeConfig = Pick<
  MemberConfig,
  "memoryBytes" | "backendCacheBytes" | "maxRequestBytes" | "heapBytes" | "clientMemoryBytes"
>;

interface Weighed {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly backend: { readonly sizeBytes: number };
}

type Clients = Pick<ClientMemory, "lastingBytes">;

export class MemoryGauge {
  readonly #config: GaugeConfig;
  readonly #store: Store;
  readonly #lessor: Lessor;
  readonly #backend: Weighed["backend"];
  readonly #clients: Clients;
  #indexBytes: number;
  #leaseBytes: number;
  #round: Steps<void>;

  constructor(config: GaugeConfig, { store, lessor, backend }: Weighed, clients: Clients) {
    this.#config = config;
    this.#store = store;
    this.#lessor = lessor;
    this.#backend = backend;
    this.#clients = clients;
    this.#indexBytes = 0;
    this.#leaseBytes = 0;
    this.#round = this.#weigh();
    while (!this.step());
  }

  /**
   * Weighs a part of the data, for about a millisecond. True when that has completed a round, and renewed the figures.
   */
  step(): boolean {
    if (this.#round.next().done !== true) return false;
    this.#round = this.#weigh();
    return true;
  }

  *#weigh(): Steps<void> {
    const indexBytes = yield* this.#store.index.weigh();
    this.#leaseBytes = yield* this.#lessor.weigh();
    this.#indexBytes = indexBytes;
  }

  get indexBytes(): number {
    return this.#indexBytes;
  }

  get leaseBytes(): number {
    return this.#leaseBytes;
  }

  /** The key index and the leases. */
  get dataBytes(): number {
    return this.#indexBytes + this.#leaseBytes;
  }

  /** Of those, the objects of the leases are on V8's heap. */
  get dataHeapBytes(): number {
    return LEASE_BYTES * this.#lessor.size;
  }

  /** To hold the data with a full page cache and to delete all of it, beside the present connections and watches. */
  get neededBytes(): number {
    return this.#ownBytes + this.#config.backendCacheBytes + this.#clients.lastingBytes;
  }

  /** Without the page cache and clients. */
  get #ownBytes(): number {
    return processBytes(this.#config.memoryBytes) + this.dataBytes + TOMBSTONE_BYTES * this.#store.index.liveKeys;
  }

  /** What the data leaves for clients now. The page cache takes no more than the database has. */
  get clientLimits(): ClientMemoryLimits {
    const { memoryBytes, heapBytes, backendCacheBytes, maxRequestBytes, clientMemoryBytes } = this.#config;
    const limits = clientMemoryLimits({
      memoryBytes,
      heapBytes,
      freeBytes: memoryBytes - this.#ownBytes - Math.min(backendCacheBytes, this.#backend.sizeBytes),
      dataHeapBytes: this.dataHeapBytes,
      messageBytesMax: maxRequestBytes + MESSAGE_OVERHEAD_BYTES,
    });
    return clientMemoryBytes > 0 ? chosenClientLimits(clientMemoryBytes, limits) : limits;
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

  /**
   * For one read. It deletes nothing, so it also has what is kept for tombstones: a plain list of all keys always fits.
   */
  get readBytesMax(): number {
    const tombstoneBytes = TOMBSTONE_BYTES * this.#store.index.liveKeys;
    return Math.max(Math.max(0, this.#freeBytes) + tombstoneBytes, NOTES_BYTES_MIN);
  }

  /**
   * Whether the index of another database may be built while this one serves. An index takes less than twice its file,
   * and beside a small one there is space for any that the member could hold alone.
   */
  hasSpaceBeside(databaseBytes: number): boolean {
    return this.dataBytes <= this.#config.memoryBytes / 16 || 2 * databaseBytes <= this.#freeBytes;
  }
}
