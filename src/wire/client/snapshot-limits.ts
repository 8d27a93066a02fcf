/**
 * Time limits for the Snapshot RPC. An open call pins the member's database: etcd's defragmentation waits for the call,
 * and every write waits for the defragmentation. So each call has a deadline, which the member enforces even if this
 * process is frozen.
 *
 * A deadline cannot be extended, and a snapshot cannot be resumed. A receiver that can restart the download therefore
 * starts with a short deadline. Any other receiver needs one that suffices for a very slow link.
 */

import type { Clock } from "../../base/io/clock.ts";
import { TransferMeter } from "../../base/io/transfer-meter.ts";
import { type LateAttempts, projectedMs, transferTimeoutMs } from "../../base/transfer-speed.ts";

const FIRST_BASE_MS = 30_000;
const ONLY_BASE_MS = 600_000;
const SLOWEST_BYTES_PER_MS = 20;
const RECEIVER_STALL_MS = 60_000;
/** The database size to assume if it is unknown: the largest that etcd recommends. */
const UNKNOWN_SIZE_BYTES = 8 * 2 ** 30;
/** The minimum time to measure the transfer speed before acting on it. */
export const SAMPLE_MS = 5000;
/** Timers may fire early by a fraction of a millisecond. */
const TIMER_SLACK_MS = 10;
/** The longest delay that Node's timers support. A longer one would fire immediately. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The limits of one Snapshot call. */
export interface SnapshotLimits {
  readonly sizeBytes: number;
  readonly timeoutMs: number;
  /** How long the receiver may spend on one chunk. */
  readonly stallMs?: number;
  /** How long the download may make no progress, whichever side is the cause. */
  readonly silenceMs?: number;
  /** After this long, a download that is too slow for its deadline is cancelled. */
  readonly sampleMs?: number;
}

/** The limits for a receiver that cannot restart the download. */
export function onlyAttemptLimits(sizeBytes: number = UNKNOWN_SIZE_BYTES): SnapshotLimits & { stallMs: number } {
  const timeoutMs = transferTimeoutMs(sizeBytes, { baseMs: ONLY_BASE_MS, bytesPerMs: SLOWEST_BYTES_PER_MS });
  return { sizeBytes, timeoutMs: Math.min(TIMEOUT_MS_MAX, Math.ceil(timeoutMs)), stallMs: RECEIVER_STALL_MS };
}

/** The first limits for a receiver that can restart the download. */
export function firstAttemptLimits(sizeBytes: number): SnapshotLimits {
  return restartLimits(sizeBytes, Math.ceil(transferTimeoutMs(sizeBytes, { baseMs: FIRST_BASE_MS })), FIRST_BASE_MS);
}

function restartLimits(sizeBytes: number, timeoutMs: number, silenceMs: number): SnapshotLimits {
  return { sizeBytes, timeoutMs, silenceMs, sampleMs: Math.max(SAMPLE_MS, timeoutMs / 10) };
}

/** Measures one Snapshot call against its limits. */
export class SnapshotAttempt {
  readonly limits: SnapshotLimits;
  readonly meter: TransferMeter;
  #givenUpAs: "stalled" | "slow" | undefined = undefined;

  /** Starts the meter, which the caller must stop. */
  constructor(clock: Clock, limits: SnapshotLimits) {
    this.limits = limits;
    this.meter = new TransferMeter(clock, limits.sizeBytes);
  }

  /** Returns why the call must be cancelled now, if it must. */
  reasonToEnd(): string | undefined {
    const { timeoutMs, silenceMs = Infinity, sampleMs = Infinity } = this.limits;
    const { transfer, silentMs } = this.meter;
    if (silentMs >= silenceMs) {
      this.#givenUpAs = "stalled";
      return `it has stood still for ${silenceMs / 1000} s`;
    }
    if (transfer.elapsedMs - transfer.pauseMsMax < sampleMs || projectedMs(transfer) <= timeoutMs) return undefined;
    this.#givenUpAs = "slow";
    return `it would take more than ${Math.round(timeoutMs / 1000)} s`;
  }

  /** Returns the limits for the next attempt, or undefined if this one has kept its limits. */
  nextLimits(late: LateAttempts): SnapshotLimits | undefined {
    const { sizeBytes, timeoutMs, silenceMs = Infinity } = this.limits;
    const { transfer } = this.meter;
    if (this.#givenUpAs === undefined && transfer.elapsedMs < timeoutMs - TIMER_SLACK_MS) return undefined;
    const nextMs = Math.min(TIMEOUT_MS_MAX, late.nextTimeoutMs(transfer, timeoutMs));
    // A stall may have been a slow disk's fsync, which would recur, so the next attempt tolerates a longer one.
    return restartLimits(sizeBytes, nextMs, this.#givenUpAs === "stalled" ? 2 * silenceMs : silenceMs);
  }
}
