/**
 * Derives limits for clients from the measured size of the process (ADR 0053). The accounts of `client-memory.ts`
 * cannot see garbage, memory that `malloc` keeps, or a cost that nobody counts. The measurement can.
 *
 *     | held by the process, with the clients' counted bytes | spare | margin |  = the memory limit
 */
import type { Clock } from "../../base/io/clock.ts";
import type { ProcessMemory } from "../../base/io/process-memory.ts";

/** The share of free memory for connections, streams and watches. The rest is left for requests and responses. */
export const LASTING_SHARE: number = 3 / 4;
/**
 * Each byte of a request or response in transit costs this many bytes of process memory, because V8 and `malloc` free
 * buffers late.
 */
export const TRANSIT_COST = 3;
/** The share of the limit that is left for the program's code pages, and for growth between two measurements. */
const MARGIN_SHARE = 1 / 16;
/**
 * A *step* is this share of the limit. Clients may hold one step however large the process is, and less growth than
 * that is no reason to reclaim memory.
 */
const STEP_SHARE = 1 / 64;
/**
 * Long-lived bytes are admitted up to this share of V8's old generation. V8 collects at the latest halfway between the
 * live size and its limit, so garbage gets there only if three quarters are live.
 */
const HEAP_FULL_SHARE = 7 / 8;
/** The next measurement is due before a cost of this many times the counted bytes could use up the spare memory. */
const UNCOUNTED_FACTOR = 32;
/** A reclaim for a waiting client comes this long after the previous one, or `PAUSE_FACTOR` times its duration. */
const PAUSE_MS_MIN = 1000;
const PAUSE_FACTOR = 50;
/** The kernel's memory for an idle socket. A container is charged for it, but it is no part of the process's size. */
const SOCKET_BYTES = 4096;

/** What the accounts held at the time of a measurement. */
export interface Counted {
  readonly lastingBytes: number;
  readonly transitBytes: number;
  readonly connections: number;
}

export interface Measurement {
  /** The memory that the process may still take. Negative once it has grown into the margin. */
  readonly spareBytes: number;
  readonly lastingBytesMax: number;
  readonly transitBytesMax: number;
  /** The counted bytes that closing connections must release, because nothing else has stopped the growth. */
  readonly excessBytes: number;
  /** Measure again once this many more bytes were charged to clients. */
  readonly validBytes: number;
}

export const UNMEASURED: Measurement = {
  spareBytes: Number.POSITIVE_INFINITY,
  lastingBytesMax: Number.POSITIVE_INFINITY,
  transitBytesMax: Number.POSITIVE_INFINITY,
  excessBytes: 0,
  validBytes: Number.POSITIVE_INFINITY,
};

interface Reading {
  readonly limitBytes: number;
  readonly heldBytes: number;
  readonly heapLimitBytes: number;
  readonly heapBytes: number;
  /** True if `heldBytes` was read right after a reclaim, and so includes no garbage. */
  readonly isReclaimed: boolean;
}

function measurementOf(reading: Reading, counted: Counted): Measurement {
  const { limitBytes, heldBytes, heapLimitBytes, heapBytes, isReclaimed } = reading;
  const { lastingBytes, transitBytes, connections } = counted;
  const spareBytes = (1 - MARGIN_SHARE) * limitBytes - heldBytes - SOCKET_BYTES * connections;
  const stepBytes = STEP_SHARE * limitBytes;
  const granted = (bytes: number): number => Math.floor(Math.max(bytes, stepBytes));
  const spareHeapBytes = HEAP_FULL_SHARE * heapLimitBytes - heapBytes;
  const heapStepBytes = STEP_SHARE * heapLimitBytes;
  // The bytes in transit have their own limit, which frees them first.
  const isOverrun = isReclaimed && spareBytes + transitBytes < 0;
  return {
    spareBytes,
    lastingBytesMax: Math.min(
      granted(LASTING_SHARE * (lastingBytes + spareBytes)),
      Math.floor(Math.max(lastingBytes + spareHeapBytes, heapStepBytes)),
    ),
    transitBytesMax: granted(transitBytes + (spareBytes > 0 ? spareBytes / TRANSIT_COST : spareBytes)),
    excessBytes: isOverrun ? Math.max(0, Math.min(2 * stepBytes - spareBytes, lastingBytes - stepBytes)) : 0,
    validBytes:
      Math.min(Math.max(spareBytes, 2 * stepBytes), Math.max(spareHeapBytes, 2 * heapStepBytes)) / UNCOUNTED_FACTOR,
  };
}

/** Takes the measurements, and reclaims memory when that is due. */
export class MemoryMeter {
  readonly #process: ProcessMemory;
  readonly #clock: Clock;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The most spare memory that was measured since the last reclaim. */
  #spareBytesMax = Number.NEGATIVE_INFINITY;

  constructor(process: ProcessMemory, clock: Clock) {
    this.#process = process;
    this.#clock = clock;
  }

  /** `affectsClient` says whether a client would wait or fail because of the given measurement. */
  measure(counted: Counted, affectsClient: (measurement: Measurement) => boolean): Measurement {
    const { limitBytes, heapLimitBytes } = this.#process;
    const read = (isReclaimed: boolean): Measurement => {
      const [heldBytes, heapBytes] = [this.#process.heldBytes(), this.#process.heapBytes()];
      return measurementOf({ limitBytes, heldBytes, heapLimitBytes, heapBytes, isReclaimed }, counted);
    };
    const before = read(false);
    const startMs = this.#clock.now();
    this.#spareBytesMax = Math.max(this.#spareBytesMax, before.spareBytes);
    if (!this.#hasGrown(before) && !(startMs >= this.#pausedUntilMs && affectsClient(before))) return before;
    this.#process.reclaim();
    const after = read(true);
    const endMs = this.#clock.now();
    this.#pausedUntilMs = endMs + Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (endMs - startMs));
    this.#spareBytesMax = after.spareBytes;
    return after;
  }

  /** True if the process is in the last quarter of its limit, and took half of its spare memory since a reclaim. */
  #hasGrown({ spareBytes }: Measurement): boolean {
    const { limitBytes } = this.#process;
    if (spareBytes >= (1 / 4 - MARGIN_SHARE) * limitBytes) return false;
    return this.#spareBytesMax - spareBytes >= Math.max(this.#spareBytesMax / 2, STEP_SHARE * limitBytes);
  }
}
