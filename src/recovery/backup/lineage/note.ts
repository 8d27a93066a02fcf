/**
 * Lineage notes record which backup history a history continues, and which other histories it supersedes
 * (docs/internals/backup-format.md).
 *
 *   format-1/HISTORY/lineage/SEQUENCE-RANDOM.note
 *
 * A note's sequence number is higher than that of every note its author saw, so notes are ordered without a clock.
 */

import type { Random } from "../../../base/io/random.ts";
import { ROOT } from "../../../etcd/member/config/archive-url.ts";
import { type Point, randomHex } from "../archive/object-names.ts";

/** States that the note's backup history supersedes `history`. The claim lapses if `history` grows afterwards. */
export interface Claim {
  readonly history: string;
  /**
   * An `ancestor` is in the same lineage. A `twin` is the other kind of backup (log or snapshots) of the same cluster.
   * A `rejected` history was discarded by a restore or an operator's choice.
   */
  readonly relation: "ancestor" | "twin" | "rejected";
  /** The end of the superseded history when the claim was made. */
  readonly end: Point;
  /**
   * When the claim lapses: as soon as the superseded history gets any later object, or only when it gets a later
   * revision.
   */
  readonly lapsesOn: "object" | "revision";
  /** Set if there is no proof that the claiming history contains the superseded history's data. */
  readonly isUncertain?: true;
}

/** The position in a backup history that a restore or a recovery started from. */
export interface Parent {
  readonly history: string;
  readonly index: number;
  readonly revision: number;
}

/** A backup history, and the ID of the process (the "writer") that uploaded its last entries. */
export interface Shipment {
  readonly history: string;
  readonly writer: string;
}

export interface Note {
  /**
   * An `origin` note is written before a backup history's first object. A `choice` is an operator's decision. A
   * `duplicate` note names histories whose log this history contains. `damaged` is a placeholder for an unreadable
   * note.
   */
  readonly kind: "origin" | "choice" | "duplicate" | "damaged";
  readonly sequence: number;
  readonly claims: readonly Claim[];
  readonly parent?: Parent | undefined;
  readonly beganEmpty?: true | undefined;
  /** The revision that a restore has set, if the cluster had taken no write when this history began. */
  readonly restoredRevision?: number | undefined;
  /**
   * Backup histories, including this one, that were seen to hold the same Raft log. That stays true while their writers
   * are unchanged, because a process never uploads two different logs.
   */
  readonly sameLog?: readonly Shipment[] | undefined;
}

const NOTE = /^(\d{10})-[0-9a-f]{8}\.note$/;

export function noteFolder(history: string): string {
  return `${ROOT}${history}/lineage/`;
}

export function newNoteName({ sequence }: Note, random: Random): string {
  return `${String(sequence).padStart(10, "0")}-${randomHex(random)}.note`;
}

/** Returns the sequence number in a note's key. Undefined if the key is not in the archive's naming scheme. */
export function parseNoteKey(history: string, key: string): number | undefined {
  const match = NOTE.exec(key.slice(noteFolder(history).length));
  return match === null ? undefined : Number(match[1]);
}
