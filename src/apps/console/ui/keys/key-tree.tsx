/**
 * The lazily loaded key tree, or the results of a search. Each page that is not loaded yet is a placeholder row, which
 * loads the page when it scrolls into view.
 */

import { ChevronDown, ChevronRight, FileText, Folder, FolderOpen, Inbox, SearchX } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { compareBytes } from "../../../../base/bytes.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { foldersOf, listWeight } from "../../key-names.ts";
import type { Child, Listing, Moment, Selection } from "../../protocol.ts";
import { Name, PartialNote } from "../components/layout.tsx";
import { Empty, Loading, Pending, PROBLEMS } from "../components/states.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { numberText } from "../format.ts";
import { refreshes, useRead } from "../state/calls.ts";
import { navigate } from "../state/route.ts";
import { useStore } from "../state/store.ts";

interface Props {
  moment: Moment;
  search: string;
  selection: Selection;
}

/** A row of the tree. A row without `child` is the placeholder for the next page of its parent folder. */
interface Row {
  parent: string;
  level: number;
  child?: Child;
  isOpen: boolean | undefined;
}

/** The loaded listings, by folder prefix. Search results are stored as the children of the root. */
type Listings = ReadonlyMap<string, Listing>;
/** Whether each folder is expanded, for the folders that the user toggled or a link opened. */
type Toggles = ReadonlyMap<string, boolean>;

/** The key tree. Folders stay expanded across refreshes and revision changes, but their contents are reloaded. */
export function KeyTree(props: Props): VNode {
  const { key, prefix = "" } = props.selection;
  const [toggles, setToggles] = useState<Toggles>(new Map());
  const setOpen = (folders: string[], isOpen: boolean): void =>
    setToggles((old) => new Map([...old, ...folders.map((folder) => [folder, isOpen] as const)]));
  useLayoutEffect(
    () =>
      setOpen(
        foldersOf(key ?? prefix).filter((folder) => folder !== prefix || !toggles.has(folder)),
        true,
      ),
    [key, prefix],
  );
  const onOpen = ({ child, isOpen }: Row): void => {
    if (child === undefined) return;
    if (isOpen !== undefined) setOpen([child.key], !isOpen);
    navigate(isOpen === undefined ? { key: child.key, prefix: undefined } : { key: undefined, prefix: child.key });
  };
  return (
    <Tree
      key={JSON.stringify([props.moment, props.search, useStore(refreshes)])}
      {...props}
      toggles={toggles}
      onOpen={onOpen}
    />
  );
}

function Tree({
  moment,
  search,
  selection,
  toggles,
  onOpen,
}: Props & { toggles: Toggles; onOpen: (row: Row) => void }): VNode {
  const [listings, setListings] = useState<Listings>(new Map());
  const nextPage = (prefix: string): VNode => {
    const { next: cursor, children = [] } = listings.get(prefix) ?? {};
    const onLoad = (page: Listing): void =>
      setListings((old) => new Map(old).set(prefix, { ...page, children: [...children, ...page.children] }));
    return <NextPage {...{ moment, search, prefix, cursor, onLoad }} loaded={listWeight(children)} />;
  };
  const root = listings.get("");
  if (root === undefined) return nextPage("");
  const rows = [...rowsOf(listings, toggles, "", 1)];
  return (
    <>
      {rows.length === 0 ? (
        <Empty icon={search === "" ? Inbox : SearchX} title={search === "" ? "The store is empty" : "No key matches"} />
      ) : (
        <VirtualList
          label="Keys"
          items={rows}
          selected={selectedIndex(rows, selection, search === "" ? listings : undefined)}
          nodeOf={(row) => row}
          onOpen={onOpen}
        >
          {(row) => (row.child === undefined ? nextPage(row.parent) : <ChildRow {...row} child={row.child} />)}
        </VirtualList>
      )}
      <PartialNote of={root} />
    </>
  );
}

function* rowsOf(listings: Listings, toggles: Toggles, parent: string, level: number): Iterable<Row> {
  const listing = listings.get(parent);
  const isComplete = listing !== undefined && listing.next === undefined;
  for (const child of listing?.children ?? []) {
    const isOnlyChild = isComplete && listing.children.length === 1;
    const isOpen = child.count === undefined ? undefined : (toggles.get(child.key) ?? isOnlyChild);
    yield { parent, level, child, isOpen };
    if (isOpen) yield* rowsOf(listings, toggles, child.key, level + 1);
  }
  if (!isComplete) yield { parent, level, isOpen: undefined };
}

/**
 * Returns the index of the selected row. If that row is not loaded yet, returns the placeholder row or nearest folder
 * that contains it, so that scrolling there loads more.
 */
function selectedIndex(rows: readonly Row[], { key, prefix = "" }: Selection, folders: Listings | undefined): number {
  const target = key ?? prefix;
  return rows.findLastIndex(({ parent, child, isOpen }) => {
    if (child !== undefined) return isOpen === undefined ? child.key === key : target.startsWith(child.key);
    const next = folders?.get(parent)?.next;
    return next !== undefined && target.startsWith(parent) && compareBytes(rawBytes(next), rawBytes(target)) <= 0;
  });
}

function ChildRow({ parent, child, isOpen }: Row & { child: Child }): VNode {
  const name = <Name text={child.key.slice(parent.length) || child.key} />;
  if (child.count === undefined)
    return (
      <>
        <FileText size={15} class="leaf" />
        {name}
      </>
    );
  const [Chevron, Icon] = isOpen ? [ChevronDown, FolderOpen] : [ChevronRight, Folder];
  return (
    <>
      <Chevron size={14} />
      <Icon size={15} class="folder" />
      {name}
      <small>{numberText(child.count)}</small>
    </>
  );
}

function NextPage({
  moment,
  search,
  prefix,
  cursor,
  loaded,
  onLoad,
}: Omit<Props, "selection"> & {
  prefix: string;
  cursor: string | undefined;
  loaded: number;
  onLoad: (page: Listing) => void;
}): VNode {
  const load = useRead(search === "" ? "folder" : "search", { ...moment, prefix, query: search, cursor, loaded });
  useLayoutEffect(() => load.data && onLoad(load.data), [load.data]);
  if (prefix === "" && cursor === undefined) return <Pending load={load} />;
  return load.problem ? (
    <span class="muted" title={load.problem.message}>
      {PROBLEMS[load.problem.kind].title}
    </span>
  ) : (
    <Loading {...load} />
  );
}
