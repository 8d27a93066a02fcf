/** A list or tree that renders only its visible rows. It is a single tab stop, and the arrow keys move within it. */
import {
  defaultRangeExtractor,
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
  type VirtualizerOptions,
} from "@tanstack/virtual-core";
import type { ComponentChildren, RefObject, VNode } from "preact";
import { useId, useLayoutEffect, useReducer, useRef, useState } from "preact/hooks";
import { useStill } from "./use-still.ts";

const ROW_PX = 30;
const STEPS: Readonly<Record<string, number>> = {
  ArrowDown: 1,
  ArrowUp: -1,
  PageDown: 15,
  PageUp: -15,
  End: Infinity,
  Home: -Infinity,
};

interface Props<Item> {
  label: string;
  items: readonly Item[];
  /** True if new items arrive at the top. The list then keeps its items while it is scrolled. */
  isLive?: boolean;
  /** The index of the selected item, which is scrolled into view when it changes. */
  selected?: number;
  /**
   * If set, the list is a tree. Returns an item's level and whether it is expanded; `isOpen` is undefined for a leaf.
   */
  nodeOf?: (item: Item) => { level: number; isOpen: boolean | undefined };
  onOpen: (item: Item) => void;
  children: (item: Item) => ComponentChildren;
}

export function VirtualList<Item>(props: Props<Item>): VNode {
  const { label, isLive = false, selected = -1, nodeOf, onOpen, children } = props;
  const still = useStill(props.items);
  const items = isLive ? still.shown : props.items;
  const id = useId();
  const ref = useRef<HTMLDivElement>(null);
  const [cursor, setCursor] = useState(0);
  const active = Math.min(cursor, items.length - 1);
  const virtualizer = useVirtualizer(ref, { count: items.length, active });
  const moveTo = (target: number): void => {
    const index = Math.max(0, Math.min(items.length - 1, target));
    setCursor(index);
    virtualizer.scrollToIndex(index);
  };
  useLayoutEffect(() => {
    if (selected >= 0) moveTo(selected);
  }, [selected]);

  const onKeyDown = (event: KeyboardEvent): void => {
    const { key } = event;
    if (active < 0 || event.altKey || event.metaKey) return;
    const node = nodeOf?.(items[active]!);
    const toggles = node?.isOpen !== undefined && key === (node.isOpen ? "ArrowLeft" : "ArrowRight");
    if (key in STEPS) moveTo(active + STEPS[key]!);
    else if (key === "Enter" || key === " " || toggles) onOpen(items[active]!);
    else if (key === "ArrowRight" && node?.isOpen) moveTo(active + 1);
    else if (key === "ArrowLeft" && node && node.level > 1)
      moveTo(items.findLastIndex((item, i) => i < active && nodeOf!(item).level < node.level));
    else return;
    event.preventDefault();
  };

  const rows = virtualizer.getVirtualItems().map(({ index, start }) => {
    const item = items[index]!;
    const node = nodeOf?.(item);
    const attributes = {
      role: node ? "treeitem" : "option",
      "aria-level": node?.level,
      "aria-expanded": node?.isOpen,
      "aria-selected": index === selected,
      onClick: () => {
        setCursor(index);
        onOpen(item);
      },
    } as const;
    const style = { top: `${start}px`, height: `${ROW_PX}px`, "--level": node?.level ?? 1 };
    return (
      <div
        key={index}
        id={`${id}-${index}`}
        class={index === active ? "item active" : "item"}
        style={style}
        {...attributes}
      >
        {children(item)}
      </div>
    );
  });
  const attributes = {
    role: nodeOf ? "tree" : "listbox",
    tabIndex: 0,
    "aria-label": label,
    "aria-activedescendant": `${id}-${active}`,
    onKeyDown,
  } as const;
  return (
    <>
      <div ref={ref} class="list" {...attributes} {...(isLive && { onScroll: still.onScroll })}>
        <div style={{ height: `${virtualizer.getTotalSize()}px` }}>{rows}</div>
      </div>
      {still.isHeld && (
        <p class="footnote row">
          <span class="grow">Not updated while scrolled</span>
          <button type="button" class="button" onClick={() => moveTo(0)}>
            Show newest
          </button>
        </p>
      )}
    </>
  );
}

/** Adapts TanStack Virtual to Preact. The active row is always rendered, because screen readers refer to it. */
function useVirtualizer(
  ref: RefObject<HTMLDivElement | null>,
  { count, active }: Record<"count" | "active", number>,
): Virtualizer<HTMLDivElement, Element> {
  const [, rerender] = useReducer((renders: number) => renders + 1, 0);
  const options: VirtualizerOptions<HTMLDivElement, Element> = {
    count,
    overscan: 8,
    getScrollElement: () => ref.current,
    estimateSize: () => ROW_PX,
    rangeExtractor: (range) => [...new Set([...defaultRangeExtractor(range), active])],
    scrollToFn: elementScroll,
    observeElementRect,
    observeElementOffset,
    onChange: rerender,
  };
  const [virtualizer] = useState(() => new Virtualizer(options));
  virtualizer.setOptions(options);
  useLayoutEffect(() => virtualizer._didMount(), []);
  useLayoutEffect(() => virtualizer._willUpdate());
  return virtualizer;
}
