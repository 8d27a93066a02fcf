/**
 * Builds the catalog of an archive: its backup histories and their restorable periods, as plain data. The catalog is
 * computed from the stored objects, and needs no private key.
 *
 * A backup history is one cluster's continuous series of database snapshots ("bases") and runs of Raft entries
 * ("segments"); a restore starts a new one. A base's manifest is a separate object that describes it. A "writer" is a
 * process that uploads to the archive.
 */

import { ROOT } from "../../../etcd/member/config/archive-url.ts";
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
  type SegmentName,
  shipperOf,
} from "./object-names.ts";

/** After this many heartbeats (empty segments) at the last index, a partial listing skips to the last segment. */
const HEARTBEATS_MAX = 500;

export interface History {
  readonly id: string;
  /** The cluster ID in hexadecimal. */
  readonly clusterId: string;
  readonly kind: HistoryKind;
  readonly bytes: number;
  readonly objects: number;
  readonly encryption: Encryption;
  readonly bases: readonly BaseManifest[];
  /** The restorable periods, oldest first. Both ends of a period are restorable, and so is every point between them. */
  readonly periods: readonly Period[];
  /** The intervals that cannot be restored: between periods, and after the last period. */
  readonly gaps: readonly Period[];
  /** The backward steps of the clock, each from the last point before the step to the first point after it. */
  readonly clockSteps: readonly Period[];
  /** The points at which a standby may have lost contact with its source (`outages.ts`). Absent if there are none. */
  readonly outageStarts?: readonly Point[];
  /** The newest state that any object refers to, restorable or not. */
  readonly end: Point;
  /** The missing and damaged objects that can be detected from object names and manifests. */
  readonly problems: readonly string[];
  /** True if one of the problems makes the newest state unrestorable. */
  readonly isEndDamaged: boolean;
}

export interface Catalog {
  /** The backup histories, oldest first. */
  readonly histories: readonly History[];
  /** Keys in the archive's folders that etcd-ts did not write. They are never read or removed. */
  readonly foreign: readonly string[];
  /** One message for each part of the archive that is in a newer format. */
  readonly problems: readonly string[];
  readonly lineage: Lineage;
}

/**
 * Lists the archive. A backup history for which `isNeededWhole` returns false is listed partially, from its newest base
 * on. That does not affect its ID, bases, end, the end of its last period, `isEndDamaged` or the lineage. Its other
 * fields cover only the listed part.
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
    // The listing decides whether the backup history is restorable, not the outline (the summary from `outline.ts`): a
    // base may have been completed between the two reads.
    const isCandidate = history !== undefined && (history.periods.length > 0 || history.isEndDamaged);
    if (outline !== undefined) outlines.push({ ...outline, isCandidate });
  }
  const problems = (await archive.store.folders("")).flatMap((name) => {
    const format = Number(/^format-(\d+)$/.exec(name)?.[1]);
    return format > FORMAT ? `${name}/: ${newerFormat(format)}` : [];
  });
  return { histories, foreign: foreign.sort(), problems, lineage: lineageOf(outlines) };
}

/** Lists each backup history only from its newest base on, which is enough to find and restore the newest state. */
export function listEnds(archive: Archive, onProgress?: (text: string) => void): Promise<Catalog> {
  return listArchive(archive, onProgress, () => false);
}

/**
 * Fully lists only the backup histories whose ID contains `name`, the value of --history. Without a name, lists all
 * fully.
 */
export function listNamed(
  archive: Archive,
  name: string | undefined,
  onProgress?: (text: string) => void,
): Promise<Catalog> {
  return listArchive(archive, onProgress, (id) => id.includes(name ?? ""));
}

/** True if the archive never held anything restorable. A damaged archive is not empty. */
export function isEmpty({ histories, problems }: Catalog): boolean {
  return problems.length === 0 && histories.every((history) => history.periods.length + history.problems.length === 0);
}

/** Lists the archive and applies {@link isEmpty}. Rejects if the store is unreachable. */
export async function isArchiveEmpty(archive: Archive): Promise<boolean> {
  return isEmpty(await listEnds(archive));
}

interface Listing {
  readonly foreign: string[];
  readonly onObject: () => void;
  /** For a partial listing, the last segment of the backup history. Undefined for a full listing. */
  readonly narrowTo: SegmentName | undefined;
}

async function listLog(archive: Archive, id: string, { foreign, onObject, narrowTo }: Listing) {
  const { files, floor } = await archive.baseFiles(id);
  // Ignore bases after the last segment, because the listing must include that segment.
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

/** Lists one backup history. Returns an empty array if its folder holds no backup object. */
async function listHistory(archive: Archive, id: string, listing: Listing): Promise<History[]> {
  const { start, coverage, survey, bytes, objects } = await listLog(archive, id, listing);
  // List the bases after the segments. A member may be writing, and in the other order a new segment could appear to
  // lack a base that was just completed.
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
 * Determines how much of a backup history is encrypted. A writer process never changes its recipients (encryption
 * keys), so one object per writer is enough.
 */
class EncryptionSurvey {
  /** Each writer's first and last segment. The last is read only if the first is damaged or has vanished. */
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
