/**
 * Reads the outline of each backup history: its first state, its last state and its lineage notes. That takes a few
 * requests per history, regardless of its length.
 */
import { ROOT } from "../../../etcd/member/config/archive-url.ts";
import { type Archive, orObjectError } from "../archive/archive.ts";
import { type Header, ObjectError, unseal } from "../archive/envelope.ts";
import {
  comparePositions,
  type HistoryKind,
  isMerged,
  type Point,
  parseHistoryId,
  pointOf,
  type SegmentName,
} from "../archive/object-names.ts";
import { PARTIAL_SUFFIX } from "../store/object-store.ts";
import { type Note, noteFolder, parseNoteKey } from "./note.ts";

export interface Outline {
  readonly id: string;
  /** The cluster ID in hexadecimal. */
  readonly clusterId: string;
  readonly kind: HistoryKind;
  /** The oldest state that the backup history still holds. */
  readonly first: Point;
  /** The Raft index at which uploading started, or resumed after a gap. Retention does not change it. */
  readonly startIndex: number;
  readonly end: Point;
  /** The last segment of the backup history. Undefined if it has only snapshots. */
  readonly tip: SegmentName | undefined;
  /**
   * True if the backup history has a base, or had one that is lost. Otherwise it never held anything restorable, and
   * cannot hold the archive's newest state.
   */
  readonly isCandidate: boolean;
  /** True if the oldest base was written by a release that did not record in a note where a history came from. */
  readonly isLegacy: boolean;
  readonly notes: readonly Note[];
  /** The error messages of unreadable notes. */
  readonly problems: readonly string[];
}

/** Returns the outlines, oldest first. Folders without any segment or base are skipped. */
export async function readOutlines(archive: Archive, foreign?: string[]): Promise<Outline[]> {
  const outlines: Outline[] = [];
  for (const id of await archive.store.folders(ROOT)) {
    const outline = parseHistoryId(id) && (await readOutline(archive, id, foreign));
    if (outline !== undefined) outlines.push(outline);
  }
  return outlines;
}

export async function readOutline(archive: Archive, id: string, foreign?: string[]): Promise<Outline | undefined> {
  const tip = await archive.newestSegment(id);
  const { files, floor } = await archive.baseFiles(id);
  const manifests = files.filter(({ key }) => key.endsWith(".manifest"));
  const [lastFile] = manifests.slice(-1);
  const ends: Point[] = tip === undefined ? [] : [tip];
  if (lastFile !== undefined && (tip === undefined || comparePositions(lastFile, tip) > 0)) {
    const revision = (await archive.firstGoodBase(manifests.toReversed(), files))?.revision ?? 0;
    ends.push({ ...lastFile, revision: Math.max(revision, tip?.revision ?? 0) });
  }
  const end = ends.at(-1);
  if (end === undefined) return undefined;
  const segment = tip && (await firstOf(archive.segments(id, floor)));
  const firstBase = await archive.firstGoodBase(manifests, files);
  // The first segment may be a merged one (many segments in one object), whose name gives the time and revision of its
  // end only. So prefer the first base.
  const first = (segment !== undefined && isMerged(segment) ? firstBase : undefined) ?? segment ?? firstBase ?? end;
  return {
    id,
    ...parseHistoryId(id)!,
    first: pointOf(first),
    startIndex: segment?.startIndex ?? first.index,
    end: pointOf(end),
    tip,
    isCandidate: manifests.length > 0 || tip?.isRestorable === true,
    isLegacy: firstBase !== undefined && firstBase.runMs === undefined && firstBase.samples === undefined,
    ...(await readNotes(archive, id, foreign)),
  };
}

async function firstOf<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}

async function readNotes(
  { store }: Archive,
  id: string,
  foreign?: string[],
): Promise<Pick<Outline, "notes" | "problems">> {
  const notes: Note[] = [];
  const problems: string[] = [];
  for await (const { key, bytes } of store.list(noteFolder(id))) {
    const sequence = parseNoteKey(id, key);
    if (sequence === undefined) {
      if (!key.endsWith(PARTIAL_SUFFIX)) foreign?.push(key);
      continue;
    }
    const note = await orObjectError(store.read(key, 0, bytes).then((data) => unseal(key, data).header));
    if (note instanceof ObjectError) {
      problems.push(note.message);
      notes.push({ kind: "damaged", sequence, claims: [] });
    } else notes.push(note as Header & Note);
  }
  return { notes, problems };
}
