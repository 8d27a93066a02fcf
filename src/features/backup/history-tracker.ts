/**
 * Finds the backup history that holds this member's Raft log, and tracks its newest segment. Cluster ID, term and index
 * can repeat after a restore, so a backup history is identified by its anchor at a given index
 * (`recovery/backup/archive/entries.ts`). If several backup histories match, all members choose the newest.
 */

import { assert } from "../../base/assert.ts";
import { UNKNOWN_ANCHOR } from "../../recovery/backup/archive/entries.ts";
import type { SegmentName } from "../../recovery/backup/archive/object-names.ts";
import type { BackupParts } from "./backup-parts.ts";

/**
 * While the shipper does not change, the delay between searches for a newer backup history grows to this multiple of
 * `surveyMs`.
 */
const SEARCH_SURVEYS_MAX = 10;

/** The newest segment of a backup history. */
export interface Tip extends SegmentName {
  readonly history: string;
}

export class HistoryTracker {
  /** The newest known segment. Undefined until a matching backup history is found or started. */
  tip: Tip | undefined;
  readonly #parts: BackupParts;
  readonly #rejected: Set<string> = new Set();
  /** The backup histories that could not be compared with the local Raft log. */
  readonly #undecided: Set<string> = new Set();
  #surveyedMs: number | undefined;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  get knownTip(): Tip {
    assert(this.tip !== undefined, "a history was found or begun");
    return this.tip;
  }

  /**
   * True if some backup history could not be compared with the local Raft log. Another member may be able to continue
   * it.
   */
  get hasUndecided(): boolean {
    return this.#undecided.size > 0;
  }

  /** Returns true if the backup history is known or suspected to continue with a different Raft log. */
  isRejected(history: string): boolean {
    return this.#rejected.has(history);
  }

  /**
   * Checks the archive for newer segments. Resolves to true if another writer has made progress. `undisturbedMs` is how
   * long the shipper has been unchanged.
   */
  async poll(undisturbedMs: number): Promise<boolean> {
    const { member, writer, tuning } = this.#parts;
    const sinceMs = member.clock.now() - (this.#surveyedMs ?? 0);
    const isSurveyDue = sinceMs >= tuning.surveyMs;
    const isSearchDue = isSurveyDue && sinceMs >= Math.min(undisturbedMs / 2, SEARCH_SURVEYS_MAX * tuning.surveyMs);
    if ((this.tip === undefined || isSearchDue) && (await this.#survey())) return true;
    if (this.tip === undefined) return false;
    const { history } = this.tip;
    const newer = await writer.newestSegment(history, this.tip);
    if (newer === undefined) return false;
    // Verify the segment periodically. A clone of this cluster that writes to the same backup history would otherwise
    // be mistaken for this cluster's shipper forever.
    if (isSurveyDue && (await this.compare(newer)) === "different") {
      this.abandon();
      return true;
    }
    this.advance({ ...newer, history });
    // A newer segment from this process is an upload that succeeded although it reported a failure.
    return newer.writer !== this.#parts.writerId;
  }

  advance(tip: Tip): void {
    this.tip = tip;
    this.#parts.log.archived(tip.index);
  }

  /** Leaves a backup history that has diverged from the local Raft log. This member never writes to it again. */
  abandon(): void {
    const { history } = this.knownTip;
    this.#parts.member.logger.warn("another cluster writes to the backup history; leaving it", { history });
    this.#rejected.add(history);
    this.tip = undefined;
  }

  /**
   * Compares a segment's last entry with the local Raft log. If the segment is ahead of this member, a linearizable
   * read comes first, which needs a quorum.
   */
  async compare(segment: SegmentName): Promise<"same" | "different" | "unknown"> {
    const { member, log } = this.#parts;
    if (segment.index > log.lastIndex) await member.linearizableRead();
    if (segment.index > Math.max(member.appliedIndex, log.lastIndex)) return "different";
    const own = await log.anchorAt(segment.index);
    if (own === UNKNOWN_ANCHOR || segment.anchor === UNKNOWN_ANCHOR) return "unknown";
    return own === segment.anchor ? "same" : "different";
  }

  /**
   * Searches the archive for a newer backup history that matches the local Raft log. Resolves to true if it switched to
   * one.
   */
  async #survey(): Promise<boolean> {
    const { member, writer } = this.#parts;
    const histories = await writer.histories(member.clusterId, "log");
    // After --force-new-cluster, reject all existing backup histories. The old majority may still be writing to one.
    if (member.config.forceNewCluster && this.#surveyedMs === undefined)
      for (const id of histories) this.#rejected.add(id);
    this.#surveyedMs = member.clock.now();
    for (const history of histories
      .filter((id) => id > (this.tip?.history ?? "") && !this.#rejected.has(id))
      .reverse()) {
      const segment = await writer.newestSegment(history);
      if (segment === undefined) continue;
      const comparison = await this.compare(segment);
      if (comparison === "same") {
        this.advance({ ...segment, history });
        return true;
      }
      if (comparison === "different") {
        this.#rejected.add(history);
        this.#undecided.delete(history);
      } else this.#undecided.add(history);
    }
    return false;
  }
}
