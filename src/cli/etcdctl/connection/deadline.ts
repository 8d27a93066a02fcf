/** How long a call of etcdctl may take, with all its attempts. */
import type { Clock } from "../../../io/clock.ts";

/** When a call gives up, on the clock's time; undefined waits for ever. */
export type Deadline = number | undefined;

export function hasPassed(deadline: Deadline, clock: Clock): boolean {
  return deadline !== undefined && clock.now() >= deadline - 1;
}
