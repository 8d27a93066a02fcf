/**
 * Schedules the operations of a simulated disk and decides which of them fail. Each takes effect immediately and
 * completes through the clock's queue after its latency, so a seed replays a run exactly. After a crash of the disk,
 * its operations never settle, as if the process had died.
 */
import type { Clock } from "../../src/base/io/clock.ts";
import { FileError } from "../../src/base/io/file-system.ts";
import type { SeededRandom } from "./random.ts";

export const DISK_OPERATIONS = [
  "open",
  "read",
  "readSync",
  "write",
  "datasync",
  "truncate",
  "preallocate",
  "rename",
  "remove",
  "makeDirectory",
  "syncDirectory",
  "list",
  "stat",
  "close",
] as const;
export type DiskOperation = (typeof DISK_OPERATIONS)[number];

/** A fault to inject into disk operations. */
export interface DiskFault {
  /** The operations that it affects. A durable write counts as "write" and then as "datasync". */
  readonly operations: readonly DiskOperation[];
  /** Only paths that contain this. */
  readonly path?: string;
  /** How many matching operations succeed before the fault triggers; default 0. */
  readonly skip?: number;
  /** How often the fault triggers; default once. */
  readonly times?: number;
  /** The errno name with which the operation fails. A failed write is partially done. */
  readonly code?: string;
  /** The operation takes this much longer. */
  readonly stallMs?: number;
  /** Another fault to inject once this one has triggered for the last time. */
  readonly followedBy?: DiskFault | undefined;
  readonly onStrike?: () => void;
}

interface ActiveFault {
  readonly fault: DiskFault;
  skip: number;
  times: number;
}

export class DiskOperations {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #random: SeededRandom;
  readonly #latencyMs: number;
  #faults: ActiveFault[];
  #count: number;
  #failing: number;
  #isDead: boolean;
  #crashPoint: { readonly operation: number; readonly callback: () => void } | undefined;

  constructor(clock: Pick<Clock, "setTimer">, random: SeededRandom, latencyMs: number) {
    this.#clock = clock;
    this.#random = random;
    this.#latencyMs = latencyMs;
    this.#faults = [];
    this.#count = 0;
    this.#failing = 0;
    this.#isDead = false;
    this.#crashPoint = undefined;
  }

  /** The number of operations that have begun. */
  get count(): number {
    return this.#count;
  }

  /** Whether an operation has failed, and its caller has not received the error yet. */
  get isFailing(): boolean {
    return this.#failing > 0;
  }

  die(): void {
    this.#isDead = true;
  }

  /** Crashes the disk just before this operation (counted from 1), and calls `callback`. */
  dieAt(operation: number, callback: () => void): void {
    this.#crashPoint = { operation, callback };
  }

  inject(fault: DiskFault): void {
    this.#faults.push({ fault, skip: fault.skip ?? 0, times: fault.times ?? 1 });
  }

  clearFaults(): void {
    this.#faults = [];
    this.#crashPoint = undefined;
  }

  /**
   * `begin` acts immediately, and returns a function that completes the operation after the latency. If a fault fails
   * the operation instead, `failed` applies its partial effects.
   */
  run<T>(kind: DiskOperation, path: string, begin: () => () => T, failed?: () => void): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isDead) return;
      this.#count++;
      if (this.#crashPoint?.operation === this.#count) {
        this.#isDead = true;
        this.#crashPoint.callback();
        return;
      }
      const fault = this.#strike(kind, path);
      const latency = this.#random.integer(1000) * (this.#latencyMs / 1000) + (fault?.stallMs ?? 0);
      let complete: (() => T) | undefined;
      let error: unknown;
      try {
        if (fault?.code !== undefined) {
          failed?.();
          throw new FileError(kind, path, fault.code);
        }
        complete = begin();
      } catch (thrown) {
        error = thrown;
        this.#failing++;
      }
      this.#clock.setTimer(latency, () => {
        if (this.#isDead) return;
        if (complete === undefined) {
          this.#failing--;
          reject(error);
          return;
        }
        try {
          resolve(complete());
        } catch (thrown) {
          reject(thrown);
        }
      });
    });
  }

  /**
   * Like {@link run}, but synchronous. Returns false if a crash or a stall is pending, which then hits the asynchronous
   * operation that the caller uses instead.
   */
  runNow(kind: DiskOperation, path: string, act: () => void, failed: () => void): boolean {
    if (this.#isDead || this.#crashPoint?.operation === this.#count + 1) return false;
    if (this.#faults.some(({ fault, times }) => times > 0 && fault.stallMs !== undefined)) return false;
    this.#count++;
    const fault = this.#strike(kind, path);
    if (fault?.code === undefined) act();
    else {
      failed();
      throw new FileError(kind, path, fault.code);
    }
    return true;
  }

  /** A synchronous read takes no simulated time and is no crash point: it can only fail. */
  readNow(path: string): void {
    const fault = this.#strike("readSync", path);
    if (fault?.code !== undefined) throw new FileError("read", path, fault.code);
  }

  #strike(kind: DiskOperation, path: string): DiskFault | undefined {
    for (const active of this.#faults) {
      const { fault } = active;
      if (active.times === 0 || !fault.operations.includes(kind)) continue;
      if (fault.path !== undefined && !path.includes(fault.path)) continue;
      if (active.skip > 0) {
        active.skip--;
        continue;
      }
      active.times--;
      fault.onStrike?.();
      if (active.times === 0 && fault.followedBy !== undefined) this.inject(fault.followedBy);
      return fault;
    }
    return undefined;
  }
}
