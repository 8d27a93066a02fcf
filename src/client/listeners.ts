/**
 * Emits events to users' listeners on watches and leases, and manages the client's own listeners on users' abort
 * signals.
 */
import type { EventEmitter } from "node:events";

/**
 * Like `emitter.emit()`, but rethrows a listener's exception in a microtask, as node:events does for EventTarget.
 * Thrown in place, it would interrupt the parsing of the server's data, and other calls on the connection would lose
 * their responses.
 */
export function tell<Events extends Record<keyof Events, unknown[]>, Name extends keyof Events & string>(
  emitter: EventEmitter<Events>,
  name: Name,
  ...args: Events[Name]
): void {
  try {
    (emitter as unknown as EventEmitter).emit(name, ...args);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

/** The callbacks to run when each signal fires. */
const GIVEN_UP: WeakMap<AbortSignal, Set<() => void>> = new WeakMap();

/**
 * Calls back when the signal fires. Does nothing if it has already fired. All callbacks share one listener, because
 * Node scans a signal's listeners on every add and remove, and a program may have thousands of calls and watches on one
 * signal. Node would also warn of a leak above ten listeners.
 */
export function whenAborted(signal: AbortSignal | undefined, giveUp: () => void): void {
  if (signal === undefined) return;
  const others = GIVEN_UP.get(signal);
  if (others !== undefined) {
    others.add(giveUp);
    return;
  }
  GIVEN_UP.set(signal, new Set([giveUp]));
  signal.addEventListener("abort", fired, { once: true });
}

/** Removes a callback that was registered with {@link whenAborted}. */
export function forgetAborted(signal: AbortSignal | undefined, giveUp: () => void): void {
  if (signal === undefined) return;
  const all = GIVEN_UP.get(signal);
  if (all?.delete(giveUp) !== true || all.size > 0) return;
  // A leftover listener would keep a signal from AbortSignal.any() alive for as long as its source signals.
  GIVEN_UP.delete(signal);
  signal.removeEventListener("abort", fired);
}

/**
 * Calls `use` with a signal that fires when any of `signals` does. AbortSignal.any() is avoided because Node 20 retains
 * memory for each derived signal while its sources live: a program that took one lock per second with a shared signal
 * grew by tens of megabytes a day.
 */
export async function withAnyOf<T>(
  signals: readonly (AbortSignal | undefined)[],
  use: (any: AbortSignal) => Promise<T>,
): Promise<T> {
  const any = new AbortController();
  const taken = signals.map((signal) => {
    const giveUp = (): void => any.abort(signal?.reason);
    if (signal?.aborted === true) giveUp();
    else whenAborted(signal, giveUp);
    return { signal, giveUp };
  });
  try {
    return await use(any.signal);
  } finally {
    for (const { signal, giveUp } of taken) forgetAborted(signal, giveUp);
  }
}

function fired(this: AbortSignal): void {
  const all = GIVEN_UP.get(this);
  GIVEN_UP.delete(this);
  for (const giveUp of all ?? []) giveUp();
}
