/** The deadline of an etcdctl call, which covers all its attempts. */
import type { Clock } from "../../../base/io/clock.ts";

/** A time on the monotonic clock, or undefined for no deadline. */
export type Deadline = number | undefined;

export function hasPassed(deadline: Deadline, clock: Clock): boolean {
  return deadline !== undefined && clock.now() >= deadline - 1;
}
