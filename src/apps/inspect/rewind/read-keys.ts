/** Reads many known keys with few requests, and few other values. */
import { compareBytes, keyAfter } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { coveredParts, type KeySpan } from "../source/key-span.ts";
import type { Entry, ReadOptions, Source } from "../source/source.ts";
import { type StoredObject, storedObject } from "./stored-object.ts";

/** Size limits for a plan, which is held in memory. */
const PLAN_KEYS_MAX = 500_000;
const PLAN_BYTES_MAX = 1 << 30;

const RANGES_MAX = 2000;
/** A range also transfers the keys between the wanted ones, so up to this many keys are read one by one. */
export const SINGLE_READS_MAX = 10_000;
const CONCURRENT_READS = 8;

export interface KeysOptions extends ReadOptions {
  /** The ranges that the user may read. */
  readonly spans: readonly KeySpan[];
}

/** Visits those of the keys that exist, in no particular order. Many are read in one range for each folder. */
export async function readKeys(
  source: Source,
  keys: Iterable<string>,
  { spans, revision, signal }: KeysOptions,
  visit: (entry: Entry, key: string) => void,
): Promise<void> {
  const wanted = new Set(keys);
  let folders = Map.groupBy(wanted, folderOf);
  while (folders.size > RANGES_MAX) {
    const parents = Map.groupBy(folders, ([folder]) => folderOf(folder.slice(0, -1)));
    folders = new Map(Array.from(parents, ([parent, children]) => [parent, children.flatMap(([, each]) => each)]));
  }
  const groups = wanted.size > SINGLE_READS_MAX ? [...folders.values()] : Array.from(wanted, (key) => [key]);
  const ranges = groups.flatMap((each) => {
    const sorted = each.map(rawBytes).sort(compareBytes);
    return coveredParts({ from: sorted[0]!, to: keyAfter(sorted.at(-1)!) }, spans);
  });
  const read = async (): Promise<void> => {
    for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
      for await (const entry of source.entries(range, { revision, signal })) {
        const key = rawText(entry.key);
        if (wanted.delete(key)) visit(entry, key);
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_READS }, read)).finally(() => ranges.splice(0));
}

export interface ObjectsOptions extends KeysOptions {
  readonly roots: readonly string[];
}

/** Returns those of the keys that exist, in their order. */
export async function readObjects(
  source: Source | undefined,
  keys: readonly string[],
  options: ObjectsOptions,
): Promise<Map<string, StoredObject>> {
  const objects: StoredObject[] = [];
  let bytes = 0;
  const visit = (entry: Entry): void => {
    bytes += entry.value.length;
    requirePlanSize({ keys: objects.length + 1, bytes });
    objects.push(storedObject(copyOf(entry), options.roots));
  };
  if (source !== undefined) await readKeys(source, keys, options, visit);
  return new Map(objects.sort((a, b) => (a.key < b.key ? -1 : 1)).map((each) => [each.key, each]));
}

/** A subarray would keep the whole response buffer in memory. */
export function copyOf(entry: Entry): Entry {
  return { ...entry, key: Buffer.from(entry.key), value: Buffer.from(entry.value) };
}

export function requirePlanSize({ keys, bytes }: Record<"keys" | "bytes", number>): void {
  if (keys > PLAN_KEYS_MAX || bytes > PLAN_BYTES_MAX)
    throw new ToolError(`more than ${PLAN_KEYS_MAX} keys or 1 GiB to write; select fewer, or restore a backup`);
}

/** Returns the start of a key up to and including its last slash. */
export function folderOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}
