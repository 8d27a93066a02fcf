/** What a download that has missed its deadline shows about the time that the next attempt needs. */

/** A download so far. */
export interface Transfer {
  readonly totalBytes: number;
  readonly receivedBytes: number;
  readonly elapsedMs: number;
  /** The time in which this process ran, and had nothing to do but wait for data. */
  readonly linkMs: number;
  /** The longest time without progress, which says nothing about the speed. */
  readonly pauseMsMax: number;
  /** The longest time in which this process did not run. */
  readonly freezeMsMax: number;
}

export const TIMEOUT_MARGIN = 1.5;
/** A slow disk or CPU counts once it has made so many attempts in a row late. */
const STEADY_ATTEMPTS = 3;
const STEADY_MARGIN = 1.25;

/** The time for the whole download, if `spentMs` were needed for what has arrived. */
export function projectedMs(transfer: Transfer, spentMs: number = transfer.elapsedMs): number {
  const { totalBytes, receivedBytes, pauseMsMax } = transfer;
  if (receivedBytes === 0) return spentMs;
  return spentMs + Math.max(0, spentMs - pauseMsMax) * Math.max(0, totalBytes / receivedBytes - 1);
}

/**
 * The source may be blocked until a deadline, so only a lasting cause lengthens one: a slow link at once, a slow disk
 * or CPU when it persists, and a freeze never.
 */
export class LateAttempts {
  /** What the last attempts needed, if this side was too slow in each. */
  #ownNeedsMs: number[] = [];

  /** After an attempt that has succeeded, or that shows no speed. */
  reset(): void {
    this.#ownNeedsMs = [];
  }

  /** The timeout for the attempt after a late one. */
  nextTimeoutMs(late: Transfer, timeoutMs: number): number {
    const { elapsedMs, linkMs, pauseMsMax, freezeMsMax } = late;
    const isMost = (ms: number): boolean => 2 * ms > elapsedMs;
    // One that mostly stood still is too small a sample.
    const limitMs = isMost(pauseMsMax) ? TIMEOUT_MARGIN * timeoutMs : Infinity;
    const forLinkMs = isMost(linkMs) ? Math.min(limitMs, TIMEOUT_MARGIN * projectedMs(late, linkMs)) : 0;
    if (forLinkMs > timeoutMs || isMost(freezeMsMax)) this.reset();
    else this.#ownNeedsMs.push(Math.min(limitMs, STEADY_MARGIN * projectedMs(late)));
    const forOwnMs = this.#ownNeedsMs.length < STEADY_ATTEMPTS ? 0 : Math.min(...this.#ownNeedsMs.splice(0));
    return Math.ceil(Math.max(timeoutMs, forLinkMs, forOwnMs));
  }
}
