/**
 * Builds the next bbolt transaction: merges a commit's changes bucket by bucket, then updates the root bucket that
 * points to them.
 */
import { assert } from "../../../../base/assert.ts";
import { compareBytes, utf8 } from "../../../../base/bytes.ts";
import { BUCKET_ELEMENT_FLAG } from "../format/layout.ts";
import {
  type BucketState,
  bucketValue,
  EMPTY_BUCKET,
  inByteOrder,
  inlinePage,
  type TransactionState,
} from "../tree/bucket-state.ts";
import { type MergeStep, NodeWriter } from "../tree/node-writer.ts";
import { TreeMerge } from "../tree/tree-merge.ts";
import type { TreeOps } from "../tree/tree-ops.ts";
import type { WriteTransaction } from "./write-transaction.ts";

/** Changes of one commit by bucket name. */
export type BucketChanges = ReadonlyMap<string, TreeOps>;

/** etcd only appends to the `key` bucket, so its pages are packed fuller (batch_tx.go UnsafeSeqPut). */
const APPENDED_BUCKET = "key";
const APPENDED_FILL = 0.9;
const FILL = 0.5;

/**
 * Merges the changes into the given transaction's buckets and returns the state of the next transaction, or undefined
 * if nothing changes.
 */
export function* nextTransaction(
  transaction: WriteTransaction,
  { meta, buckets: before }: TransactionState,
  changes: BucketChanges,
): Generator<MergeStep, TransactionState | undefined, void> {
  const buckets = new Map(before);
  const changed: string[] = [];
  for (const [name, ops] of changes) {
    const after = yield* mergeBucket(transaction, name, buckets.get(name), ops);
    if (after === undefined) continue;
    buckets.set(name, after);
    changed.push(name);
  }
  if (changed.length === 0) return undefined;
  const named = changed.map((name) => ({ key: utf8(name), value: bucketValue(buckets.get(name)!) }));
  named.sort((a, b) => compareBytes(a.key, b.key));
  const ops = { keys: named.map((entry) => entry.key), values: named.map((entry) => entry.value) };
  const writer = new NodeWriter(transaction, ops, { fillPercent: FILL, elementFlags: BUCKET_ELEMENT_FLAG });
  const content = yield* new TreeMerge(transaction, ops, writer).merge({ root: meta.root, inline: undefined });
  assert(content !== undefined && content.count > 0, "a changed bucket changes the root bucket");
  const root = yield* writer.writeRoot(content);
  return {
    meta: {
      pageSize: meta.pageSize,
      root: root.id,
      sequence: meta.sequence,
      freelist: undefined,
      pageCount: transaction.pageCount,
      txid: meta.txid + 1,
      // Pages that another program wrote have no checksums until a defragmentation has copied them.
      rootChecksum: meta.rootChecksum === undefined ? undefined : transaction.pager.verifier.checksumOf(root.id),
    },
    buckets: buckets.size === before.size ? buckets : inByteOrder(buckets),
  };
}

/** Returns the bucket's state after the changes, or undefined if they change nothing. */
function* mergeBucket(
  transaction: WriteTransaction,
  name: string,
  before: BucketState | undefined,
  ops: TreeOps,
): Generator<MergeStep, BucketState | undefined, void> {
  const fillPercent = name === APPENDED_BUCKET ? APPENDED_FILL : FILL;
  const writer = new NodeWriter(transaction, ops, { fillPercent, elementFlags: 0 });
  const content = yield* new TreeMerge(transaction, ops, writer).merge(before ?? EMPTY_BUCKET);
  const sequence = before?.sequence ?? 0;
  if (content === undefined)
    return before === undefined ? { name, root: 0, sequence, inline: EMPTY_BUCKET.inline } : undefined;
  if (content.count === 0 || (content.level === 0 && content.size <= transaction.pager.pageSize >>> 2)) {
    const inline = inlinePage(content, ops);
    content.unpin();
    return { name, root: 0, sequence, inline };
  }
  const root = yield* writer.writeRoot(content);
  return { name, root: root.id, sequence, inline: undefined };
}
