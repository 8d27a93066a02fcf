/**
 * Uses the WAL to catch up lagging members. A leader sends them entries from its WAL, and every member keeps the
 * segments that they need.
 */

import { SEGMENT_BYTES } from "../../disk/wal/wal-options.ts";
import { payloadsSize } from "../../raft/entry-size.ts";
import { DEFAULT_CATCHUP_ENTRIES } from "../config/member-config.ts";
import type { MemberHost } from "../member-host.ts";
import type { MemberParts } from "../member-parts.ts";
import { catchUpLimits, type DatabaseTrust, segmentsToKeep } from "./catch-up-rules.ts";
import { NeededEntries } from "./needed-entries.ts";
import { WalEntries } from "./wal-entries.ts";

type CatchUpHost = Pick<MemberHost, "damage" | "features" | "node" | "state">;
type Parts = Pick<MemberParts, "raft" | "config" | "logger" | "metrics" | "fileSystem" | "dirs">;

export class WalCatchUp {
  readonly needed: NeededEntries = new NeededEntries();
  readonly entries: WalEntries;
  readonly #member: CatchUpHost;
  readonly #parts: Parts;
  /** The peak size of the database since the last time that no member lagged. */
  #peakBytes = 0;
  #trustAtLastTick: DatabaseTrust = "trusted";

  /** `loaded` is called when a WAL read has finished, so that Raft can resume replication to the waiting follower. */
  constructor(member: CatchUpHost, parts: Parts, loaded: () => void) {
    const { raft, config, logger, metrics } = parts;
    this.#member = member;
    this.#parts = parts;
    this.entries = new WalEntries({
      history: raft.wal.history,
      storage: raft.storage,
      logger,
      limits: () =>
        catchUpLimits({
          trust: this.#trust,
          catchupEntries: config.snapshotCatchupEntries,
          isLowered: config.snapshotCatchupEntries < DEFAULT_CATCHUP_ENTRIES,
          databaseBytes: member.state.backend.sizeBytes,
          peakBytes: this.#peakBytes,
          quotaBytes: config.quotaBackendBytes,
        }),
      followsSnapshot: (follower) => this.needed.followsSnapshot(follower),
      loaded,
      sent: (entries) => {
        metrics.disk.walServedBytes += payloadsSize(entries);
      },
    });
  }

  tick(): void {
    const { node, state } = this.#member;
    const firstIndex = this.#parts.raft.storage.firstIndex();
    this.needed.update(node, firstIndex);
    const allCaughtUp = this.needed.index + 1 >= firstIndex;
    this.#peakBytes = Math.max(allCaughtUp ? 0 : this.#peakBytes, state.backend.sizeBytes);
    if (this.#trust !== this.#trustAtLastTick) this.entries.searchAgain();
    this.#trustAtLastTick = this.#trust;
    this.entries.tick();
  }

  get #trust(): DatabaseTrust {
    const { damage, features } = this.#member;
    return damage.database !== undefined ? "unusable" : features.proof.isUnproven ? "doubtful" : "trusted";
  }

  /** Returns how many WAL segments a purge must keep: --max-wals, or more if a member lags. Rejects with FileError. */
  async segmentsToKeep(): Promise<number> {
    const { raft, config, metrics, fileSystem, dirs } = this.#parts;
    const segments = await raft.wal.history.segments();
    const freeDiskBytes = (await fileSystem.availableBytes?.(dirs.wal)) ?? Number.POSITIVE_INFINITY;
    const count = segmentsToKeep({
      segments,
      segmentsMin: config.maxWals,
      neededIndex: this.needed.index,
      lastIndex: raft.wal.lastIndex,
      catchupEntries: config.snapshotCatchupEntries,
      databaseBytes: this.#member.state.backend.sizeBytes,
      freeDiskBytes,
      segmentBytes: config.walSegmentBytes ?? SEGMENT_BYTES,
    });
    const kept = segments.slice(segments.length - count);
    this.needed.purgedBefore(kept[0]?.index ?? 0);
    metrics.disk.walKeptBytes = kept.slice(0, -config.maxWals).reduce((sum, { bytes }) => sum + bytes, 0);
    return Math.max(count, config.maxWals);
  }
}
