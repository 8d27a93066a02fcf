/** Calls what users have put on watches and leases, and takes away what we have put on their signals. */
import type { EventEmitter } from "node:events";

/**
 * As `emitter.emit()`, but what a listener throws is thrown on its own, as node:events does it for EventTarget: in the
 * middle of what the server sends it would take the rest of that away from everybody else on the connection.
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

/** What is given up when a signal fires. */
const GIVEN_UP: WeakMap<AbortSignal, Set<() => void>> = new WeakMap();

/**
 * Calls back when the signal fires, if it has not yet. All share one listener: to add or take away another, Node goes
 * through those that are there, and a program may have thousands of calls and watches on one signal. From the eleventh
 * listener on, Node would warn of a leak.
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

/** Takes back what {@link whenAborted} was given. */
export function forgetAborted(signal: AbortSignal | undefined, giveUp: () => void): void {
  if (signal === undefined) return;
  const all = GIVEN_UP.get(signal);
  if (all?.delete(giveUp) !== true || all.size > 0) return;
  // One that stays would keep signals that were made of others for as long as those.
  GIVEN_UP.delete(signal);
  signal.removeEventListener("abort", fired);
}

/**
 * `use` gets a signal that fires when one of these does. For as long as those live, Node 20 keeps something of every
 * signal that AbortSignal.any() made of them: a program that takes a lock each second, with one signal for all, grew by
 * tens of megabytes a day.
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
