/** Keeps a live list still while the user has scrolled it. */
import { useState } from "preact/hooks";

export interface Still<T> {
  readonly shown: T;
  readonly isHeld: boolean;
  /** For the element that scrolls. Back at its top, the list is live again. */
  readonly onScroll: (event: { currentTarget: Element }) => void;
}

export function useStill<T>(live: T): Still<T> {
  const [held, hold] = useState<{ value: T }>();
  return {
    shown: held === undefined ? live : held.value,
    isHeld: held !== undefined,
    onScroll({ currentTarget: { scrollTop } }) {
      hold((old) => (scrollTop > 0 ? (old ?? { value: live }) : undefined));
    },
  };
}
