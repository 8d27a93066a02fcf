/**
 * Lineage notes: what a history continues, and which other histories it supersedes (docs/internals/backup-format.md).
 *
 *   format-1/HISTORY/lineage/SEQUENCE-RANDOM.note
 *
 * A note's sequence number is above that of every note that its author saw, so notes are ordered without a clock.
 */
import type { Random } from "../../io/random.ts";
import { type Point, ROOT, randomHex } from "../archive/object-names.ts";

/** One history supersedes another, unless that one has gone on since. */
export interface Claim {
  readonly history: string;
  /** An `ancestor` is on the same line of descent. A `twin` is the other kind of backup of the same cluster. */
  readonly relation: "ancestor" | "twin" | "rejected";
  /** The end of the superseded history when the claim was made. */
  readonly end: Point;
  /** The claim lapses at any later object, or only at a later revision. */
  readonly lapsesOn: "object" | "revision";
  /** Nothing proves that the claimant has this history's data. */
  readonly isUncertain?: true;
}

/** The position that a restore or a recovery continues. */
export interface Parent {
  readonly history: string;
  readonly index: number;
  readonly revision: number;
}

/** A history, and the process that wrote its last segment. */
export interface Shipment {
  readonly history: string;
  readonly writer: string;
}

export interface Note {
  /**
   * `origin` precedes a history's first segment, `choice` is an operator's decision, and `duplicate` names histories
   * whose log this one contains. `damaged` stands for a note that cannot be read.
   */
  readonly kind: "origin" | "choice" | "duplicate" | "damaged";
  readonly sequence: number;
  readonly claims: readonly Claim[];
  readonly parent?: Parent | undefined;
  readonly beganEmpty?: true | undefined;
  /** Histories that were seen to hold one log, this one among them. One process never ships two different logs. */
  readonly sameLog?: readonly Shipment[] | undefined;
}

const NOTE = /^(\d{10})-[0-9a-f]{8}\.note$/;

export function noteFolder(history: string): string {
  return `${ROOT}${history}/lineage/`;
}

export function newNoteName({ sequence }: Note, random: Random): string {
  return `${String(sequence).padStart(10, "0")}-${randomHex(random)}.note`;
}

/** The sequence number in a note's key; undefined for a foreign file. */
export function parseNoteKey(history: string, key: string): number | undefined {
  const match = NOTE.exec(key.slice(noteFolder(history).length));
  return match === null ? undefined : Number(match[1]);
}
