/**
 * Compares two states of a key range: two revisions of one source, or two sources. Memory use does not grow with the
 * range. A source (source.ts) is a live cluster, a snapshot file, a stopped data directory or a backup archive.
 */
import { compareBytes } from "../../base/bytes.ts";
import { haveSameContents } from "../kubernetes/stored-value.ts";
import { scanScope } from "./selection/resolve.ts";
import { asScope, readablePart, type Scope, type Undecided } from "./selection/scope.ts";
import type { KeySpan } from "./source/key-span.ts";
import type { ScanOptions } from "./source/scan.ts";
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
  /** Set if unreadable labels hide whether the object is selected. */
  readonly undecided?: Undecided;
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

export interface DiffOptions extends Omit<ScanOptions, "revision"> {
  /** Called for each selected key that has the same value in both states. */
  readonly onUnchanged?: (() => void) | undefined;
}

export async function diffKeys(
  { before, after }: { readonly before: DiffSide; readonly after: DiffSide },
  keys: KeySpan | Scope,
  { signal, onProgress, onUnchanged }: DiffOptions = {},
): Promise<Diff> {
  const whole = asScope(keys);
  const beforeView = await before.source.view(whole.bounds, { signal });
  const afterView = await after.source.view(whole.bounds, { signal });
  const readableBefore = readablePart(whole, beforeView);
  const scope = readablePart(readableBefore, afterView);
  const beforeRevision = before.revision ?? beforeView.revision;
  const afterRevision = after.revision ?? afterView.revision;
  const differences = mergeDifferences(
    scanScope(before.source, scope, { signal, revision: beforeRevision }),
    scanScope(after.source, scope, { signal, onProgress, revision: afterRevision }),
    { matches: scope.matches, onUnchanged },
  );
  return { beforeRevision, afterRevision, isPartial: readableBefore.isPartial || scope.isPartial, differences };
}

/**
 * Yields the differences between two entry streams, which must both be in key order. With `matches`, it omits the
 * objects that their labels leave out.
 */
export async function* mergeDifferences(
  older: AsyncGenerator<Entry, undefined>,
  newer: AsyncGenerator<Entry, undefined>,
  { matches = () => true, onUnchanged }: Partial<Pick<Scope, "matches">> & Pick<DiffOptions, "onUnchanged"> = {},
): AsyncIterable<KeyDifference> {
  try {
    let left = (await older.next()).value;
    let right = (await newer.next()).value;
    while (left !== undefined || right !== undefined) {
      const order = left === undefined ? 1 : right === undefined ? -1 : compareBytes(left.key, right.key);
      const before = order <= 0 ? left : undefined;
      const after = order >= 0 ? right : undefined;
      if (order !== 0 || !haveSameContents(before!, after!)) {
        const match = matches(before, after);
        const type = order < 0 ? "removed" : order > 0 ? "added" : "changed";
        const key = (after ?? before)!.key;
        if (match !== false) yield { type, key, before, after, ...(match === true ? {} : { undecided: match }) };
      } else if (onUnchanged !== undefined && matches(after) === true) onUnchanged();
      if (order <= 0) left = (await older.next()).value;
      if (order >= 0) right = (await newer.next()).value;
    }
  } finally {
    await Promise.all([older.return(undefined), newer.return(undefined)]);
  }
}
