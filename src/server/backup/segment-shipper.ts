/** Writes segments: new entries, heartbeats, and the first segment of a history or after a gap. */
import { anchorAfter, encodeEntries } from "../../backup/archive/entries.ts";
import type { Mark } from "../../backup/archive/envelope.ts";
import { newHistoryId, pointOf } from "../../backup/archive/object-names.ts";
import type { Entry } from "../../core/raft/types.ts";
import { minLeaseTtlSeconds } from "../member-config.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { BaseKeeper } from "./base-keeper.ts";
import type { HistoryTracker, Tip } from "./history-tracker.ts";

export class SegmentShipper {
  readonly #parts: BackupParts;
  readonly #tracker: HistoryTracker;
  readonly #bases: BaseKeeper;
  /** The revision of the last compaction whose hash was shipped. */
  #hashedRevision = 0;

  constructor(parts: BackupParts, tracker: HistoryTracker, bases: BaseKeeper) {
    this.#parts = parts;
    this.#tracker = tracker;
    this.#bases = bases;
  }

  /** Ships up to the entry that is the last one now. Resolves to false if the member lacks the next entry. */
  async shipEntries(): Promise<boolean> {
    const { log, tuning } = this.#parts;
    const { lastIndex } = log;
    for (let tip = this.#tracker.tip!; tip.index < lastIndex; tip = this.#tracker.tip!) {
      const entries = await log.read(tip.index + 1, tuning.segmentBytes);
      if (entries.length === 0) return false;
      await this.#put(tip, entries, log.marks.between(tip, entries.at(-1)!.index));
    }
    return true;
  }

  /** Records that nothing has changed. Only a quorum can tell an idle cluster from a member that is cut off. */
  async heartbeat(): Promise<void> {
    const { member, log } = this.#parts;
    const tip = this.#tracker.tip!;
    const timeMs = Math.max(Math.floor(member.clock.wallNow()), tip.timeMs + 1);
    await member.linearizableRead();
    if (member.appliedIndex === tip.index && log.lastIndex === tip.index)
      await this.#put(tip, [], [{ ...pointOf(log.marks.last!), timeMs }]);
  }

  /** Starts the log at the present state: after a gap in the current history, or in a new one. A base must follow. */
  async startAnew(): Promise<void> {
    const { member, log, writerId } = this.#parts;
    await member.linearizableRead();
    const before = this.#tracker.tip;
    const { index, revision } = log.marks.last!;
    const timeMs = Math.max(Math.floor(member.clock.wallNow()), (before?.timeMs ?? 0) + 1);
    const history = before?.history ?? newHistoryId(member.clusterId, "log", timeMs, member.random);
    const point = { index, timeMs, revision };
    const start = { ...point, history, afterIndex: index, startIndex: index, writer: writerId, isRestorable: false };
    await this.#put({ ...start, anchor: await log.anchorAt(index) }, [], [point]);
    if (before === undefined) member.logger.info("started a new backup history", { history });
    else if (index > before.index)
      member.logger.warn("the backup has a gap: this member no longer has the entries that were not shipped", {
        history,
        "after-revision": before.revision,
        "until-revision": revision,
      });
  }

  async #put(tip: Tip, entries: readonly Entry[], marks: readonly Mark[]): Promise<void> {
    const { member, writer, writerId } = this.#parts;
    const end = pointOf(marks.at(-1)!);
    const name = {
      ...tip,
      ...end,
      afterIndex: tip.index,
      anchor: anchorAfter(tip.anchor, entries),
      writer: writerId,
      isRestorable: this.#bases.leadsTo(tip, end.index),
    };
    // Replay does not read heartbeats.
    const known = entries.length === 0 ? [] : member.state.store.hashes.list();
    const hashes = known.filter(({ revision, isAmbiguous }) => revision > this.#hashedRevision && isAmbiguous !== true);
    const segment = {
      name,
      marks,
      hashes,
      previousAnchor: tip.anchor,
      minLeaseTtlSeconds: minLeaseTtlSeconds(member.config),
    };
    const encoded = encodeEntries(entries);
    const bytes = encoded.length;
    await writer.putSegment(tip.history, segment, encoded);
    this.#bases.logBytes += bytes;
    this.#hashedRevision = hashes.at(-1)?.revision ?? this.#hashedRevision;
    this.#tracker.advance(name);
  }
}
