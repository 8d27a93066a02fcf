/**
 * Decides when a process returns unused memory to the system. V8 lets 64 MB of dead buffers accumulate, and `malloc`
 * keeps their space afterwards, as it keeps that of V8's compilers. A busy process soon uses that memory again, so it
 * is left alone.
 */

/** A process is busy if its event loop works for this share of the time. */
const BUSY_SHARE = 2 / 3;
/** A full collection must free this much, and half of the heap's size, on which its cost depends. */
const DEAD_BYTES_MIN = 12 << 20;
/** Less than this is not worth the page faults with which the next load takes it back. */
const SLACK_BYTES_MIN = 4 << 20;
/** A step holds up requests for milliseconds. For this many readings after one, only a share of the growth counts. */
const PATIENT_READINGS = 8;

export interface MemoryReading {
  /** The share of the time since the last reading in which the event loop worked. */
  readonly busyShare: number;
  readonly heapBytes: number;
  /** The size of all buffers, dead ones and untouched ones included. */
  readonly bufferBytes: number;
  readonly residentBytes: number;
}

/** Only growth can be garbage. So a step that frees nothing is not repeated until as much has been added again. */
class Growth {
  #leastBytes: number;
  #readings = 0;

  constructor(bytes: number) {
    this.#leastBytes = bytes;
  }

  /** Takes a reading, and returns the growth that counts. */
  add(bytes: number): number {
    this.#leastBytes = Math.min(this.#leastBytes, bytes);
    return (bytes - this.#leastBytes) * Math.min(1, ++this.#readings / PATIENT_READINGS);
  }
}

export class UnusedMemory {
  #buffers = new Growth(Number.POSITIVE_INFINITY);
  /** The first step trims what the start has left. */
  #slack = new Growth(Number.NEGATIVE_INFINITY);

  /** Returns what to do now. A collection must be followed by a trim. */
  step(reading: MemoryReading): "collect" | "trim" | undefined {
    const { busyShare, heapBytes, bufferBytes } = reading;
    const [deadBytes, slackBytes] = [this.#buffers.add(bufferBytes), this.#slack.add(slackOf(reading))];
    if (busyShare >= BUSY_SHARE) return undefined;
    if (deadBytes < Math.max(DEAD_BYTES_MIN, heapBytes / 2)) return slackBytes < SLACK_BYTES_MIN ? undefined : "trim";
    this.#buffers = new Growth(bufferBytes);
    return "collect";
  }

  trimmed(reading: MemoryReading): void {
    this.#slack = new Growth(slackOf(reading));
  }
}

/** The resident memory that neither the heap nor a buffer accounts for. */
function slackOf({ residentBytes, heapBytes, bufferBytes }: MemoryReading): number {
  return residentBytes - heapBytes - bufferBytes;
}
