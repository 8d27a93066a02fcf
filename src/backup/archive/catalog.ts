/** What an archive holds, as plain data. It is computed from the objects themselves, and needs no private key. */

import { type Lineage, lineageOf } from "../lineage/lineage.ts";
import { type Outline, readOutline } from "../lineage/outline.ts";
import { prefetched } from "../store/object-store.ts";
import { type Archive, orObjectError, type StoredSegment } from "./archive.ts";
import { Coverage, type Period } from "./coverage.ts";
import { type BaseManifest, newerFormat, ObjectError } from "./envelope.ts";
import {
  comparePositions,
  FORMAT,
  type HistoryKind,
  type Point,
  parseHistoryId,
  pointOf,
  ROOT,
  type SegmentName,
  shipperOf,
} from "./object-names.ts";

/** A narrow listing skips to the last segment after so many heartbeats at its index. */
const HEARTBEATS_MAX = 500;

export interface History {
  readonly id: string;
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly kind: HistoryKind;
  readonly bytes: number;
  readonly objects: number;
  readonly encryption: Encryption;
  readonly bases: readonly BaseManifest[];
  /** Both ends are restorable, and so is everything between them. Oldest first. */
  readonly periods: readonly Period[];
  /** The stretches between periods, and after the last one, that cannot be restored. */
  readonly gaps: readonly Period[];
  /** Where the clock went back: from the last point before each step to the first one after it. */
  readonly clockSteps: readonly Period[];
  /** Where an outage of a standby may begin (`outages.ts`). Absent if there is no such place. */
  readonly outageStarts?: readonly Point[];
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

/**
 * A history for which `isNeededWhole` is false is listed narrowly, from its newest base on. Its ID, bases, end, the end
 * of its last period, `isEndDamaged` and the lineage are then the same. Its other fields cover only that stretch.
 */
export async function listArchive(
  archive: Archive,
  onProgress?: (text: string) => void,
  isNeededWhole: (history: string) => boolean = () => true,
): Promise<Catalog> {
  const histories: History[] = [];
  const outlines: Outline[] = [];
  const foreign: string[] = [];
  let listed = 0;
  const onObject = (): void => onProgress?.(`listing: ${listed++} objects`);
  const read = async ({ id }: { readonly id: string }) => {
    const early = isNeededWhole(id) ? undefined : await readOutline(archive, id, foreign);
    const [history] = await listHistory(archive, id, { foreign, onObject, narrowTo: early?.tip });
    return { history, outline: early ?? (await readOutline(archive, id, foreign)) };
  };
  const folders: { id: string; bytes: number }[] = [];
  for (const id of await archive.store.folders(ROOT)) {
    if (parseHistoryId(id) === undefined) foreign.push(`${ROOT}${id}/`);
    else folders.push({ id, bytes: 0 });
  }
  for await (const { history, outline } of prefetched(folders, read)) {
    if (history !== undefined) histories.push(history);
    // The history's listing decides what is restorable: a base may have been completed between the two.
    const isCandidate = history !== undefined && (history.periods.length > 0 || history.isEndDamaged);
    if (outline !== undefined) outlines.push({ ...outline, isCandidate });
  }
  const problems = (await archive.store.folders("")).flatMap((name) => {
    const format = Number(/^format-(\d+)$/.exec(name)?.[1]);
    return format > FORMAT ? `${name}/: ${newerFormat(format)}` : [];
  });
  return { histories, foreign: foreign.sort(), problems, lineage: lineageOf(outlines) };
}

/** Lists every history narrowly: enough to find and restore the newest state. */
export function listEnds(archive: Archive, onProgress?: (text: string) => void): Promise<Catalog> {
  return listArchive(archive, onProgress, () => false);
}

/** Lists whole only the histories that `--history` may mean, which without it are all. */
export function listNamed(
  archive: Archive,
  name: string | undefined,
  onProgress?: (text: string) => void,
): Promise<Catalog> {
  return listArchive(archive, onProgress, (id) => id.includes(name ?? ""));
}

/** Whether the archive never held anything restorable. A damaged archive is not empty. */
export function isEmpty({ histories, problems }: Catalog): boolean {
  return problems.length === 0 && histories.every((history) => history.periods.length + history.problems.length === 0);
}

/** Rejects if the store is unreachable. */
export async function isArchiveEmpty(archive: Archive): Promise<boolean> {
  return isEmpty(await listEnds(archive));
}

interface Listing {
  readonly foreign: string[];
  readonly onObject: () => void;
  /** The history's last segment, for a narrow listing. */
  readonly narrowTo: SegmentName | undefined;
}

async function listLog(archive: Archive, id: string, { foreign, onObject, narrowTo }: Listing) {
  const { files, floor } = await archive.baseFiles(id);
  // Not a base after the last segment: the listing must include that segment.
  const manifests = files.filter(
    (file) => file.key.endsWith(".manifest") && narrowTo && comparePositions(file, narrowTo) <= 0,
  );
  const start = (await archive.firstGoodBase(manifests.reverse(), files)) ?? floor;
  const log = { start, coverage: new Coverage(), survey: new EncryptionSurvey(), bytes: 0, objects: 0 };
  let heartbeats = 0;
  for await (const segment of archive.segments(id, start, foreign)) {
    if (segment.afterIndex === narrowTo?.index && segment.timeMs < narrowTo.timeMs && ++heartbeats > HEARTBEATS_MAX) {
      log.coverage.add(narrowTo);
      break;
    }
    log.coverage.add(segment);
    log.survey.add(segment);
    log.bytes += segment.bytes;
    log.objects++;
    onObject();
  }
  return log;
}

/** Empty if the folder holds no object of ours. */
async function listHistory(archive: Archive, id: string, listing: Listing): Promise<History[]> {
  const { start, coverage, survey, bytes, objects } = await listLog(archive, id, listing);
  // After the log: a member may be writing, and a segment must not seem to have lost a base that was just completed.
  const { bases, unusable, floor } = await archive.bases(id, listing.foreign);
  const firstIndex = Math.max(floor.index, start.index);
  const periods = coverage.periods(bases.filter((base) => comparePositions(base, start) >= 0));
  const last = periods.at(-1)?.to;
  const ends = [...unusable.map((base) => ({ ...base, revision: 0 })), coverage.end ?? [], last ?? []].flat();
  if (ends.length === 0) return [];
  const end = {
    ...pointOf(ends.sort(comparePositions).at(-1)!),
    revision: Math.max(...ends.map((each) => each.revision)),
  };
  const losses = coverage
    .losses([...bases, ...unusable].sort(comparePositions), firstIndex)
    .filter(({ index }) => index >= firstIndex)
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
      encryption: await survey.result(archive, bases),
      bases,
      periods,
      gaps,
      clockSteps: coverage.clockSteps,
      ...(coverage.outageStarts.length === 0 ? {} : { outageStarts: coverage.outageStarts }),
      end,
      problems: damage.map(({ problem }) => problem),
      isEndDamaged: damage.some(({ index }) => index > (last?.index ?? -1)),
    },
  ];
}

