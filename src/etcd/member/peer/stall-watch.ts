/**
 * An inactivity timer, which implements the read and write timeouts of peer connections. It uses a single timer,
 * however often activity is reported.
 */
import type { Clock, Timer } from "../../../base/io/clock.ts";

/**
 * The default and minimum read and write timeout of a peer connection (etcd DefaultConnReadTimeout,
 * DefaultConnWriteTimeout).
 */
export const CONNECTION_TIMEOUT_MS = 5000;

/** This member's timeouts for streams and messages: `--raft-read-timeout` and `--raft-write-timeout`. */
export interface ConnectionTimeouts {
  readonly readMs: number;
  readonly writeMs: number;
}

export const DEFAULT_TIMEOUTS: ConnectionTimeouts = { readMs: CONNECTION_TIMEOUT_MS, writeMs: CONNECTION_TIMEOUT_MS };

export class StallWatch {
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #onStall: () => void;
  #touchedMs: number;
  #timer: Timer | undefined;

  /** The timeout starts running immediately. */
  constructor(clock: Clock, limitMs: number, onStall: () => void) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#onStall = onStall;
    this.#touchedMs = clock.now();
    this.#timer = this.#arm(limitMs);
  }

  /** Records activity, which restarts the timeout. */
  touch(): void {
    this.#touchedMs = this.#clock.now();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(delayMs: number): Timer {
    return this.#clock.setTimer(delayMs, () => {
      const leftMs = this.#touchedMs + this.#limitMs - this.#clock.now();
      // Timers may fire a little early.
      if (leftMs > 0.5) this.#timer = this.#arm(leftMs);
      else {
        this.#timer = undefined;
        this.#onStall();
      }
    });
  }
}

/** Passes chunks through, and calls `onStall` if none arrives within `limitMs`. `onStall` must make the source fail. */
export async function* watchedChunks(
  chunks: AsyncIterable<Uint8Array>,
  parts: { readonly clock: Clock; readonly limitMs: number; readonly onStall: () => void },
): AsyncGenerator<Uint8Array, void, void> {
  // Time spent in the consumer, such as on a slow disk, does not count.
  let watch: StallWatch | undefined = new StallWatch(parts.clock, parts.limitMs, parts.onStall);
  try {
    for await (const chunk of chunks) {
      watch.stop();
      yield chunk;
      watch = new StallWatch(parts.clock, parts.limitMs, parts.onStall);
    }
  } finally {
    watch?.stop();
  }
}
