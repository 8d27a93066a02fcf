/**
 * Time limits for a Snapshot call. An open one pins the member's database: etcd's defragmentation waits for it, and
 * every write waits for that. So each call carries a deadline, which the member enforces even if this process is
 * frozen.
 *
 * A deadline cannot be extended, and a snapshot cannot be resumed. A receiver that can begin again therefore starts
 * with a short one ({@link SnapshotAttempts}). Any other needs one that suffices for a very slow link.
 */
import { LateAttempts, projectedMs } from "../../../base/transfer-speed.ts";
import type { Clock, Timer } from "../../../io/clock.ts";
import { TransferMeter } from "../../../io/transfer-meter.ts";

/** For a receiver that cannot begin again: how long it may take no data. */
export const RECEIVER_STALL_MS = 60_000;
/** Between two attempts, so that a defragmentation that has waited goes first. */
export const ATTEMPT_PAUSE_MS = 5000;

const BASE_MS = 30_000;
const USUAL_BYTES_PER_MS = 10_000;
const SLOWEST_BYTES_PER_MS = 20;
const ONLY_ATTEMPT_BASE_MS = 600_000;
/** The largest that etcd recommends. */
const UNKNOWN_SIZE_BYTES = 8 * 2 ** 30;
/** The speed is judged after this time at the earliest. */
const SAMPLE_MS = 5000;
/** Timers may fire early by a fraction of a millisecond. */
const TIMER_SLACK_MS = 10;
/** A longer timer would fire at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The deadline for a receiver that cannot begin again. */
export function onlyAttemptTimeoutMs(sizeBytes: number = UNKNOWN_SIZE_BYTES): number {
  return Math.min(TIMEOUT_MS_MAX, Math.ceil(ONLY_ATTEMPT_BASE_MS + sizeBytes / SLOWEST_BYTES_PER_MS));
}

/** What a download tells of each call that it makes. */
export interface SnapshotLimits {
  /** Returns the call's timeout. `giveUp` must cancel the call. */
  begin(giveUp: () => void): number;
  received(bytes: number): void;
  /** While the receiver is busy, it takes no data. */
  setBusy?(isBusy: boolean): void;
  /**
   * Returns whether these limits have ended the call. If it has failed, it is then to be repeated on a new connection:
   * on a slow link, the bytes that are still on their way would hold it up for minutes.
   */
  end(): boolean;
}

/**
 * Gives a call up when it stalls, or when its speed shows that it will miss its deadline. The next may get more time.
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
    this.#timer = this.#clock.setRepeating(SAMPLE_MS / 5, () => this.#judge());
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

  #judge(): void {
    const { transfer, silentMs } = this.#meter!;
    const hasStalled = silentMs >= this.#stallMs;
    const hasSample = transfer.elapsedMs - transfer.pauseMsMax >= Math.max(SAMPLE_MS, this.#timeoutMs / 10);
    if (!hasStalled && !(hasSample && projectedMs(transfer) > this.#timeoutMs)) return;
    // A disk may need that long for each sync.
    if (hasStalled) this.#stallMs *= 2;
    this.#timer?.cancel();
    this.#isGivenUp = true;
    this.#giveUp();
  }
}
