/**
 * Keeps `member/wal-mark` up to date (ADR 0061). That file, the WAL mark, records how far the WAL has reached, so that
 * a later start can detect lost entries. A failed write leaves the previous mark, which is still valid.
 *
 * Once the member has caught up with a leader, this job also lifts the voting restrictions of a WAL that may have lost
 * entries. It then "claims" the data directory: it rewrites `member/identity`, so that later starts no longer treat the
 * directory as copied from elsewhere or put back from a file backup.
 */
import type { DoubtOptions } from "../../core/raft/doubt.ts";
import { LOST, type WalMark } from "../../core/start/markers.ts";
import { ignoreFileError } from "../../io/discard.ts";
import { claimDirectory, type MarkerLocation, overwriteWalMark, writeMarker } from "../../storage/marker-file.ts";
import type { Member } from "../member/member.ts";
import { type Job, timerJob } from "../member/upkeep/job.ts";

/** The interval between writes of the mark. If the process is killed, the mark is at most this much out of date. */
const WRITE_MS = 1000;
/**
 * The interval between fsyncs of the mark, and so how far out of date the mark can be after a power failure. It is long
 * because each fsync competes with the WAL's.
 */
const SYNC_MS = 10_000;
/**
 * The interval between rewrites of `member/identity`. They ensure that an older copy of the data directory is
 * recognized as such, even if it overwrites the files of a killed member in place.
 */
const CLAIM_MS = 60_000;

type MarkedMember = Pick<
  Member,
  | "appliedIndex"
  | "clock"
  | "config"
  | "consistentIndex"
  | "header"
  | "isStopping"
  | "logger"
  | "misplacement"
  | "node"
  | "ready"
  | "stored"
>;

export class WalMarkKeeper implements Job {
  readonly #location: MarkerLocation;
  readonly #member: MarkedMember;
  readonly #timer: Job;
  /**
   * True if the mark is not written at all. Under --unsafe-no-fsync it is only written to clear a recorded
   * `doubtIndex`, the note that the WAL may have lost entries.
   */
  readonly #isOff: boolean;
  #mark: WalMark;
  /** The mark that was written last. Undefined until this process has written the file. */
  #written: WalMark | undefined;
  #synced: WalMark | undefined;
  #syncedMs: number;
  /** When `member/identity` was last rewritten, and the mark at that time. Undefined until the member has caught up. */
  #claim: { readonly mark: WalMark | undefined; readonly timeMs: number } | undefined;
  /** The write in progress, or the most recent write. */
  #saving: Promise<void>;
  #isSaving: boolean;

  /** Must be called before the member processes any message from its peers. */
  constructor(
    location: MarkerLocation,
    member: MarkedMember,
    { mark, doubt }: { mark: WalMark; doubt?: DoubtOptions | undefined },
  ) {
    this.#location = location;
    this.#member = member;
    this.#timer = timerJob(member.clock, { periodMs: WRITE_MS, runsAtStart: true }, () => {
      if (!this.#isSaving) void this.#save(member.clock.now() - this.#syncedMs >= SYNC_MS);
    });
    this.#isOff = member.config.unsafeNoFsync && mark.doubtIndex === 0;
    this.#mark = mark;
    this.#written = this.#synced = undefined;
    this.#syncedMs = member.clock.now();
    this.#saving = Promise.resolve();
    this.#isSaving = false;
    this.#claim = undefined;
    member.node.doubt(doubt);
  }

  start(): void {
    const member = this.#member;
    this.#timer.start();
    // A ready member has applied an entry that it proposed in this run, so its Raft log has every earlier entry of the
    // leader.
    void member.ready.then(async () => {
      if (member.isStopping) return;
      member.node.doubt(undefined);
      if (this.#mark.doubtIndex > 0) {
        this.#mark = { ...this.#mark, doubtIndex: 0 };
        member.logger.info("this member has caught up with the leader, and votes again");
      }
      this.#claim = { mark: undefined, timeMs: Number.NEGATIVE_INFINITY };
      await this.#save(true);
    });
  }

  async stop(): Promise<void> {
    this.#claim &&= { mark: undefined, timeMs: Number.NEGATIVE_INFINITY };
    await Promise.all([this.#timer.stop(), this.#save(true)]);
  }

  /** Records that the WAL lacks entries that this member had acknowledged to the leader. */
  markLost(): Promise<void> {
    this.#mark = { ...this.#mark, heldIndex: LOST };
    return this.#save(true);
  }

  #save(syncs: boolean): Promise<void> {
    // Without fsync, the mark could survive a crash that loses the entries it refers to.
    if (!this.#member.config.unsafeNoFsync) this.#advance();
    this.#saving = this.#saving
      .then(() => this.#write(syncs))
      .then(() => this.#renewClaim())
      .catch(ignoreFileError);
    return this.#saving;
  }

  async #renewClaim(): Promise<void> {
    const { clock, misplacement } = this.#member;
    const claim = this.#claim;
    if (claim === undefined || misplacement !== undefined) return;
    if (claim.mark === this.#mark || clock.now() - claim.timeMs < CLAIM_MS) return;
    this.#claim = { mark: this.#mark, timeMs: clock.now() };
    await claimDirectory(this.#location);
  }

  #advance(): void {
    const { appliedIndex, header, stored } = this.#member;
    const lastIndex = stored.storage.lastIndex();
    const index = Math.min(appliedIndex, lastIndex);
    // Check the term too: a durable entry of an earlier term may be about to be overwritten by the entry that was
    // applied at that index.
    const isHeld = index > this.#mark.heldIndex && index >= stored.storage.firstIndex() - 1;
    if (isHeld && stored.storage.term(index) === header.raftTerm) this.#mark = { ...this.#mark, heldIndex: index };
    if (this.#mark.doubtIndex > 0) return;
    // The database that comes with the leader's snapshot may be ahead of that snapshot's index, and so ahead of the
    // WAL.
    const receivedIndex = this.#member.consistentIndex;
    if (receivedIndex > Math.max(lastIndex, this.#mark.receivedIndex)) this.#mark = { ...this.#mark, receivedIndex };
  }

  async #write(syncs: boolean): Promise<void> {
    const { clock, misplacement } = this.#member;
    const mark = this.#mark;
    if (this.#isOff || misplacement !== undefined || mark === (syncs ? this.#synced : this.#written)) return;
    this.#isSaving = true;
    try {
      if (this.#written === undefined) await writeMarker(this.#location, "walMark", mark);
      else await overwriteWalMark(this.#location, mark, { syncs });
      if (syncs || this.#written === undefined) [this.#synced, this.#syncedMs] = [mark, clock.now()];
      this.#written = mark;
    } finally {
      this.#isSaving = false;
    }
  }
}
