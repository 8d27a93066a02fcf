/**
 * Uploads backup segments: batches of new Raft entries, empty segments (heartbeats), and the segment that starts a
 * backup history or follows a gap.
 */

import { AlarmAction, AlarmRequest } from "../../base/proto/generated/rpc.ts";
import { minLeaseTtlSeconds } from "../../etcd/member/config/member-config.ts";
import type { Entry } from "../../etcd/raft/types.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import { anchorAfter, encodeEntries } from "../../recovery/backup/archive/entries.ts";
import type { Mark } from "../../recovery/backup/archive/envelope.ts";
import { isStepBack, nextTimeMs, pointOf } from "../../recovery/backup/archive/object-names.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { BaseKeeper } from "./base-keeper.ts";
import type { HistoryTracker, Tip } from "./history-tracker.ts";
import type { LineageKeeper } from "./lineage-keeper.ts";
import type { RunningTime } from "./running-time.ts";

/**
 * If a standby loses contact with its source cluster for less than this, the outage is not announced in the archive. A
 * restore to a time within the outage still warns.
 */
const OUTAGE_MS_MIN = 5000;

interface Dependencies {
  readonly tracker: HistoryTracker;
  readonly bases: BaseKeeper;
  readonly lineage: LineageKeeper;
  readonly runningTime: RunningTime;
}

export class SegmentShipper {
  readonly #parts: BackupParts;
  readonly #tracker: HistoryTracker;
  readonly #bases: BaseKeeper;
  readonly #lineage: LineageKeeper;
  readonly #runningTime: RunningTime;
  /** The revision of the last compaction whose hash was uploaded. */
  #hashedRevision = 0;

  constructor(parts: BackupParts, { tracker, bases, lineage, runningTime }: Dependencies) {
    this.#parts = parts;
    this.#tracker = tracker;
    this.#bases = bases;
    this.#lineage = lineage;
    this.#runningTime = runningTime;
  }

  /**
   * Uploads all entries that were applied before this call. Resolves to false if the member no longer has the next
   * entry.
   */
  async shipEntries(): Promise<boolean> {
    const { log, tuning } = this.#parts;
    const { lastIndex } = log;
    for (let tip = this.#tracker.knownTip; tip.index < lastIndex; tip = this.#tracker.knownTip) {
      const entries = await log.read(tip.index + 1, tuning.segmentBytes);
      if (entries.length === 0) return false;
      const all = log.marks.between(tip, entries.at(-1)!.index);
      const resumesAt = (mark: Mark, i: number): boolean => this.#endsOutage(mark, all[i - 1] ?? tip);
      if (resumesAt(all[0]!, 0)) await this.#put(tip, [], [{ ...pointOf(tip), timeMs: tip.timeMs + 1 }]);
      const next = all.findIndex((mark, i) => i > 0 && resumesAt(mark, i));
      const marks = next < 0 ? all : all.slice(0, next);
      await this.#put(this.#tracker.knownTip, entries.slice(0, marks.at(-1)!.index - tip.index), marks);
    }
    return true;
  }

  /**
   * Returns true if the time mark is the first after a standby lost contact with its source. Such a mark starts a new
   * segment, after a heartbeat that announces the outage (`announcesOutage`).
   */
  #endsOutage(mark: Mark, previous: Mark): boolean {
    const isStandby = this.#parts.member.features.source !== undefined;
    return isStandby && mark.isLate === true && mark.timeMs - previous.timeMs >= OUTAGE_MS_MIN;
  }

  /** True if the wall clock has jumped, or is behind the archive's newest time. A heartbeat is then due immediately. */
  get isClockOff(): boolean {
    const { timeMs, isAfterJump } = this.#parts.log.wallClock.read();
    return isAfterJump || isStepBack({ previousMs: this.#tracker.knownTip.timeMs, timeMs });
  }

  /**
   * Uploads an empty segment to record that nothing has changed. It first does a linearizable read, because only a
   * quorum can distinguish an idle cluster from a partitioned member.
   */
  async heartbeat(): Promise<void> {
    const { member, log } = this.#parts;
    const tip = this.#tracker.knownTip;
    const reading = log.wallClock.read();
    if (isStepBack({ previousMs: tip.timeMs, timeMs: reading.timeMs })) {
      // The clock was set back. Segment names sort by index and then by time, so a segment with an earlier time needs a
      // new Raft index. Get one by proposing a harmless request that lists the alarms.
      await member.proposer.request(RequestField.Alarm, AlarmRequest.encode({ action: AlarmAction.GET }));
      return;
    }
    await member.linearizableRead();
    if (member.appliedIndex !== tip.index || log.lastIndex !== tip.index) return;
    const mark = { ...pointOf(log.marks.last!), timeMs: Math.max(reading.timeMs, tip.timeMs + 1) };
    await this.#put(tip, [], [reading.isAfterJump ? { ...mark, isAfterJump: true } : mark]);
    if (log.lastIndex === tip.index) log.wallClock.recorded(reading);
  }

  /**
   * Starts uploading from the member's current state, either after a gap in the current backup history or in a new one.
   * A base must be uploaded afterwards.
   */
  async startFromCurrentState(): Promise<void> {
    const { member, log, writerId } = this.#parts;
    await member.linearizableRead();
    const before = this.#tracker.tip;
    const { index, revision } = log.marks.last!;
    const times = { previousMs: (before?.timeMs ?? 0) + 1, timeMs: log.wallClock.logTimeMs() };
    const timeMs = index === before?.index ? Math.max(times.timeMs, times.previousMs) : nextTimeMs(times);
    const point = { index, timeMs, revision };
    await member.state.backend.whenLogged;
    if (before !== undefined) await this.#runningTime.follow(before);
    const history = before?.history ?? (await this.#lineage.beginHistory(point));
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
    // The archive must not get ahead of this member's WAL, or its next start would suspect that entries were lost.
    await member.state.backend.whenLogged;
    await this.#runningTime.follow(tip);
    const end = pointOf(marks.at(-1)!);
    const name = {
      ...tip,
      ...end,
      afterIndex: tip.index,
      anchor: anchorAfter(tip.anchor, entries),
      writer: writerId,
      isRestorable: this.#bases.leadsTo(tip, end.index),
    };
    // Put compaction hashes only in segments with entries, because a restore does not read heartbeats.
    const known = entries.length === 0 ? [] : member.state.store.hashes.list();
    const hashes = known.filter(({ revision, isAmbiguous }) => revision > this.#hashedRevision && isAmbiguous !== true);
    const segment = {
      name,
      marks,
      hashes,
      previousAnchor: tip.anchor,
      runMs: this.#runningTime.ms,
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
