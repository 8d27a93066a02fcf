/** Reads both ends and the notes of each history. That takes a few requests each, however long the history is. */
import { type Archive, orObjectError } from "../archive/archive.ts";
import { type Header, ObjectError, unseal } from "../archive/envelope.ts";
import {
  comparePositions,
  type HistoryKind,
  isMerged,
  type Point,
  parseHistoryId,
  pointOf,
  ROOT,
  type SegmentName,
} from "../archive/object-names.ts";
import { PARTIAL_SUFFIX } from "../store/object-store.ts";
import { type Note, noteFolder, parseNoteKey } from "./note.ts";

export interface Outline {
  readonly id: string;
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly kind: HistoryKind;
  /** The oldest state that is still stored. */
  readonly first: Point;
  /** The index at which shipping began, or resumed after a gap. Retention does not move it. */
  readonly startIndex: number;
  readonly end: Point;
  /** The last segment. */
  readonly tip: SegmentName | undefined;
  /** It has a base, or has lost one. Other histories never held anything restorable. */
  readonly isCandidate: boolean;
  /** Its oldest base is from a release that recorded no origins. */
  readonly isLegacy: boolean;
  readonly notes: readonly Note[];
  /** Notes that cannot be read. */
  readonly problems: readonly string[];
}

/** Oldest first. A folder without segments and bases is left out. */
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
  // The name of a merged segment shows only its end.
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
