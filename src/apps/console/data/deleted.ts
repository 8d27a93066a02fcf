/** Lists deleted keys. On request the search continues past the last compaction, into the backup. */
import { rawText } from "../../../base/text/raw-text.ts";
import { deletedKeys } from "../../inspect/history.ts";
import { historyLimit, retentionOf } from "../../inspect/source/history-limit.ts";
import { ALL_KEYS } from "../../inspect/source/key-span.ts";
import { type ScanOptions, scan } from "../../inspect/source/scan.ts";
import type { Source } from "../../inspect/source/source.ts";
import { keyMatcher } from "../key-names.ts";
import type { DeletedKeys, ParamsOf } from "../protocol.ts";
import { capped } from "./listings.ts";

export async function listDeleted(
  source: Source,
  { query, depth = 0 }: ParamsOf<"deleted">,
  options: ScanOptions,
): Promise<DeletedKeys> {
  const matches = keyMatcher(query);
  const { spans, revision: newest } = await source.view(ALL_KEYS, options);
  const { revision: start = newest } = options;
  const found = new Map<string, number | undefined>();
  const add = (key: Uint8Array, revision?: number): void => {
    const name = rawText(key);
    if (matches(name) && !found.has(name)) found.set(name, revision);
  };
  const keysAt = (revision: number) => scan(source, spans, { ...options, revision, keysOnly: true });
  let compactRevision = 0;
  let revision: number | undefined = start;
  let steps = 0;
  for (; revision !== undefined && steps <= depth; steps++) {
    // A key that vanished between two snapshots, or in a restore, has no deletion.
    if (steps > 0) for await (const { key } of keysAt(revision)) add(key);
    for (const each of await deletedKeys(source, ALL_KEYS, { ...options, revision })) add(each.key, each.revision);
    ({ compactRevision, earlierRevision: revision } = await retentionOf(source, revision));
  }
  if (steps > 1) for await (const { key } of keysAt(start)) found.delete(rawText(key));
  const limit = depth > 0 && revision === undefined ? await historyLimit(source) : undefined;
  const hasOlder = depth === 0 ? compactRevision > 1 : revision !== undefined;
  return { ...capped(Array.from(found, ([key, at]) => ({ key, revision: at }))), compactRevision, hasOlder, limit };
}
