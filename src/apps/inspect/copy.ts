/**
 * Copies or renames a key or a prefix. Nothing is overwritten, keys keep their leases, and each key moves atomically. A
 * plan lists the keys to write, and is made before anything is written.
 */

import { concatBytes, equalBytes, latin1 } from "../../base/bytes.ts";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { EtcdError } from "../../client/errors.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { op } from "../../client/kv/operation.ts";
import { compare } from "../../client/kv/transaction.ts";
import { decodeValue, hasKubernetesHeader, isKubernetesObject } from "../kubernetes/decode.ts";
import { separatorWarning } from "./prefix-move.ts";
import { ConflictError } from "./rewind/writer.ts";
import { coveredParts, type KeySpan, keySpan, prefixSpan } from "./source/key-span.ts";
import type { Cancellable, Entry, ReadOptions, Source } from "./source/source.ts";

export interface CopyOptions {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly isPrefix: boolean;
  /** If true, the source keys are deleted. */
  readonly isRename: boolean;
}

export interface CopyItem {
  readonly action: "add" | "skip" | "refuse";
  readonly reason?: string;
  /** The destination key. */
  readonly key: Uint8Array;
  /** The existing entry at the destination key, if any. */
  readonly before: Entry | undefined;
  /** The source entry to copy. */
  readonly after: Entry;
}

export interface CopyPlan extends CopyOptions {
  readonly revision: number;
  readonly items: readonly CopyItem[];
  readonly warnings: readonly string[];
}

/** Size limits for a plan, which is held in memory. */
const KEYS_MAX = 10_000;
const BYTES_MAX = 64 << 20;
/**
 * Keys per transaction. Two conditions for each key, plus one for the prefix, stay within etcd's default limit of 128
 * operations.
 */
const TXN_KEYS_MAX = 63;
const TXN_BYTES_MAX = 1 << 20;

/**
 * Plans a copy or rename. Throws ToolError if the source and destination overlap, or if either exceeds the size limits.
 */
export async function planCopy(cluster: Source, options: CopyOptions, { signal }: Cancellable = {}): Promise<CopyPlan> {
  const { from, to, isPrefix, isRename } = options;
  const spanOf = isPrefix ? prefixSpan : keySpan;
  if (to.length === 0) throw new ToolError("the new name must not be empty");
  if (coveredParts(spanOf(from), [spanOf(to)]).length > 0)
    throw new ToolError(isPrefix ? "neither prefix may start with the other" : "the new name must differ");
  const { revision } = await cluster.view(spanOf(from), { signal });
  const originals = await readAll(cluster, spanOf(from), { revision, signal });
  const existing = await readAll(cluster, spanOf(to), { revision, signal });
  const items = Array.from(originals.values(), (after): CopyItem => {
    const key = concatBytes([to, after.key.subarray(from.length)]);
    const sides = { before: existing.get(latin1(key)), after };
    return { key, ...sides, ...verdict(sides, isRename) };
  });
  const warnings = items.flatMap(({ after }) => separatorWarning({ from, to, key: after.key }) ?? []).slice(0, 1);
  if (items.some(({ after }) => after.lease !== 0n)) warnings.push("Keys with a lease keep it, and expire with it.");
  const { length } = batches(items);
  if (length > 1) warnings.push(`This takes ${length} transactions, so clients can see it half done.`);
  return { ...options, revision, items, warnings };
}

async function readAll(cluster: Source, span: KeySpan, options: ReadOptions): Promise<Map<string, Entry>> {
  const entries = new Map<string, Entry>();
  let bytes = 0;
  for await (const entry of cluster.entries(span, { ...options, limit: KEYS_MAX + 1 })) {
    bytes += entry.key.length + entry.value.length;
    if (entries.set(latin1(entry.key), entry).size > KEYS_MAX || bytes > BYTES_MAX)
      throw new ToolError("each prefix may hold at most 10,000 keys and 64 MiB; export and import larger ones");
  }
  return entries;
}

function verdict(
  { before, after }: Pick<CopyItem, "before" | "after">,
  isRename: boolean,
): Pick<CopyItem, "action" | "reason"> {
  if (hasKubernetesHeader(after.value) || isKubernetesObject(decodeValue(after.value).object))
    return { action: "refuse", reason: "a Kubernetes object is tied to its key; use kubectl" };
  if (before === undefined) return { action: "add" };
  return !isRename && equalBytes(before.value, after.value) && before.lease === after.lease
    ? { action: "skip", reason: "it is already a copy" }
    : { action: "refuse", reason: "a key with the new name exists" };
}

function batches(items: readonly CopyItem[]): CopyItem[][] {
  const all: CopyItem[][] = [];
  let bytes = 0;
  for (const item of items.filter(({ action }) => action === "add")) {
    const size = 2 * (item.key.length + item.after.key.length) + item.after.value.length;
    bytes += size;
    if (all.length === 0 || all.at(-1)!.length === TXN_KEYS_MAX || bytes > TXN_BYTES_MAX) {
      all.push([]);
      bytes = size;
    }
    all.at(-1)!.push(item);
  }
  return all;
}

/**
 * Writes a plan. Throws ConflictError if a key has changed since the plan was made. After a failure, a new plan
 * continues with the remaining keys.
 */
export async function applyCopy(client: EtcdClient, plan: CopyPlan): Promise<{ written: number }> {
  if (plan.items.some(({ action }) => action === "refuse"))
    throw new ToolError("some keys were refused, so nothing was written");
  let written = 0;
  const state = (): string => `${written} key(s) are confirmed written. Repeat it for the rest`;
  for (const batch of batches(plan.items)) {
    const guards = batch.flatMap(({ key, after }) => [
      compare.missing(key),
      compare.modRevision(after.key, "=", after.modRevision),
    ]);
    // Check the whole prefix for changes only in the first transaction, because the check makes the server read all its
    // keys.
    if (plan.isPrefix && written === 0) guards.push(compare.modRevision({ prefix: plan.from }, "<", plan.revision + 1));
    const puts = batch.map(({ key, after }) => op.put(key, after.value, { lease: after.lease }));
    const deletions = plan.isRename ? batch.map(({ after }) => op.delete(after.key)) : [];
    try {
      const { succeeded } = await client
        .txn()
        .if(...guards)
        .then(...puts, ...deletions)
        .commit();
      if (!succeeded)
        throw new ConflictError(
          `a key changed after the plan was made; ${written === 0 ? "nothing was written" : state()}`,
        );
    } catch (error) {
      if (!(error instanceof EtcdError) || written === 0) throw error;
      throw new ToolError(`${error.message}; ${state()}`, ExitCode.Error, error);
    }
    written += batch.length;
  }
  return { written };
}
