/**
 * How far a watch has got, and so where it resumes on a new stream. The client, etcdctl and the gRPC proxy all use it.
 *
 * Invariant: every event below `nextRevision` has been received or skipped on purpose, and none at or above it has.
 */
import type { WatchResponse } from "../../base/proto/generated/rpc.ts";

export interface Rollback {
  /** The watch resumes after this revision, which the cluster once had. */
  readonly seenRevision: number;
  /** The member's revision when it recreated the watch. */
  readonly createdRevision: number;
}

export class WatchPosition {
  /** The first key of the watched range. */
  readonly key: Uint8Array;
  #nextRevision: number;
  #revision = 0;
  /** The highest revision that the cluster has reported to this watch. A start revision may lie in the future. */
  #knownRevision = 0;

  /** With the start revision 0, the watch starts after the revision at which it is first created. */
  constructor(key: Uint8Array, startRevision: number) {
    this.key = key;
    this.#nextRevision = startRevision;
  }

  /** The start revision of the next create request. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /** The last revision that the watch has passed, or 0. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Records that a member at this revision has created the watch. Returns a suspected rollback if the watch has seen a
   * later revision. The member may only be lagging, so rollback-check.ts decides.
   */
  onCreated(createdRevision: number): Rollback | undefined {
    const seenRevision = Math.min(this.#knownRevision, this.#nextRevision - 1);
    this.#know(createdRevision);
    if (this.#nextRevision === 0) this.advancePast(createdRevision);
    // A proxy that has no revision to report sends 0.
    return createdRevision >= seenRevision || createdRevision === 0 ? undefined : { seenRevision, createdRevision };
  }

  /** Records a whole response with events, or a progress notification. The header may be ahead of the last event. */
  onResponse({ header, events }: WatchResponse): void {
    const revision = header?.revision ?? 0;
    this.#know(revision);
    this.advancePast(events.at(-1)?.kv?.modRevision ?? revision);
  }

  /** Records that there are no more events up to this revision. Returns false if the watch is further ahead. */
  advancePast(revision: number): boolean {
    if (revision + 1 < this.#nextRevision) return false;
    this.#know(revision);
    this.#revision = revision;
    this.#nextRevision = revision + 1;
    return true;
  }

  /** Moves the watch to another start revision, such as the oldest one after a compaction. */
  restartAt(startRevision: number): void {
    this.#nextRevision = startRevision;
  }

  /** Continues after a rollback, and forgets the revisions that the cluster has lost. */
  rewind({ createdRevision }: Rollback): void {
    this.#revision = this.#knownRevision = createdRevision;
    this.#nextRevision = createdRevision + 1;
  }

  #know(revision: number): void {
    this.#knownRevision = Math.max(this.#knownRevision, revision);
  }
}
