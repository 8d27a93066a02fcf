/**
 * Schedules the operations of a simulated disk and decides which of them fail. Each takes effect immediately and
 * completes through the clock's queue after its latency, so a seed replays a run exactly. After a crash of the disk,
 * its operations never settle, as if the process had died.
 */
import type { Clock } from "../../src/io/clock.ts";
import { FileError } from "../../src/io/file-system.ts";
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

/** Something to go wrong. */
export interface DiskFault {
  /** Any of these; a durable write counts as "write" and then as "datasync". */
  readonly operations: readonly DiskOperation[];
  /** Only paths that contain this. */
  readonly path?: string;
  /** How many matching operations pass before it strikes; default 0. */
  readonly skip?: number;
  /** How often it strikes; default once. */
  readonly times?: number;
  /** errno name: the operation fails with it. A write has done a part then. */
  readonly code?: string;
  /** The operation takes this much longer. */
  readonly stallMs?: number;
  /** Is injected when this one has struck for the last time. */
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

  /** How many have begun. */
  get count(): number {
    return this.#count;
  }

  /** An operation has failed, and its caller has yet to hear of it. */
  get isFailing(): boolean {
    return this.#failing > 0;
  }

  die(): void {
    this.#isDead = true;
  }

  /** When this operation (counted from 1) begins, the disk is dead before it does anything, and `callback` is told. */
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
   * `begin` acts at once and returns what completes it after the latency. A fault fails it instead; `failed` then does
   * what a failing operation leaves behind.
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
   * As {@link run}, but done when it returns. False when it cannot be: a crash or a stall waits for it, and takes the
   * operation that follows in its place.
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

  /** A read that holds the loop takes no time, and is nothing to die at: it can only fail. */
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
