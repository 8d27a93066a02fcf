/**
 * Compares two states of a key range: two revisions of one source, or two sources. Memory use does not grow with the
 * range. A source (source.ts) is a live cluster, a snapshot file, a stopped data directory or a backup archive.
 */
import { compareBytes, equalBytes } from "../base/bytes.ts";
import { coveredParts, type KeySpan } from "./source/key-span.ts";
import { type ScanOptions, scan } from "./source/scan.ts";
import type { Entry, Source } from "./source/source.ts";

export interface DiffSide {
  readonly source: Source;
  /** The revision to read. Default: the source's newest revision. */
  readonly revision?: number | undefined;
}

export interface KeyDifference {
  readonly type: "added" | "changed" | "removed";
  readonly key: Uint8Array;
  readonly before: Entry | undefined;
  readonly after: Entry | undefined;
}

export interface Diff {
  readonly beforeRevision: number;
  readonly afterRevision: number;
  /** True if permissions hide part of the key range. That part is omitted on both sides. */
  readonly isPartial: boolean;
  /**
   * The differences in key order. They are read lazily and can be iterated once. A key that was rewritten with the same
   * value counts as unchanged.
   */
  readonly differences: AsyncIterable<KeyDifference>;
}

export async function diffKeys(
  { before, after }: { readonly before: DiffSide; readonly after: DiffSide },
  span: KeySpan,
  options: Omit<ScanOptions, "revision"> = {},
): Promise<Diff> {
  const beforeView = await before.source.view(span, options);
  const afterView = await after.source.view(span, options);
  const spans = beforeView.spans.flatMap((part) => coveredParts(part, afterView.spans));
  const beforeRevision = before.revision ?? beforeView.revision;
  const afterRevision = after.revision ?? afterView.revision;
  const differences = mergeDifferences(
    scan(before.source, spans, { signal: options.signal, revision: beforeRevision }),
    scan(after.source, spans, { ...options, revision: afterRevision }),
  );
  return { beforeRevision, afterRevision, isPartial: beforeView.isPartial || afterView.isPartial, differences };
}

/** Yields the differences between two entry streams, which must both be in key order. */
export async function* mergeDifferences(
  older: AsyncGenerator<Entry, undefined>,
  newer: AsyncGenerator<Entry, undefined>,
): AsyncIterable<KeyDifference> {
  try {
    let before = (await older.next()).value;
    let after = (await newer.next()).value;
    while (before !== undefined || after !== undefined) {
      const order = before === undefined ? 1 : after === undefined ? -1 : compareBytes(before.key, after.key);
      if (order < 0) yield { type: "removed", key: before!.key, before, after: undefined };
      else if (order > 0) yield { type: "added", key: after!.key, before: undefined, after };
      else if (!equalBytes(before!.value, after!.value)) yield { type: "changed", key: after!.key, before, after };
      if (order <= 0) before = (await older.next()).value;
      if (order >= 0) after = (await newer.next()).value;
    }
  } finally {
    await Promise.all([older.return(undefined), newer.return(undefined)]);
  }
}
