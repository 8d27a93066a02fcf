/** A clock whose waits take no time, and the controller managers' Lease, for the tests of their pause. */

import type { Timer } from "../../src/base/io/clock.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { jsonValue } from "./kubernetes-values.ts";

/** Relative to the root. */
export const LEASE = "leases/kube-system/kube-controller-manager";

export function leaseValue(holderIdentity: string, spec: object = {}): string {
  return jsonValue(
    "Lease/kube-controller-manager",
    {},
    { spec: { holderIdentity, leaseDurationSeconds: 15, ...spec } },
  );
}

export class WaitingClock extends NodeClock {
  readonly #steps: (() => Promise<unknown>)[];
  #nowMs = 0;
  /** The callback of the repeating timer, which fires only if a step calls it. */
  repeating: (() => void) | undefined = undefined;

  /** Each wait runs the next step. */
  constructor(steps: readonly (() => Promise<unknown>)[] = []) {
    super();
    this.#steps = [...steps];
  }

  override now(): number {
    return this.#nowMs;
  }

  override wallNow(): number {
    return Date.UTC(2027, 0) + this.#nowMs;
  }

  override setTimer(delayMs: number, callback: () => void): Timer {
    this.#nowMs += delayMs;
    void Promise.resolve(this.#steps.shift()?.()).then(callback);
    return { cancel() {} };
  }

  override setRepeating(_periodMs: number, callback: () => void): Timer {
    this.repeating = callback;
    return { cancel: () => (this.repeating = undefined) };
  }
}
