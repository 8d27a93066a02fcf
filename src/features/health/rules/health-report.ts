/**
 * What a member measures of itself and of its links, and tells its peers once per sample period (the heartbeat
 * interval, but at least 100 ms). A report holds only durations, shares, member IDs and flags.
 *
 *   | bytes   | what (big-endian)                                                       |
 *   |---------|-------------------------------------------------------------------------|
 *   | 1, 1, 1 | format (1), index into DISK_STATES, one bit for each of FLAGS           |
 *   | 1       | the number of links                                                     |
 *   | 8, 4    | `sentMs`, `periodMs`                                                    |
 *   | 4 each  | MEASURES, as floats                                                     |
 *   | 40 each | links: ID, `echoMs` (8 each), `slowSamples` and five floats (4 each)    |
 *
 * Bytes after the links are ignored, so that a later release can append to the format.
 */

import type { DiskState } from "../../../etcd/state/corruption/disk-state.ts";
import { DISK_STATES } from "../../../etcd/state/corruption/disk-state.ts";

/** What a member knows of itself without measuring. */
export interface MemberFacts {
  readonly disk: DiskState;
  readonly isOutOfSpace: boolean;
  readonly hasLeader: boolean;
  /** True if the member has finished starting, and is not stopping. */
  readonly isServing: boolean;
  /** True if the member has stopped keeping up, because too much waits for its WAL or its database. */
  readonly isBacklogFull: boolean;
  /** True during work that is expected to slow the member down: a defragmentation, or a bulk of writes. */
  readonly isWorkingHard: boolean;
  /** True if the member has recently given up the leadership because it was sick. */
  readonly isResting: boolean;
}

/** The measurements of `vitals-meter.ts`. Stalls and `logUsualMs` do not include the member's own delay. */
export interface Vitals {
  /** How long the oldest unfinished WAL write has been waiting. */
  readonly logStallMs: number;
  /** A duration that WAL writes have reached in three quarters of the last 30 samples. */
  readonly logUsualMs: number;
  /** The mean of those samples, as measured. */
  readonly logMeanMs: number;
  /** The longest WAL write in the last 70 samples, finished or not. */
  readonly logPeakMs: number;
  /** How long the current step of a database commit has been waiting. */
  readonly databaseStallMs: number;
  readonly databasePeakMs: number;
  /** The share of the last 10 sample periods by which the event loop was late, for any reason. */
  readonly lagShare: number;
  /**
   * The share of that time in which the process got less than a tenth of the CPU time that it wanted. Time in which
   * the scheduler gave it less than a twentieth counts twice.
   */
  readonly starvedShare: number;
  /** For how long it has been starved without a break, by the scheduler's own account. A pause does not count. */
  readonly queuedMs: number;
  /** The share of that time in which the process wanted to run and did not. */
  readonly cpuWaitShare: number;
  /** The share of that time in which it ran. */
  readonly cpuUseShare: number;
  /**
   * The share of a core that it could have had in the last 4 sample periods, whether or not it had that much to do: the
   * share of the CPU time that it wanted and got, but no more than its CPU limit.
   */
  readonly cpuSupplyShare: number;
}

/** The measurements of `link-meter.ts`. */
export interface Link {
  /** For how long no round trip has completed. */
  readonly silentMs: number;
  /** For how long round trips have completed without a long gap. */
  readonly upMs: number;
  /** The mean of the longest round trip in each of the last 20 samples. */
  readonly delayMs: number;
  /**
   * One bit for each of those samples, the newest lowest: set if a round trip took more than a sample period,
   * not counting the member's own delay. An outage is one sample.
   */
  readonly slowSamples: number;
  /** How often the link has become slow. Each time is forgotten gradually, over about a minute. */
  readonly slowSpells: number;
  /** The `sentMs` of the peer's latest report, or 0. With `heldMs`, it lets the peer time the round trip. */
  readonly echoMs: number;
  /** How long ago that report arrived. */
  readonly heldMs: number;
}

export interface HealthReport {
  /** The sender's monotonic time. */
  readonly sentMs: number;
  readonly periodMs: number;
  readonly facts: MemberFacts;
  readonly vitals: Vitals;
  /** By peer ID. */
  readonly links: ReadonlyMap<bigint, Link>;
}

