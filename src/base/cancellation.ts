/**
 * For waits that end when nobody wants their outcome any more. An AbortSignal for each call would cost more than most
 * calls do.
 */

/** A call, for example. */
export interface Cancellable {
  readonly cancelled: boolean;
  /** Called once, when `cancelled` becomes true. */
  onCancel: (() => void) | undefined;
}

/** One that waits in a queue which clients share. */
export interface Asker extends Cancellable {
  /** Where it comes from, as `host:port`. */
  readonly connection?: { readonly remoteAddress: string } | undefined;
}

interface Announcer {
  (): void;
  readonly listeners?: Set<() => void>;
}

/**
 * Adds a listener behind the `onCancel` that is set; to set another removes all. The returned function removes this
 * one.
 */
export function whenCancelled(asker: Cancellable, listener: () => void): () => void {
  const listeners = listenersOf(asker);
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function listenersOf(asker: Cancellable): Set<() => void> {
  const first: Announcer | undefined = asker.onCancel;
  if (first?.listeners !== undefined) return first.listeners;
  const listeners = new Set(first === undefined ? [] : [first]);
  const announce = (): void => {
    for (const listener of listeners) listener();
  };
  asker.onCancel = Object.assign(announce, { listeners });
  return listeners;
}

/**
 * For a queue that cannot take anything out: `step` is done once, early if its asker goes away, and what it holds is
 * free from then on.
 */
export function earlyIfCancelled(asker: Cancellable, step: () => void): () => void {
  let due: (() => void) | undefined = step;
  const take = (): void => {
    const taken = due;
    due = undefined;
    forget();
    taken?.();
  };
  const forget = whenCancelled(asker, take);
  return take;
}
