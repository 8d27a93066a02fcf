/**
 * Estimates how much of its memory limit a member needs for its data and its clients, and how much that leaves for a
 * single request (ADR 0063) and for more clients (ADR 0053). The estimates are computed from the sizes of the key
 * index, the leases and the clients' allocations. Clients are also limited by the measured size of the process
 * (`measured-memory.ts`).
 */

import type { ClientMemory, ClientMemoryLimits } from "../../wire/socket/client-memory.ts";
import { FEW_VALUES } from "../state/kv/response-estimate.ts";
import { RANGE_METADATA_BYTES_MIN } from "../state/kv/response-limit.ts";
import { LEASE_BYTES, type Lessor } from "../state/lease/lessor.ts";
import type { Steps } from "../state/mvcc/staged-write.ts";
import type { Store } from "../state/mvcc/store.ts";
import type { MemberConfig } from "./config/member-config.ts";
import {
  chosenClientLimits,
  clientMemoryLimits,
  MESSAGE_OVERHEAD_BYTES,
  processBytes,
} from "./config/memory-budget.ts";

/** How much the key index grows when a key is deleted, until the next compaction. */
const TOMBSTONE_BYTES = 28;
/**
 * Above this share of its memory limit, a member reports that it needs more memory. The alerting rule and `etcdctl
 * doctor` use the same threshold.
 */
const MEMORY_LOW_SHARE = 0.9;

type GaugeConfig = Pick<
  MemberConfig,
  "memoryBytes" | "backendCacheBytes" | "maxRequestBytes" | "heapBytes" | "clientMemoryBytes"
>;

interface MeasuredData {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly backend: { readonly sizeBytes: number };
}

type Clients = Pick<ClientMemory, "lastingBytes">;

export class MemoryGauge {
  readonly #config: GaugeConfig;
  readonly #store: Store;
  readonly #lessor: Lessor;
  readonly #backend: MeasuredData["backend"];
  readonly #clients: Clients;
  #indexBytes = 0;
  #leaseBytes = 0;
  #round: Steps<void>;

  constructor(config: GaugeConfig, { store, lessor, backend }: MeasuredData, clients: Clients) {
    this.#config = config;
    this.#store = store;
    this.#lessor = lessor;
    this.#backend = backend;
    this.#clients = clients;
    this.#round = this.#weigh();
    while (!this.step());
  }

  /**
   * Measures the next part of the data, for about a millisecond. Returns true if that completed a full pass and updated
   * the estimates.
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

  /** The memory used by the key index and the leases. */
  get dataBytes(): number {
    return this.#indexBytes + this.#leaseBytes;
  }

  /** The part of `dataBytes` that is on V8's heap: the lease objects. */
  get dataHeapBytes(): number {
    return LEASE_BYTES * this.#lessor.size;
  }

  /**
   * The memory needed for the data, a full page cache, the current connections and watches, and the tombstones if all
   * keys were deleted.
   */
  get neededBytes(): number {
    return this.#ownBytes + this.#config.backendCacheBytes + this.#clients.lastingBytes;
  }

  /** `neededBytes` without the page cache and the clients. */
  get #ownBytes(): number {
    return processBytes(this.#config.memoryBytes) + this.dataBytes + TOMBSTONE_BYTES * this.#store.index.liveKeys;
  }

  /**
   * The limits on client memory, given the current data. The page cache counts with at most the size of the database.
   */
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

  /**
   * The size limit for the response of one write. The watch events of one revision get the same amount again. The limit
   * always allows a few values of the maximum size.
   */
  get responseBytesMax(): number {
    return Math.max(Math.floor(this.#freeBytes / 2), (FEW_VALUES + 1) * this.#config.maxRequestBytes);
  }

  /**
   * The memory limit for one read. A read deletes nothing, so it may also use the memory that `neededBytes` sets aside
   * for tombstones. That much is always enough for a plain list of all keys.
   */
  get readBytesMax(): number {
    const tombstoneBytes = TOMBSTONE_BYTES * this.#store.index.liveKeys;
    return Math.max(Math.max(0, this.#freeBytes) + tombstoneBytes, RANGE_METADATA_BYTES_MIN);
  }

  /**
   * Returns true if the key index of a second database can be built while the current index is in memory. An index
   * takes less than twice the size of its database file. Also true if the current index is small, because it then makes
   * little difference to what fits.
   */
  hasSpaceBeside(databaseBytes: number): boolean {
    return this.dataBytes <= this.#config.memoryBytes / 16 || 2 * databaseBytes <= this.#freeBytes;
  }
}
