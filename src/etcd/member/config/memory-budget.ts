/**
 * Sizes a member's caches and buffers from the memory of its machine or container, and from the limit of V8's heap.
 *
 * DIVERGES: etcd limits the number of entries regardless of their size, and is OOM-killed if they fill its container.
 * etcd's database pages are memory-mapped, so the OS can reclaim them. Here they are ordinary process memory (ADR
 * 0045).
 */
import type { MemoryLimits } from "../../../base/io/node/memory-usage.ts";
import type { ClientMemoryLimits } from "../../../wire/socket/client-memory.ts";
import { LASTING_SHARE, TRANSIT_COST } from "../../../wire/socket/measured-memory.ts";
import { CACHE_BYTES_MAX, WRITE_OVERHEAD_BYTES } from "../../disk/bolt/backend-options.ts";

/** The memory overhead of a log entry, excluding its data: its object, its typed-array view and its slots in arrays. */
export const ENTRY_OVERHEAD_BYTES = 256;

/** The heap memory used by the objects of a queued watch event, including its share of a response. */
export const EVENT_OVERHEAD_BYTES = 512;

/** gRPC messages may be this much larger than requests: envelopes and headers. */
export const MESSAGE_OVERHEAD_BYTES: number = 512 * 1024;

/** The heap memory used by one simple auth token. */
const TOKEN_BYTES = 256;

/** Memory limits, all in bytes. Above 2 GiB of memory, only `memoryBytes` and `waitingProposalBytes` keep growing. */
export interface MemoryBudget {
  /** The size of the cache of database pages. */
  readonly backendCacheBytes: number;
  /**
   * The size of buffered writes that triggers a commit at once. If this much accumulates during a slow commit, writers
   * wait.
   */
  readonly backendBatchBytes: number;
  /** The size of applied entries that triggers a snapshot to disk, regardless of their number. */
  readonly snapshotBytes: number;
  /**
   * If the database lacks more committed entries than this, a start replays them from the WAL before it loads the log.
   */
  readonly startReplayBytes: number;
  /** The limit on queued watch events for all clients together. */
  readonly watchTotalBytes: number;
  /**
   * The limit on a member's entries that are not both applied and durable, and on the entries in flight to one
   * follower. Half as much is allowed for buffered proposals from other members.
   */
  readonly catchupBytes: number;
  /**
   * The minimum size of a proposal window: the bytes of its own writes that a member may have proposed and not yet
   * applied. Medium and large writes each have a window. Once it is full, further writes wait (ADR 0052).
   */
  readonly proposalWindowBytes: number;
  /**
   * The limit on writes that wait for space in a proposal window. Further writes are rejected. gRPC clients reach the
   * limit on client memory first.
   */
  readonly waitingProposalBytes: number;
  /** The memory limit of the process. Whatever the data leaves free is available for responses (`memory-gauge.ts`). */
  readonly memoryBytes: number;
}

export function memoryBudget(memoryBytes: number): MemoryBudget {
  const share = (divisor: number, bytesMax: number): number => Math.min(Math.floor(memoryBytes / divisor), bytesMax);
  return {
    backendCacheBytes: share(8, CACHE_BYTES_MAX),
    backendBatchBytes: share(64, 16 << 20),
    snapshotBytes: share(8, 256 << 20),
    startReplayBytes: share(8, 256 << 20),
    watchTotalBytes: share(8, 256 << 20),
    catchupBytes: share(8, 256 << 20),
    proposalWindowBytes: share(256, 2 << 20),
    waitingProposalBytes: share(3, Number.POSITIVE_INFINITY),
    memoryBytes,
  };
}

/**
 * Limits that follow from the size of V8's heap, where small entries and events use most of their memory. The heap has
 * its own limit: at most 4 GB regardless of the machine, unless the operator chooses another.
 */
export interface HeapBudget extends Pick<MemoryBudget, "catchupBytes"> {
  /** The limit on the number of queued watch events, in addition to `watchTotalBytes`. */
  readonly watchTotalEvents: number;
  /**
   * The limit on the number of writes that accumulate during a slow commit, in addition to `backendBatchBytes`. The
   * commit in progress may hold as many again.
   */
  readonly backendWaitingWrites: number;
  /** The limit on the number of simple auth tokens. Every member stores the token of every login. */
  readonly simpleTokensMax: number;
  /** The size limit of V8's heap. */
  readonly heapBytes: number;
}

export function heapBudget({ memoryBytes, heapBytes }: MemoryLimits): HeapBudget {
  const quarter = Math.floor(Math.min(heapBytes, memoryBytes / 2) / 4);
  return {
    catchupBytes: Math.min(quarter, memoryBudget(memoryBytes).catchupBytes),
    watchTotalEvents: Math.floor(quarter / 2 / EVENT_OVERHEAD_BYTES),
    backendWaitingWrites: Math.floor(quarter / 4 / WRITE_OVERHEAD_BYTES),
    simpleTokensMax: Math.floor(quarter / 2 / TOKEN_BYTES),
    heapBytes,
  };
}

