/**
 * The keys of an archive (docs/internals/backup-format.md). Names sort by Raft index, then by time, and say enough to
 * compute the restorable periods without reading any segment.
 *
 *   format-1/HISTORY/base/INDEX-TIME-WRITER.db.gz[.age]    a snapshot
 *   format-1/HISTORY/base/INDEX-TIME-WRITER.manifest       its description, written last
 *   format-1/HISTORY/base/INDEX-TIME.expired               everything that sorts before this is expired
 *   format-1/HISTORY/log/A/B/INDEX-TIME-AFTER-START-REVISION-ANCHOR-WRITER-(r|p).seg
 */
import type { Random } from "../../io/random.ts";

export const FORMAT = 1;
export const ROOT = "format-1/";

/** Clocks that differ by more than this disagree. A smaller step back is hidden, so that times do not decrease. */
export const CLOCK_TOLERANCE_MS = 5000;

/** Orders the objects of a history. */
export interface Position {
  readonly index: number;
  /** Unix milliseconds. */
  readonly timeMs: number;
}

/** A state of the cluster: all entries up to `index` were applied by `timeMs`. */
export interface Point extends Position {
  readonly revision: number;
}

/** A segment holds the entries after `afterIndex`, up to its point. A heartbeat holds none. */
export interface SegmentName extends Point {
  readonly afterIndex: number;
  /** The index since which the log was shipped without a gap. */
  readonly startIndex: number;
  /** Identifies the log at `index`: see `entries.ts`. */
  readonly anchor: string;
  readonly writer: string;
  /** False while the first base since `startIndex` was still pending. */
  readonly isRestorable: boolean;
}

/** A `log` history is shipped by members, a `snapshots` history by `etcdctl backup run`. */
export type HistoryKind = "log" | "snapshots";

const HISTORY = /^\d{8}T\d{6}Z-([0-9a-f]{1,16})-(log|snapshots)-[0-9a-f]{8}$/;
const SEGMENT = /\/(\d{16})-(\d{13})-(\d+)-(\d+)-(\d+)-([0-9a-f]+)-([0-9a-f.]+)-([rp])\.seg$/;
const BASE_FILE = /^(\d{16})-(\d{13})(?:-[0-9a-f.]+\.(?:manifest|db\.gz|db\.gz\.age)|\.expired)$/;

/** History IDs sort by creation: the time is raised above that of the ID `after`, whatever the clock says. */
export function newHistoryId(clusterId: bigint, kind: HistoryKind, timeMs: number, random: Random, after = ""): string {
  const afterMs = Date.parse(after.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ).*/, "$1-$2-$3:$4:$5")) || 0;
  const time = new Date(Math.max(timeMs, afterMs + 1000)).toISOString().replace(/[-:]|\.\d+/g, "");
  return `${time}-${clusterId.toString(16)}-${kind}-${randomHex(random)}`;
}

export function parseHistoryId(id: string): { readonly clusterId: string; readonly kind: HistoryKind } | undefined {
  const match = HISTORY.exec(id);
  return match === null ? undefined : { clusterId: match[1]!, kind: match[2] as HistoryKind };
}

/** Differs for each process, so that two copies of one member never write the same key. */
export function newWriterId(memberId: bigint, random: Random): string {
  return `${memberId.toString(16)}.${randomHex(random)}`;
}

export function memberOfWriter(writer: string): bigint {
  return BigInt(`0x0${writer.split(".", 1)[0]}`);
}

/** The WRITER of a merged segment: that of its parts, and the random digits of the process that merged them. */
export function mergedWriterId(part: SegmentName, merger: string): string {
  return `${part.writer}.${merger.split(".").at(-1)}`;
}

export function isMerged({ writer }: SegmentName): boolean {
  return writer.indexOf(".") !== writer.lastIndexOf(".");
}

/** The process that shipped the entries. */
export function shipperOf({ writer }: SegmentName): string {
  return writer.split(".", 2).join(".");
}

export function randomHex(random: Random): string {
  return Buffer.from(random.bytes(4)).toString("hex");
}

export function comparePositions(a: Position, b: Position): number {
  return a.index - b.index || a.timeMs - b.timeMs;
}

/** Whether the clock went back between two times that are in the order of the log. */
export function isStepBack({ previousMs, timeMs }: { readonly previousMs: number; readonly timeMs: number }): boolean {
  return timeMs < previousMs - CLOCK_TOLERANCE_MS;
}

/** The time to record after `previousMs`. It decreases only if the clock went back. */
export function nextTimeMs(times: { readonly previousMs: number; readonly timeMs: number }): number {
  return isStepBack(times) ? times.timeMs : Math.max(times.timeMs, times.previousMs);
}

export function pointOf({ index, timeMs, revision }: Point): Point {
  return { index, timeMs, revision };
}

function positionText({ index, timeMs }: Position): string {
  return `${String(index).padStart(16, "0")}-${String(timeMs).padStart(13, "0")}`;
}

export function baseFolder(history: string): string {
  return `${ROOT}${history}/base/`;
}

/** The start of the keys of a base or an expiry marker. */
export function basePrefix(history: string, position: Position): string {
  return baseFolder(history) + positionText(position);
}

/** Undefined for a foreign file. */
export function parseBaseKey(history: string, key: string): Position | undefined {
  const match = BASE_FILE.exec(key.slice(baseFolder(history).length));
  return match === null ? undefined : { index: Number(match[1]), timeMs: Number(match[2]) };
}

export function logFolder(history: string): string {
  return `${ROOT}${history}/log/`;
}

/** Sorts just before the segments that end at `position`. */
export function segmentPrefix(history: string, position: Position): string {
  const text = positionText(position);
  return `${logFolder(history)}${text.slice(0, 9)}/${text.slice(9, 12)}/${text}`;
}

export function segmentKey(history: string, name: SegmentName): string {
  const { afterIndex, startIndex, revision, anchor, writer, isRestorable } = name;
  const fields = [afterIndex, startIndex, revision, anchor, writer, isRestorable ? "r" : "p"];
  return `${segmentPrefix(history, name)}-${fields.join("-")}.seg`;
}

/** Undefined for a foreign file. */
export function parseSegmentKey(history: string, key: string): SegmentName | undefined {
  const match = SEGMENT.exec(key);
  if (match === null) return undefined;
  const name = {
    index: Number(match[1]),
    timeMs: Number(match[2]),
    afterIndex: Number(match[3]),
    startIndex: Number(match[4]),
    revision: Number(match[5]),
    anchor: match[6]!,
    writer: match[7]!,
    isRestorable: match[8] === "r",
  };
  return segmentKey(history, name) === key ? name : undefined;
}

/** A heartbeat 1 ms after the segment before it: that is how a standby says that an outage follows (`outages.ts`). */
export function announcesOutage(name: SegmentName, previous: Position): boolean {
  return name.afterIndex === name.index && name.index === previous.index && name.timeMs === previous.timeMs + 1;
}
