/**
 * The object keys of a backup archive (docs/internals/backup-format.md). Names sort by Raft index, then by time, and
 * say enough to compute the restorable periods without reading any segment.
 *
 *   format-1/HISTORY/base/INDEX-TIME-WRITER.db.gz[.age]    a snapshot
 *   format-1/HISTORY/base/INDEX-TIME-WRITER.manifest       its description, written last
 *   format-1/HISTORY/base/INDEX-TIME.expired               everything that sorts before this is expired
 *   format-1/HISTORY/log/A/B/INDEX-TIME-AFTER-START-REVISION-ANCHOR-WRITER-(r|p).seg
 */

import type { Random } from "../../../base/io/random.ts";
import { ROOT } from "../../../etcd/member/config/archive-url.ts";

export const FORMAT = 1;
/**
 * The tolerated difference between clocks. A smaller backward step is smoothed over, so that recorded times do not
 * decrease.
 */
export const CLOCK_TOLERANCE_MS = 5000;

/** The sort key of the objects in a backup history: Raft index, then time. */
export interface Position {
  readonly index: number;
  /** Unix time in milliseconds. */
  readonly timeMs: number;
}

/** A state of the cluster: all entries up to `index` were applied by `timeMs`. */
export interface Point extends Position {
  readonly revision: number;
}

/**
 * The fields of a segment's name. A segment holds the entries after `afterIndex`, up to and including `index`. A
 * segment without entries is a "heartbeat".
 */
export interface SegmentName extends Point {
  readonly afterIndex: number;
  /** The index from which the log was uploaded without a gap. */
  readonly startIndex: number;
  /** A hash that identifies the Raft log at `index` (see `entries.ts`). */
  readonly anchor: string;
  readonly writer: string;
  /** False if the first base since `startIndex` had not been uploaded yet. */
  readonly isRestorable: boolean;
}

/** Members write a `log` backup history continuously. `etcdctl backup run` writes a `snapshots` backup history. */
export type HistoryKind = "log" | "snapshots";

const HISTORY = /^\d{8}T\d{6}Z-([0-9a-f]{1,16})-(log|snapshots)-[0-9a-f]{8}$/;
const SEGMENT = /\/(\d{16})-(\d{13})-(\d+)-(\d+)-(\d+)-([0-9a-f]+)-([0-9a-f.]+)-([rp])\.seg$/;
const BASE_FILE = /^(\d{16})-(\d{13})(?:-[0-9a-f.]+\.(?:manifest|db\.gz|db\.gz\.age)|\.expired)$/;

/** The time with which a backup history's ID begins, or 0 if `id` is none. */
export function historyStartMs(id: string): number {
  return Date.parse(id.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ).*/, "$1-$2-$3:$4:$5")) || 0;
}

/**
 * Creates the ID of a new backup history. IDs sort by creation time. Even if the clock is behind, the new ID sorts
 * after the ID `after`.
 */
export function newHistoryId(clusterId: bigint, kind: HistoryKind, timeMs: number, random: Random, after = ""): string {
  const time = new Date(Math.max(timeMs, historyStartMs(after) + 1000)).toISOString().replace(/[-:]|\.\d+/g, "");
  return `${time}-${clusterId.toString(16)}-${kind}-${randomHex(random)}`;
}

export function parseHistoryId(id: string): { readonly clusterId: string; readonly kind: HistoryKind } | undefined {
  const match = HISTORY.exec(id);
  return match === null ? undefined : { clusterId: match[1]!, kind: match[2] as HistoryKind };
}

/** Creates a writer ID. It differs for each process, so that two copies of one member never write the same key. */
export function newWriterId(memberId: bigint, random: Random): string {
  return `${memberId.toString(16)}.${randomHex(random)}`;
}

export function memberOfWriter(writer: string): bigint {
  return BigInt(`0x0${writer.split(".", 1)[0]}`);
}

/**
 * Returns the writer ID of a merged segment: the writer ID of its parts, plus the random digits of the merging process.
 */
export function mergedWriterId(part: SegmentName, merger: string): string {
  return `${part.writer}.${merger.split(".").at(-1)}`;
}

export function isMerged({ writer }: SegmentName): boolean {
  return writer.indexOf(".") !== writer.lastIndexOf(".");
}

/** Returns the writer ID of the process that originally uploaded the entries, even for a merged segment. */
export function shipperOf({ writer }: SegmentName): string {
  return writer.split(".", 2).join(".");
}

export function randomHex(random: Random): string {
  return Buffer.from(random.bytes(4)).toString("hex");
}

export function comparePositions(a: Position, b: Position): number {
  return a.index - b.index || a.timeMs - b.timeMs;
}

/** True if the clock stepped back, by more than the tolerance, between two times that are in log order. */
export function isStepBack({ previousMs, timeMs }: { readonly previousMs: number; readonly timeMs: number }): boolean {
  return timeMs < previousMs - CLOCK_TOLERANCE_MS;
}

/**
 * Returns the time to record after `previousMs`. It is lower than `previousMs` only if the clock stepped back by more
 * than the tolerance.
 */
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

/** Returns the key prefix of the base, or the expiry marker, at this position. */
export function basePrefix(history: string, position: Position): string {
  return baseFolder(history) + positionText(position);
}

/** Parses a key in the base folder. Undefined if the key is not in the archive's naming scheme. */
export function parseBaseKey(history: string, key: string): Position | undefined {
  const match = BASE_FILE.exec(key.slice(baseFolder(history).length));
  return match === null ? undefined : { index: Number(match[1]), timeMs: Number(match[2]) };
}

export function logFolder(history: string): string {
  return `${ROOT}${history}/log/`;
}

/** Returns the key prefix of the segments that end at `position`. It sorts just before them. */
export function segmentPrefix(history: string, position: Position): string {
  const text = positionText(position);
  return `${logFolder(history)}${text.slice(0, 9)}/${text.slice(9, 12)}/${text}`;
}

export function segmentKey(history: string, name: SegmentName): string {
  const { afterIndex, startIndex, revision, anchor, writer, isRestorable } = name;
  const fields = [afterIndex, startIndex, revision, anchor, writer, isRestorable ? "r" : "p"];
  return `${segmentPrefix(history, name)}-${fields.join("-")}.seg`;
}

/** Parses a segment's key. Undefined if the key is not in the archive's naming scheme. */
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

/**
 * True for an empty segment that is dated 1 ms after the previous segment. A standby writes one to show when it lost
 * contact with its source (`outages.ts`).
 */
export function announcesOutage(name: SegmentName, previous: Position): boolean {
  return name.afterIndex === name.index && name.index === previous.index && name.timeMs === previous.timeMs + 1;
}
