/**
 * Lists keys for the page: one folder of the key tree, search results, and the differences between two
 * states.
 */
import { keyAfter } from "../../../base/bytes.ts";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { type DiffSide, diffKeys } from "../../inspect/diff.ts";
import { ALL_KEYS, coveredParts, type KeySpan, prefixSpan } from "../../inspect/source/key-span.ts";
import { type ScanOptions, scan } from "../../inspect/source/scan.ts";
import type { EntriesOptions, ReadOptions, Source } from "../../inspect/source/source.ts";
import { folderOf, keyMatcher, listWeight } from "../key-names.ts";
import type { Capped, Child, Comparison, Listing, ParamsOf } from "../protocol.ts";

const PAGE_CHILDREN_MIN = 200;
const PAGE_CHILDREN_MAX = 100_000;
/**
 * The time limit for one page. Stock etcd counts the rest of the range on every read, so a page with many large folders
 * is returned early.
 */
const PAGE_MS = 300;
const LIST_ITEMS_MAX = 5000;

export function capped<Item>(items: readonly Item[], limit: number = LIST_ITEMS_MAX): Capped<Item> {
  return { items: items.slice(0, limit), total: items.length };
}

function pageSize(loaded = 0): number {
  return Math.min(PAGE_CHILDREN_MAX, Math.max(PAGE_CHILDREN_MIN, loaded));
}

/**
 * Returns one page of a folder's children. It skips over subfolders, so the keys inside them are counted but not read.
 */
export async function listFolder(
  source: Source,
  { prefix, cursor = prefix, loaded = 0 }: ParamsOf<"folder">,
  options: ReadOptions,
): Promise<Listing> {
  const deadlineMs = performance.now() + PAGE_MS;
  const { spans, isPartial, revision: newest } = await source.view(prefixSpan(prefix), options);
  const read = { signal: options.signal, revision: options.revision ?? newest };
  const children: Child[] = [];
  let from: Uint8Array | undefined = rawBytes(cursor);
  do {
    const limit = pageSize(loaded + listWeight(children));
    const keys = await firstKeys(source, coveredParts({ from }, spans), { ...read, limit });
    for (const child of childrenOf(keys, prefix)) children.push(child);
    const last = children.at(-1)!;
    if (keys.length < limit) from = undefined;
    else if (last.count === undefined) from = keyAfter(rawBytes(last.key));
    else {
      last.count = await countKeys(source, coveredParts(prefixSpan(last.key), spans), read);
      from = prefixSpan(last.key).to;
    }
  } while (from !== undefined && children.length < PAGE_CHILDREN_MIN && performance.now() < deadlineMs);
  return { children, next: from && rawText(from), revision: read.revision, isPartial };
}

async function firstKeys(source: Source, spans: readonly KeySpan[], read: EntriesOptions): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of scan(source, spans, { ...read, keysOnly: true })) {
    if (keys.push(rawText(key)) === read.limit) break;
  }
  return keys;
}

function childrenOf(keys: readonly string[], prefix: string): Child[] {
  const children: Child[] = [];
  for (const key of keys) {
    const folder = folderOf({ key, prefix });
    const last = children.at(-1);
    if (last?.count !== undefined && last.key === folder) last.count++;
    else children.push(folder === undefined ? { key } : { key: folder, count: 1 });
  }
  return children;
}

async function countKeys(source: Source, spans: readonly KeySpan[], read: ReadOptions): Promise<number> {
  const counts = await Promise.all(spans.map((span) => source.count(span, read)));
  return counts.reduce((sum, count) => sum + count, 0);
}

export async function searchKeys(
  source: Source,
  { query, cursor = "", loaded }: ParamsOf<"search">,
  options: ScanOptions,
): Promise<Listing> {
  const { spans, isPartial, revision: newest } = await source.view(ALL_KEYS, options);
  const { revision = newest } = options;
  const matches = keyMatcher(query);
  const children: Child[] = [];
  const rest = coveredParts({ from: rawBytes(cursor) }, spans);
  for await (const entry of scan(source, rest, { ...options, revision, keysOnly: true })) {
    const key = rawText(entry.key);
    if (!matches(key)) continue;
    if (children.length === pageSize(loaded)) return { children, next: key, revision, isPartial };
    children.push({ key });
  }
  return { children, next: undefined, revision, isPartial };
}

export async function listDifferences(
  sides: Record<"before" | "after", DiffSide>,
  prefix: string,
  options: ScanOptions,
): Promise<Comparison> {
  const { differences, isPartial } = await diffKeys(sides, prefixSpan(prefix), options);
  const empty = (): { items: string[]; total: number } => ({ items: [], total: 0 });
  const comparison = { added: empty(), changed: empty(), removed: empty(), isPartial };
  for await (const { type, key } of differences) {
    if (comparison[type].total++ < LIST_ITEMS_MAX) comparison[type].items.push(rawText(key));
  }
  return comparison;
}
