/**
 * Finds the history that holds this member's log, and follows its end. Cluster ID, term and index repeat after a
 * restore, so only a matching anchor identifies a history. If several match, all members settle on the newest.
 */

import { UNKNOWN_ANCHOR } from "../../../backup/archive/entries.ts";
import type { SegmentName } from "../../../backup/archive/object-names.ts";
import { assert } from "../../../base/assert.ts";
import type { BackupParts } from "./backup-parts.ts";

/** In a calm cluster, the pause between searches for a newer history grows to this many surveys. */
const SEARCH_SURVEYS_MAX = 10;

/** The last segment of a history. */
export interface Tip extends SegmentName {
  readonly history: string;
}

export class HistoryTracker {
  /** Undefined until a matching history is found or begun. */
  tip: Tip | undefined;
  readonly #parts: BackupParts;
  readonly #rejected: Set<string> = new Set();
  /** The histories that could not be compared with the local log. */
  readonly #undecided: Set<string> = new Set();
  #surveyedMs: number | undefined;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  get knownTip(): Tip {
    assert(this.tip !== undefined, "a history was found or begun");
    return this.tip;
  }

  /** Another member may be able to continue a history that this one cannot judge. */
  get hasUndecided(): boolean {
    return this.#undecided.size > 0;
  }

  /** The history is known, or suspected, to go on with another log. */
  isRejected(history: string): boolean {
    return this.#rejected.has(history);
  }

  /** Resolves to whether another writer has made progress. */
  async poll(calmMs: number): Promise<boolean> {
    const { member, writer, tuning } = this.#parts;
    const sinceMs = member.clock.now() - (this.#surveyedMs ?? 0);
    const isSurveyDue = sinceMs >= tuning.surveyMs;
    const isSearchDue = isSurveyDue && sinceMs >= Math.min(calmMs / 2, SEARCH_SURVEYS_MAX * tuning.surveyMs);
    if ((this.tip === undefined || isSearchDue) && (await this.#survey())) return true;
    if (this.tip === undefined) return false;
    const { history } = this.tip;
    const newer = await writer.newestSegment(history, this.tip);
    if (newer === undefined) return false;
    // A copy of this cluster that keeps writing here would otherwise pass for our shipper for ever.
    if (isSurveyDue && (await this.compare(newer)) === "different") {
      this.abandon();
      return true;
    }
    this.advance({ ...newer, history });
    // One of our own is a put that took effect although it failed.
    return newer.writer !== this.#parts.writerId;
  }

  advance(tip: Tip): void {
    this.tip = tip;
    this.#parts.log.archived(tip.index);
  }

  /** The history has diverged from the local log. It is never written again. */
  abandon(): void {
    const { history } = this.knownTip;
    this.#parts.member.logger.warn("another cluster writes to the backup history; leaving it", { history });
    this.#rejected.add(history);
    this.tip = undefined;
  }

  /** Whether a segment ends in the local log. Judging one that is ahead of this member needs a quorum. */
  async compare(segment: SegmentName): Promise<"same" | "different" | "unknown"> {
    const { member, log } = this.#parts;
    if (segment.index > log.lastIndex) await member.linearizableRead();
    if (segment.index > Math.max(member.appliedIndex, log.lastIndex)) return "different";
    const own = await log.anchorAt(segment.index);
    if (own === UNKNOWN_ANCHOR || segment.anchor === UNKNOWN_ANCHOR) return "unknown";
    return own === segment.anchor ? "same" : "different";
  }

  /** Resolves to whether it switched to a newer history. */
  async #survey(): Promise<boolean> {
    const { member, writer } = this.#parts;
    const histories = await writer.histories(member.clusterId, "log");
    // The old majority may still be running, and writing to its history.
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
