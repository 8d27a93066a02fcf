/** The timeout of a download, and its growth after an attempt that has missed its deadline. */

/** The measurements of a download so far. */
export interface Transfer {
  readonly totalBytes: number;
  readonly receivedBytes: number;
  readonly elapsedMs: number;
  /** The time that this process spent idle, waiting for data from the network. */
  readonly linkMs: number;
  /** The longest time without progress. It is excluded from the speed estimate. */
  readonly pauseMsMax: number;
  /** The longest time for which this process was frozen (not running). */
  readonly freezeMsMax: number;
}

export const TIMEOUT_MARGIN = 1.5;
/** A slow local disk or CPU extends the timeout only after this many consecutive late attempts. */
const STEADY_ATTEMPTS = 3;
const STEADY_MARGIN = 1.25;
const USUAL_BYTES_PER_MS = 10_000;

/** Returns a fixed time plus the time to transfer the bytes, by default at 10 MB/s. */
export function transferTimeoutMs(bytes: number, pace: { baseMs: number; bytesPerMs?: number }): number {
  return pace.baseMs + bytes / (pace.bytesPerMs ?? USUAL_BYTES_PER_MS);
}

/** Extrapolates the duration of the whole download, given that the bytes received so far took `spentMs`. */
export function projectedMs(transfer: Transfer, spentMs: number = transfer.elapsedMs): number {
  const { totalBytes, receivedBytes, pauseMsMax } = transfer;
  if (receivedBytes === 0) return spentMs;
  return spentMs + Math.max(0, spentMs - pauseMsMax) * Math.max(0, totalBytes / receivedBytes - 1);
}

/**
 * Adapts a download's timeout after attempts that missed their deadline ("late" attempts). A stalled download can block
 * the server until the deadline, so only a lasting cause extends the timeout. A slow network extends it immediately,
 * and a slow local disk or CPU only if it persists. A frozen process never does.
 */
export class LateAttempts {
  /** The estimated durations of the latest consecutive attempts that were late because this side was too slow. */
  #ownNeedsMs: number[] = [];

  /** Forgets the late attempts. Call it after an attempt that succeeded, or that allows no speed estimate. */
  reset(): void {
    this.#ownNeedsMs = [];
  }

  /** Returns the timeout for the next attempt, given a late attempt and the timeout that it missed. */
  nextTimeoutMs(late: Transfer, timeoutMs: number): number {
    const { elapsedMs, linkMs, pauseMsMax, freezeMsMax } = late;
    const isMost = (ms: number): boolean => 2 * ms > elapsedMs;
    // If the attempt was mostly stalled, its speed estimate is unreliable, so cap the increase.
    const limitMs = isMost(pauseMsMax) ? TIMEOUT_MARGIN * timeoutMs : Infinity;
    const forLinkMs = isMost(linkMs) ? Math.min(limitMs, TIMEOUT_MARGIN * projectedMs(late, linkMs)) : 0;
    if (forLinkMs > timeoutMs || isMost(freezeMsMax)) this.reset();
    else this.#ownNeedsMs.push(Math.min(limitMs, STEADY_MARGIN * projectedMs(late)));
    const forOwnMs = this.#ownNeedsMs.length < STEADY_ATTEMPTS ? 0 : Math.min(...this.#ownNeedsMs.splice(0));
    return Math.ceil(Math.max(timeoutMs, forLinkMs, forOwnMs));
  }
}