const GARBAGE_BYTES_MIN = 64 << 20;
/** An allowance for Node itself, for I/O buffers in transit, and for freed buffers that `malloc` retains. */
const FIXED_BYTES = 128 << 20;

/**
 * Returns how much may be allocated, on V8's heap and in buffers, between two full garbage collections. That is twice
 * the heap and at least 64 MB, provided that this fits into the half of the memory that is not budgeted. Otherwise it
 * is less, down to a sixteenth of the memory.
 */
export function garbageBytes(memoryBytes: number, heapBytes: number): number {
  const wanted = Math.max(GARBAGE_BYTES_MIN, 2 * heapBytes);
  const available = memoryBytes / 2 - heapBytes - FIXED_BYTES;
  return Math.min(wanted, Math.max(available, memoryBytes / 16));
}

/** A write's objects live until its commit, 100 ms later. A semi-space that lasts this long promotes few of them. */
const SEMI_SPACE_SECONDS = 0.5;

/**
 * The size up to which each half of V8's young generation may grow, at this rate of allocation. A busy member needs
 * 16 MiB: with 8 MiB, puts of 1000 clients take 6% more CPU (bench/throughput.ts).
 */
export function semiSpaceBytesMax(heap: { readonly usedBytes: number; readonly bytesPerSecond: number }): number {
  const wantedBytes = Math.max(4 << 20, SEMI_SPACE_SECONDS * heap.bytesPerSecond);
  return Math.min(wantedBytes, Math.max(16 << 20, heap.usedBytes / 3));
}

/**
 * An allowance for Node, the program's code, V8's young generation and I/O buffers in transit. V8 uses less in a small
 * container.
 */
const PROCESS_BYTES = 64 << 20;

/**
 * Returns the memory that the process needs regardless of its data, including the garbage that V8 may leave uncollected
 * when memory is short.
 */
export function processBytes(memoryBytes: number): number {
  return Math.min(PROCESS_BYTES, Math.floor(memoryBytes / 3)) + Math.floor(memoryBytes / 16);
}

/**
 * Each byte of a request that is still being received costs this many bytes of process memory. Such a request has one
 * buffer outside V8's heap, and has left behind two small buffers as it grew.
 */
const ARRIVING_COST = 1.5;
const PROGRAM_HEAP_BYTES = 32 << 20;
/**
 * Of the heap that the program itself leaves free, only this share is usable. Above it, V8 spends most of its time
 * collecting garbage.
 */
const HEAP_SHARE = 13 / 16;

export interface AvailableMemory extends MemoryLimits {
  /** The part of `memoryBytes` that the process, its caches and its data leave free. */
  readonly freeBytes: number;
  /** The part of `heapBytes` that the data uses. */
  readonly dataHeapBytes: number;
  /** The maximum size of one request message. */
  readonly messageBytesMax: number;
}

/**
 * Returns the estimated memory limits for all clients together (ADR 0053), which `measured-memory.ts` may lower. They
 * leave something for clients however large the data is, and for the largest allowed request encoded as JSON.
 */
export function clientMemoryLimits(available: AvailableMemory): ClientMemoryLimits {
  const { memoryBytes, heapBytes, dataHeapBytes, messageBytesMax } = available;
  const freeBytes = Math.max(available.freeBytes, memoryBytes / 8);
  const freeHeapBytes = Math.max(HEAP_SHARE * (heapBytes - PROGRAM_HEAP_BYTES) - dataHeapBytes, heapBytes / 16);
  return {
    lastingBytesMax: Math.floor(Math.min(LASTING_SHARE * freeBytes, freeHeapBytes)),
    transitBytesMax: (lastingBytes) => {
      const bytes = Math.min((freeBytes - lastingBytes) / TRANSIT_COST, (heapBytes - dataHeapBytes - lastingBytes) / 2);
      return Math.max(Math.floor(bytes), 8 * messageBytesMax);
    },
    // A message is counted twice while it is passed to its handler.
    transitBytesMin: 3 * messageBytesMax,
    arrivingBytesMax: (lastingBytes) => Math.floor((freeBytes - lastingBytes) / ARRIVING_COST),
    exemptResponseBytesMax: Math.floor(Math.max(memoryBytes / 4, freeBytes / 2)),
  };
}

/**
 * Returns the client limits for an explicit `clientMemoryBytes`, which connections and watches share with requests and
 * responses.
 */
export function chosenClientLimits(
  bytesMax: number,
  { exemptResponseBytesMax, transitBytesMin }: ClientMemoryLimits,
): ClientMemoryLimits {
  return {
    lastingBytesMax: Math.floor(0.75 * bytesMax),
    transitBytesMax: (lastingBytes) => bytesMax - lastingBytes,
    transitBytesMin,
    exemptResponseBytesMax,
  };
}
