/** Connects the WAL with the members that lag: a leader serves them from it, and every member keeps what they need. */
import { payloadsSize } from "../../../core/raft/entry-size.ts";
import { SEGMENT_BYTES } from "../../../storage/wal/wal-options.ts";
import { DEFAULT_CATCHUP_ENTRIES } from "../../config/member-config.ts";
import type { MemberHost } from "../member-host.ts";
import type { MemberParts } from "../member-parts.ts";
import { catchUpLimits, segmentsToKeep } from "./catch-up-rules.ts";
import { NeededEntries } from "./needed-entries.ts";
import { WalEntries } from "./wal-entries.ts";

type Member = Pick<MemberHost, "node" | "state">;
type Parts = Pick<MemberParts, "raft" | "config" | "logger" | "metrics" | "fileSystem" | "dirs">;

export class WalCatchUp {
  readonly needed: NeededEntries;
  readonly entries: WalEntries;
  readonly #member: Member;
  readonly #parts: Parts;
  /** The largest size of the database since all members were last level. */
  #peakBytes: number;

  /** `loaded`: Raft may go on with a follower that has waited for the disk. */
  constructor(member: Member, parts: Parts, loaded: () => void) {
    const { raft, config, logger, metrics } = parts;
    this.#member = member;
    this.#parts = parts;
    this.#peakBytes = 0;
    this.needed = new NeededEntries();
    this.entries = new WalEntries({
      history: raft.wal.history,
      storage: raft.storage,
      logger,
      limits: () =>
        catchUpLimits({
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
    const isLevel = this.needed.index + 1 >= firstIndex;
    this.#peakBytes = Math.max(isLevel ? 0 : this.#peakBytes, state.backend.sizeBytes);
    this.entries.tick();
  }

  /** How many segments a purge is to leave: --max-wals, or more for a member that lags. Rejects with FileError. */
  async segmentsToKeep(): Promise<number> {
    const { raft, config, metrics, fileSystem, dirs } = this.#parts;
    const segments = await raft.wal.history.segments();
    const freeDiskBytes = (await fileSystem.availableBytes?.(dirs.wal)) ?? Number.POSITIVE_INFINITY;
    const count = segmentsToKeep({
      segments,
      keptAnyway: config.maxWals,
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
