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
export function emitSafely(emitter: EventEmitter, name: string, args: readonly unknown[]): void {
  try {
    emitter.emit(name, ...args);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

/** The callbacks to run when each signal fires. */
const ABORT_CALLBACKS: WeakMap<AbortSignal, Set<() => void>> = new WeakMap();

/**
 * Calls back when the signal fires. Does nothing if it has already fired. All callbacks share one listener, because
 * Node scans a signal's listeners on every add and remove, and a program may have thousands of calls and watches on one
 * signal. Node would also warn of a leak above ten listeners.
 */
export function whenAborted(signal: AbortSignal | undefined, onAbort: () => void): void {
  if (signal === undefined) return;
  const others = ABORT_CALLBACKS.get(signal);
  if (others !== undefined) {
    others.add(onAbort);
    return;
  }
  ABORT_CALLBACKS.set(signal, new Set([onAbort]));
  signal.addEventListener("abort", runAbortCallbacks, { once: true });
}

/** Removes a callback that was registered with {@link whenAborted}. */
export function forgetAborted(signal: AbortSignal | undefined, onAbort: () => void): void {
  if (signal === undefined) return;
  const all = ABORT_CALLBACKS.get(signal);
  if (all?.delete(onAbort) !== true || all.size > 0) return;
  // A leftover listener would keep a signal from AbortSignal.any() alive for as long as its source signals.
  ABORT_CALLBACKS.delete(signal);
  signal.removeEventListener("abort", runAbortCallbacks);
}

function runAbortCallbacks(this: AbortSignal): void {
  const all = ABORT_CALLBACKS.get(this);
  ABORT_CALLBACKS.delete(this);
  for (const onAbort of all ?? []) onAbort();
}
