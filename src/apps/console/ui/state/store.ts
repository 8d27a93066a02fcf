/** An observable value outside the component tree. Components subscribe to it with `useStore()`. */
import { useLayoutEffect, useState } from "preact/hooks";

export class Store<T> {
  readonly listeners: Set<(value: T) => void> = new Set();
  value: T;

  constructor(value: T) {
    this.value = value;
  }

  set(value: T): void {
    this.value = value;
    for (const listener of this.listeners) listener(value);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, update] = useState(store.value);
  useLayoutEffect(() => {
    store.listeners.add(update);
    return () => void store.listeners.delete(update);
  }, [store]);
  return store.value;
}
