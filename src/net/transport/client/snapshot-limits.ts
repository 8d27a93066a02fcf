/**
 * Timeouts for the Snapshot RPC. An open call pins the member's database: etcd's defragmentation waits for the call,
 * and every write waits for the defragmentation. So each call has a deadline, which the member enforces even if this
 * process is frozen.
 *
 * A deadline cannot be extended, and a snapshot cannot be resumed. A receiver that can restart the download therefore
 * starts with a short deadline ({@link SnapshotAttempts}). Any other receiver needs one that suffices for a very slow
 * link.
 */
import { LateAttempts, projectedMs } from "../../../base/transfer-speed.ts";
import type { Clock, Timer } from "../../../io/clock.ts";
import { TransferMeter } from "../../../io/transfer-meter.ts";

/** How long a receiver that cannot restart the download may go without consuming data. */
export const RECEIVER_STALL_MS = 60_000;
/** The pause between attempts, which lets a waiting defragmentation run first. */
export const ATTEMPT_PAUSE_MS = 5000;

const BASE_MS = 30_000;
const USUAL_BYTES_PER_MS = 10_000;
const SLOWEST_BYTES_PER_MS = 20;
const ONLY_ATTEMPT_BASE_MS = 600_000;
/** The database size to assume if it is unknown: the largest that etcd recommends. */
const UNKNOWN_SIZE_BYTES = 8 * 2 ** 30;
/** The minimum time to measure the transfer speed before acting on it. */
const SAMPLE_MS = 5000;
/** Timers may fire early by a fraction of a millisecond. */
const TIMER_SLACK_MS = 10;
/** The longest delay that Node's timers support. A longer one would fire immediately. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The timeout for a receiver that cannot restart the download. */
export function onlyAttemptTimeoutMs(sizeBytes: number = UNKNOWN_SIZE_BYTES): number {
  return Math.min(TIMEOUT_MS_MAX, Math.ceil(ONLY_ATTEMPT_BASE_MS + sizeBytes / SLOWEST_BYTES_PER_MS));
}

/** The timeout policy of a snapshot download, which reports the progress of each Snapshot call to it. */
export interface SnapshotLimits {
  /** Starts an attempt and returns the call's timeout. `giveUp` must cancel the call. */
  begin(giveUp: () => void): number;
  received(bytes: number): void;
  /** Reports whether the receiver is busy, and so is not consuming data. */
  setBusy?(isBusy: boolean): void;
  /**
   * Ends the attempt. Returns true if this policy cancelled the call or its deadline expired. Such a call must be
   * retried on a new connection, because on a slow link its bytes that are still in flight would delay the retry for
   * minutes.
   */
  end(): boolean;
}

/**
 * Cancels a Snapshot call that stalls, or whose speed shows that it will miss its deadline. The next attempt may get a
 * longer timeout.
 */
export class SnapshotAttempts implements SnapshotLimits {
  readonly #clock: Clock;
  readonly #sizeBytes: number;
  #timeoutMs: number;
  #stallMs = BASE_MS;
  #giveUp: () => void = () => undefined;
  #timer: Timer | undefined = undefined;
  #isGivenUp = false;
  readonly #late = new LateAttempts();
  #meter: TransferMeter | undefined = undefined;

  constructor(clock: Clock, sizeBytes: number) {
    this.#clock = clock;
    this.#sizeBytes = sizeBytes;
    this.#timeoutMs = Math.ceil(BASE_MS + sizeBytes / USUAL_BYTES_PER_MS);
  }

  begin(giveUp: () => void): number {
    this.#meter = new TransferMeter(this.#clock, this.#sizeBytes);
    this.#isGivenUp = false;
    this.#giveUp = giveUp;
    this.#timer = this.#clock.setRepeating(SAMPLE_MS / 5, () => this.#checkProgress());
    return this.#timeoutMs;
  }

  received(bytes: number): void {
    this.#meter!.received(bytes);
  }

  setBusy(isBusy: boolean): void {
    this.#meter!.setBusy(isBusy);
  }

  end(): boolean {
    this.#timer?.cancel();
    const transfer = this.#meter!.stop();
    if (!this.#isGivenUp && transfer.elapsedMs < this.#timeoutMs - TIMER_SLACK_MS) return false;
    this.#timeoutMs = Math.min(TIMEOUT_MS_MAX, this.#late.nextTimeoutMs(transfer, this.#timeoutMs));
    return true;
  }

  #checkProgress(): void {
    const { transfer, silentMs } = this.#meter!;
    const hasStalled = silentMs >= this.#stallMs;
    const hasSample = transfer.elapsedMs - transfer.pauseMsMax >= Math.max(SAMPLE_MS, this.#timeoutMs / 10);
    if (!hasStalled && !(hasSample && projectedMs(transfer) > this.#timeoutMs)) return;
    // Double the stall limit for the next attempt, because the stall may have been a slow disk's fsync, which would
    // recur.
    if (hasStalled) this.#stallMs *= 2;
    this.#timer?.cancel();
    this.#isGivenUp = true;
    this.#giveUp();
  }
}