const FORMAT = 1;
const FLAGS = ["isOutOfSpace", "hasLeader", "isServing", "isBacklogFull", "isWorkingHard", "isResting"] as const;
const MEASURES = [
  "logStallMs",
  "logUsualMs",
  "logMeanMs",
  "logPeakMs",
  "databaseStallMs",
  "databasePeakMs",
  "lagShare",
  "starvedShare",
  "queuedMs",
  "cpuWaitShare",
  "cpuUseShare",
  "cpuSupplyShare",
] as const;
const MEASURES_AT = 16;
const LINKS_AT = MEASURES_AT + 4 * MEASURES.length;
const LINK_BYTES = 40;
const LINKS_MAX = 255;

export const NO_VITALS: Vitals = {
  logStallMs: 0,
  logUsualMs: 0,
  logMeanMs: 0,
  logPeakMs: 0,
  databaseStallMs: 0,
  databasePeakMs: 0,
  lagShare: 0,
  starvedShare: 0,
  queuedMs: 0,
  cpuWaitShare: 0,
  cpuUseShare: 0,
  cpuSupplyShare: 1,
};

export const PLAIN_FACTS: MemberFacts = {
  disk: "intact",
  isOutOfSpace: false,
  hasLeader: true,
  isServing: true,
  isBacklogFull: false,
  isWorkingHard: false,
  isResting: false,
};

export function encodeReport({ sentMs, periodMs, facts, vitals, links }: HealthReport): Uint8Array {
  const count = Math.min(LINKS_MAX, links.size);
  const bytes = new Uint8Array(LINKS_AT + count * LINK_BYTES);
  const view = new DataView(bytes.buffer);
  bytes[0] = FORMAT;
  bytes[1] = DISK_STATES.indexOf(facts.disk);
  bytes[2] = FLAGS.reduce((bits, flag, i) => (facts[flag] ? bits | (1 << i) : bits), 0);
  bytes[3] = count;
  view.setFloat64(4, sentMs);
  view.setFloat32(12, periodMs);
  for (let i = 0; i < MEASURES.length; i++) view.setFloat32(MEASURES_AT + 4 * i, vitals[MEASURES[i]!]);
  let at = LINKS_AT;
  for (const [id, link] of links) {
    if (at === bytes.length) break;
    view.setBigUint64(at, id);
    view.setFloat64(at + 8, link.echoMs);
    view.setUint32(at + 16, link.slowSamples);
    view.setFloat32(at + 20, link.silentMs);
    view.setFloat32(at + 24, link.upMs);
    view.setFloat32(at + 28, link.delayMs);
    view.setFloat32(at + 32, link.heldMs);
    view.setFloat32(at + 36, link.slowSpells);
    at += LINK_BYTES;
  }
  return bytes;
}

/** Returns undefined for another format, and for bytes that are truncated or hold a negative or infinite number. */
export function decodeReport(bytes: Uint8Array): HealthReport | undefined {
  const [format, state = 0, bits = 0, count = 0] = bytes;
  const disk = DISK_STATES[state];
  if (format !== FORMAT || disk === undefined || bytes.length < LINKS_AT + count * LINK_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let isValid = true;
  const checked = (value: number): number => {
    isValid &&= value >= 0 && value !== Number.POSITIVE_INFINITY;
    return value;
  };
  const facts = { ...PLAIN_FACTS, disk };
  for (let i = 0; i < FLAGS.length; i++) facts[FLAGS[i]!] = (bits & (1 << i)) !== 0;
  const vitals = { ...NO_VITALS };
  for (let i = 0; i < MEASURES.length; i++) vitals[MEASURES[i]!] = checked(view.getFloat32(MEASURES_AT + 4 * i));
  const links = new Map<bigint, Link>();
  for (let at = LINKS_AT; at < LINKS_AT + count * LINK_BYTES; at += LINK_BYTES)
    links.set(view.getBigUint64(at), {
      silentMs: checked(view.getFloat32(at + 20)),
      upMs: checked(view.getFloat32(at + 24)),
      delayMs: checked(view.getFloat32(at + 28)),
      slowSamples: view.getUint32(at + 16),
      slowSpells: checked(view.getFloat32(at + 36)),
      echoMs: checked(view.getFloat64(at + 8)),
      heldMs: checked(view.getFloat32(at + 32)),
    });
  const report = { sentMs: checked(view.getFloat64(4)), periodMs: checked(view.getFloat32(12)), facts, vitals, links };
  return isValid ? report : undefined;
}
