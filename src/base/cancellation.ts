/**
 * Lightweight cancellation, for aborting a wait when its caller has gone away. Creating an AbortSignal per call would
 * cost more than most calls do.
 */

/** An operation that can be cancelled, such as a gRPC call. */
export interface Cancellable {
  readonly cancelled: boolean;
  /** Called once, when `cancelled` becomes true. */
  onCancel: (() => void) | undefined;
}

/** A cancellable caller that waits in a queue shared by all clients. */
export interface QueuedCaller extends Cancellable {
  /** The caller's connection. `remoteAddress` has the form `host:port`. */
  readonly connection?: { readonly remoteAddress: string } | undefined;
}

interface CancelDispatcher {
  (): void;
  readonly listeners?: Set<() => void>;
}

/**
 * Adds a cancellation listener that runs after the existing `onCancel` callback. Assigning `onCancel` later removes all
 * listeners. Returns a function that removes this listener.
 */
export function whenCancelled(caller: Cancellable, listener: () => void): () => void {
  const listeners = listenersOf(caller);
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function listenersOf(caller: Cancellable): Set<() => void> {
  const first: CancelDispatcher | undefined = caller.onCancel;
  if (first?.listeners !== undefined) return first.listeners;
  const listeners = new Set(first === undefined ? [] : [first]);
  const dispatch = (): void => {
    for (const listener of listeners) listener();
  };
  caller.onCancel = Object.assign(dispatch, { listeners });
  return listeners;
}

/**
 * Wraps `step` for a queue that cannot remove items. `step` runs exactly once: when the returned function is called, or
 * earlier if the caller cancels. The wrapper then drops `step`, so that the memory it references can be collected.
 */
export function earlyIfCancelled(caller: Cancellable, step: () => void): () => void {
  let due: (() => void) | undefined = step;
  const take = (): void => {
    const taken = due;
    due = undefined;
    forget();
    taken?.();
  };
  const forget = whenCancelled(caller, take);
  return take;
}
