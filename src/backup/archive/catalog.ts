/** What an archive holds, as plain data. It is computed from the objects themselves, and needs no private key. */
import { type Lineage, lineageOf } from "../lineage/lineage.ts";
import { readOutlines } from "../lineage/outline.ts";
import type { Archive } from "./archive.ts";
import { Coverage, type Period } from "./coverage.ts";
import { type BaseManifest, newerFormat } from "./envelope.ts";
import {
  comparePositions,
  FORMAT,
  type HistoryKind,
  type Point,
  parseHistoryId,
  pointOf,
  ROOT,
} from "./object-names.ts";

export interface History {
  readonly id: string;
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly kind: HistoryKind;
  readonly bytes: number;
  readonly objects: number;
  readonly bases: readonly BaseManifest[];
  /** Both ends are restorable, and so is everything between them. Oldest first. */
  readonly periods: readonly Period[];
  /** The stretches between periods, and after the last one, that cannot be restored. */
  readonly gaps: readonly Period[];
  /** Where the clock went back: from the last point before each step to the first one after it. */
  readonly clockSteps: readonly Period[];
  /** The newest state that any object speaks of, restorable or not. */
  readonly end: Point;
  /** Missing and damaged objects, as far as names and manifests show them. */
  readonly problems: readonly string[];
  /** One of the problems makes the newest state unrestorable. */
  readonly isEndDamaged: boolean;
}

export interface Catalog {
  /** Oldest first. */
  readonly histories: readonly History[];
  /** Keys among the archive's own that it did not write. They are never read or removed. */
  readonly foreign: readonly string[];
  /** Parts of the archive that are in a newer format. */
  readonly problems: readonly string[];
  readonly lineage: Lineage;
}

export async function listArchive(archive: Archive, onProgress?: (text: string) => void): Promise<Catalog> {
  const histories: History[] = [];
  const foreign: string[] = [];
  for (const id of await archive.store.folders(ROOT)) {
    if (parseHistoryId(id) === undefined) foreign.push(`${ROOT}${id}/`);
    else histories.push(...(await listHistory(archive, id, foreign, onProgress)));
  }
  const problems = (await archive.store.folders("")).flatMap((name) => {
    const format = Number(/^format-(\d+)$/.exec(name)?.[1]);
    return format > FORMAT ? `${name}/: ${newerFormat(format)}` : [];
  });
  // The listing above decides what is restorable: a base may have been completed since.
  const outlines = (await readOutlines(archive, foreign)).map((outline) => {
    const history = histories.find(({ id }) => id === outline.id);
    return { ...outline, isCandidate: history !== undefined && (history.periods.length > 0 || history.isEndDamaged) };
  });
  return { histories, foreign, problems, lineage: lineageOf(outlines) };
}

/** Whether the archive never held anything restorable. A damaged archive is not empty. */
export function isEmpty({ histories, problems }: Catalog): boolean {
  return problems.length === 0 && histories.every((history) => history.periods.length + history.problems.length === 0);
}

/** Rejects if the store is unreachable. */
export async function isArchiveEmpty(archive: Archive): Promise<boolean> {
  return isEmpty(await listArchive(archive));
}

/** Empty if the folder holds no object of ours. */
async function listHistory(
  archive: Archive,
  id: string,
  foreign: string[],
  onProgress?: (text: string) => void,
): Promise<History[]> {
  const coverage = new Coverage();
  let bytes = 0;
  let objects = 0;
  for await (const segment of archive.segments(id, (await archive.baseFiles(id)).floor, foreign)) {
    coverage.add(segment);
    bytes += segment.bytes;
    onProgress?.(`listing: ${objects} objects`);
    objects++;
  }
  // After the log: a member may be writing, and a segment must not seem to have lost a base that was just completed.
  const { bases, unusable, floor } = await archive.bases(id, foreign);
  const periods = coverage.periods(bases);
  const last = periods.at(-1)?.to;
  const ends = [...unusable.map((base) => ({ ...base, revision: 0 })), coverage.end ?? [], last ?? []].flat();
  if (ends.length === 0) return [];
  const end = {
    ...pointOf(ends.sort(comparePositions).at(-1)!),
    revision: Math.max(...ends.map((each) => each.revision)),
  };
  const losses = coverage
    .losses([...bases, ...unusable].sort(comparePositions), floor.index)
    .filter(({ index }) => index >= floor.index)
    .map(({ index, problem }) => ({ index, problem: `${ROOT}${id}/: ${problem}` }));
  const damage = [...unusable, ...losses];
  const gaps = periods.slice(1).map(({ from }, i) => ({ from: periods[i]!.to, to: from }));
  if (last !== undefined && end.index > last.index) gaps.push({ from: last, to: end });
  return [
    {
      id,
      ...parseHistoryId(id)!,
      bytes: bases.reduce((sum, base) => sum + base.bytes, bytes),
      objects: objects + 2 * bases.length,
      bases,
      periods,
      gaps,
      clockSteps: coverage.clockSteps,
      end,
      problems: damage.map(({ problem }) => problem),
      isEndDamaged: damage.some(({ index }) => index > (last?.index ?? -1)),
    },
  ];
}
