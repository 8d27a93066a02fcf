/** A clock with Node's real scheduling and timers, whose time changes only when a test sets `nowMs`. */
import { NodeClock } from "../../src/base/io/node/clock.ts";

export class StoppedClock extends NodeClock {
  nowMs: number;

  constructor(nowMs = 0) {
    super();
    this.nowMs = nowMs;
  }

  override now(): number {
    return this.nowMs;
  }
}
