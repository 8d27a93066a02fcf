/**
 * How much a member keeps in memory by choice, given what its machine or container has, and what V8's heap may take of
 * that.
 *
 * DIVERGES: etcd counts entries, whatever their size, and is killed in a container that they fill. Its pages are a
 * mapped file, which the system takes back; ours are memory of the process (ADR 0045).
 */
import type { MemoryLimits } from "../../io/node/memory-usage.ts";
import type { ClientMemoryLimits } from "../../net/transport/socket/client-memory.ts";
import { CACHE_BYTES_MAX } from "../../storage/bolt/backend-options.ts";

/** What an entry of the log takes in memory beside its data: its object, its view and their places in lists. */
export const ENTRY_OVERHEAD_BYTES = 256;

/** What the objects of a queued watch event take on the heap, with their part of a response. */
export const EVENT_OVERHEAD_BYTES = 512;

/** What the key and the value of a write take on the heap while they wait for a commit. */
const WRITE_OVERHEAD_BYTES = 256;

/** gRPC messages may be this much larger than requests: envelopes and headers. */
export const MESSAGE_OVERHEAD_BYTES: number = 512 * 1024;

/** What a simple token takes there. */
const TOKEN_BYTES = 256;

/** All in bytes. From 2 GiB of memory on, only `memoryBytes` grows. */
export interface MemoryBudget {
  /** Pages of the database. */
  readonly backendCacheBytes: number;
  /** Writes at which a commit begins at once. When as much gathers behind a slow commit, writers wait. */
  readonly backendBatchBytes: number;
  /** Applied entries after which the log is cut, however few they are. */
  readonly snapshotBytes: number;
  /** Committed entries that the database lacks, beyond which a start replays them before it loads the log. */
  readonly startReplayBytes: number;
  /** What may wait for all clients that do not read their watches. */
  readonly watchTotalBytes: number;
  /**
   * Entries that a member holds and has not applied, or has on their way to one follower. It holds half as much of
   * others' proposals.
   */
  readonly catchupBytes: number;
  /**
   * Own writes of one class of sizes that are proposed and not applied, from which on further ones may wait (ADR 0052).
   */
  readonly proposalWindowBytes: number;
  /**
   * Those that wait, from which on further ones are refused. Those of gRPC clients reach the bound for clients first.
   */
  readonly waitingProposalBytes: number;
  /** The limit itself. What the data leaves of it is for responses (`memory-gauge.ts`). */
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
 * Of short entries and events, nearly all is on V8's heap. That has a limit of its own: 4 GB however large the machine,
 * or what the operator chose.
 */
export interface HeapBudget extends Pick<MemoryBudget, "catchupBytes"> {
  /** Beside `watchTotalBytes`. */
  readonly watchTotalEvents: number;
  /** Beside `backendBatchBytes`, for what gathers behind a slow commit. That commit may hold as many. */
  readonly backendWaitingWrites: number;
  /** Every member keeps the token of every login. */
  readonly simpleTokensMax: number;
  /** The limit itself. */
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
/** Node itself, buffers on their way, and what `malloc` keeps of them. */
const FIXED_BYTES = 128 << 20;

/**
 * How much may be allocated, on V8's heap and in buffers, between two collections of the whole heap: twice the heap,
 * and 64 MB in any case, if that fits into the half of the memory that the budget leaves. Where it does not, less, down
 * to a sixteenth of the memory.
 */
export function garbageBytes(memoryBytes: number, heapBytes: number): number {
  const wanted = Math.max(GARBAGE_BYTES_MIN, 2 * heapBytes);
  const room = memoryBytes / 2 - heapBytes - FIXED_BYTES;
  return Math.min(wanted, Math.max(room, memoryBytes / 16));
}

/**
 * The size up to which each half of V8's young generation may grow. 16 MiB is Node 20's own limit: with 8 MiB, puts of
 * 1000 clients take 6% more CPU (bench/throughput.ts).
 */
export function semiSpaceBytesMax(heapBytes: number): number {
  return Math.max(16 << 20, heapBytes / 3);
}

/** Node, the program, V8's young generation and buffers on their way. V8 takes less in a small container. */
const PROCESS_BYTES = 64 << 20;

/** What a process takes whatever it holds, with the garbage that V8 may leave when memory is short. */
export function processBytes(memoryBytes: number): number {
  return Math.min(PROCESS_BYTES, Math.floor(memoryBytes / 3)) + Math.floor(memoryBytes / 16);
}

/** The process grows by so many times the bytes in transit: V8 and `malloc` return buffers late. */
const TRANSIT_COST = 3;
/** The same for requests that still arrive. Each has one buffer, outside V8's heap, and has outgrown two small ones. */
const ARRIVING_COST = 1.5;
/** Of the free memory. The rest is left for requests and responses. */
const LASTING_SHARE = 3 / 4;
const PROGRAM_HEAP_BYTES = 32 << 20;
/** Of the rest of the heap. Above that, V8 does little but collect. */
const HEAP_SHARE = 13 / 16;

export interface ClientRoom extends MemoryLimits {
  /** What the process, its caches and its data leave of `memoryBytes`. */
  readonly freeBytes: number;
  /** What the data takes of `heapBytes`. */
  readonly dataHeapBytes: number;
  /** Of one request. */
  readonly messageBytesMax: number;
}

/**
 * What may be held for all clients together (ADR 0053). A member that its data fills still serves some, and the
 * largest request that the operator allows must fit, also as JSON.
 */
export function clientMemoryLimits(room: ClientRoom): ClientMemoryLimits {
  const { memoryBytes, heapBytes, dataHeapBytes, messageBytesMax } = room;
  const freeBytes = Math.max(room.freeBytes, memoryBytes / 8);
  const freeHeapBytes = Math.max(HEAP_SHARE * (heapBytes - PROGRAM_HEAP_BYTES) - dataHeapBytes, heapBytes / 16);
  return {
    lastingBytesMax: Math.floor(Math.min(LASTING_SHARE * freeBytes, freeHeapBytes)),
    transitBytesMax: (lastingBytes) => {
      const bytes = Math.min((freeBytes - lastingBytes) / TRANSIT_COST, (heapBytes - dataHeapBytes - lastingBytes) / 2);
      return Math.max(Math.floor(bytes), 8 * messageBytesMax);
    },
    arrivingBytesMax: (lastingBytes) => Math.floor((freeBytes - lastingBytes) / ARRIVING_COST),
    answerBytesMax: Math.floor(Math.max(memoryBytes / 4, freeBytes / 2)),
  };
}

/** The same with the bound that an embedding program has chosen for both kinds together. */
export function chosenClientLimits(bytesMax: number, { answerBytesMax }: ClientMemoryLimits): ClientMemoryLimits {
  return {
    lastingBytesMax: Math.floor(0.75 * bytesMax),
    transitBytesMax: (lastingBytes) => bytesMax - lastingBytes,
    answerBytesMax,
  };
}