export type Encryption = "all" | "partial" | "none";

/**
 * Finds out how much of a history is encrypted. A process never changes its recipients, so one object of each tells.
 */
class EncryptionSurvey {
  /** By writer. The last segment stands in for a first one that is damaged or has vanished. */
  readonly #samples: Map<string, [first: StoredSegment, last: StoredSegment]> = new Map();

  add(segment: StoredSegment): void {
    const writer = shipperOf(segment);
    this.#samples.set(writer, [this.#samples.get(writer)?.[0] ?? segment, segment]);
  }

  async result(archive: Archive, bases: readonly BaseManifest[]): Promise<Encryption> {
    const found = new Set<boolean | undefined>(bases.map(({ isEncrypted }) => isEncrypted));
    const unknown = [...this.#samples]
      .filter(([writer]) => !bases.some(({ key }) => key.endsWith(`-${writer}.manifest`)))
      .map(([, samples]) => ({ samples, bytes: samples[0].bytes }));
    for await (const each of prefetched(unknown, ({ samples }) => areEncrypted(archive, samples))) found.add(each);
    if (!found.has(true)) return "none";
    return found.has(false) ? "partial" : "all";
  }
}

async function areEncrypted(archive: Archive, samples: readonly StoredSegment[]): Promise<boolean | undefined> {
  for (const sample of samples) {
    const segments = await orObjectError(archive.readSegments(sample));
    if (!(segments instanceof ObjectError)) return segments.every(({ header }) => header.isEncrypted);
  }
  return undefined;
}
