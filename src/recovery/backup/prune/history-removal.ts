/**
 * Removes a whole backup history from an archive.
 *
 * An expiry marker (`recovery/backup/writer/retention.ts`) is written past the history's end first and removed last, so
 * readers never mistake an interrupted removal for damage. The marker has time 0, which distinguishes it from the
 * markers that retention writes.
 */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { ROOT } from "../../../etcd/member/config/archive-url.ts";
import type { Archive } from "../archive/archive.ts";
import type { Catalog } from "../archive/catalog.ts";
import {
  baseFolder,
  basePrefix,
  type Position,
  parseBaseKey,
  parseHistoryId,
  parseSegmentKey,
} from "../archive/object-names.ts";
import { noteFolder, parseNoteKey } from "../lineage/note.ts";
import { PARTIAL_SUFFIX, prefetched, type StoredObject } from "../store/object-store.ts";

export interface Removal {
  readonly id: string;
  /** The position of the expiry marker. */
  readonly floor: Position;
}

export function removalOf({ id, end }: { readonly id: string; readonly end: Position }): Removal {
  return { id, floor: { index: end.index + 1, timeMs: 0 } };
}

export async function interruptedRemovals(archive: Archive, { histories }: Catalog): Promise<Removal[]> {
  const removals: Removal[] = [];
  for (const id of await archive.store.folders(ROOT)) {
    if (parseHistoryId(id) === undefined || histories.some((history) => history.id === id)) continue;
    const { floor } = await archive.baseFiles(id);
    if (floor.index > 0 && floor.timeMs === 0) removals.push({ id, floor });
  }
  return removals;
}

/** Removes the backup history's objects. Objects that are not in the archive's naming scheme are kept. */
export async function removeHistory(
  { store }: Archive,
  { id, floor }: Removal,
  onRemoved: (object: StoredObject) => void,
): Promise<void> {
  const marker = `${basePrefix(id, floor)}.expired`;
  await store.put(marker, EMPTY_BYTES);
  async function* objects(): AsyncGenerator<StoredObject> {
    for await (const object of store.list(`${ROOT}${id}/`)) {
      if (isOwn(id, object.key) && object.key !== marker) yield object;
    }
  }
  for await (const object of prefetched(objects(), (each) => store.remove(each.key).then(() => each)))
    onRemoved(object);
  await store.remove(marker);
  // Ignore a failure, because readers skip empty folders.
  await store.removeEmptyFolder?.(`${ROOT}${id}/`).catch(() => undefined);
}

function isOwn(id: string, key: string): boolean {
  const name = key.endsWith(PARTIAL_SUFFIX) ? key.slice(0, -PARTIAL_SUFFIX.length) : key;
  if (name.startsWith(baseFolder(id))) return parseBaseKey(id, name) !== undefined;
  if (name.startsWith(noteFolder(id))) return parseNoteKey(id, name) !== undefined;
  return parseSegmentKey(id, name) !== undefined;
}
