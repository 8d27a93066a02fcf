/**
 * Keeps `member/wal-mark` up to date (ADR 0061). That file, the WAL mark, records how far the WAL has reached, so that
 * a later start can detect lost entries. A failed write leaves the previous mark, which is still valid.
 *
 * Once the member has caught up with a leader, this job also "claims" the data directory: it records the files'
 * identities and the member's address, so that a later start can tell whether the data was copied or moved.
 */

import { ignoreFileError } from "../base/io/discard.ts";
import type { Feature } from "../etcd/member/feature.ts";
import type { Member } from "../etcd/member/member.ts";
import { type Job, timerJob } from "../etcd/member/upkeep/job.ts";
import { loadConsistentIndex } from "../etcd/state/apply/consistent-index.ts";
import type { WalMark } from "../etcd/state/apply/log-outline.ts";
import { RESTORE_TERM } from "../etcd/state/apply/log-outline.ts";
import { type MarkerLocation, overwriteWalMark, writeMarker } from "../recovery/markers/marker-file.ts";
import { claimDirectory } from "../recovery/markers/member-record.ts";
import { forgetVouch } from "../recovery/markers/vouch.ts";
import { type Claim, LOST } from "../recovery/rules/markers.ts";
import { siteOf } from "./start-mode.ts";

/** The interval between writes of the mark. If the process is killed, the mark is at most this much out of date. */
const WRITE_MS = 1000;
/**
 * The interval between fsyncs of the mark, and so how far out of date the mark can be after a power failure. It is long
 * because each fsync competes with the WAL's.
 */
const SYNC_MS = 10_000;
/**
 * The interval between claims of the directory. They ensure that an older copy of the data directory is
 * recognized as such, even if it overwrites the files of a killed member in place.
 */
const CLAIM_MS = 60_000;

/** While a WAL write has waited this long, the mark is not written: it would only block another thread of the pool. */
const STALL_MS = 100;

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
  | "onApplied"
  | "raft"
  | "state"
  | "stored"
>;

export class WalMarkKeeper implements Feature {
  readonly #location: MarkerLocation;
  readonly #member: MarkedMember;
  readonly #timer: Job;
  /**
   * True if the mark is not written at all. Under --unsafe-no-fsync it is only written to clear a recorded
   * `doubtIndex`, the note that the WAL may have lost entries.
   */
  readonly #isOff: boolean;
  /**
   * The consistent index that the database had when it was opened or installed, if that was ahead of the applied index.
   * Later it follows the applied index, which may be ahead of the WAL, but only in memory.
   */
  #openedIndex: number;
  /** True until the first claim, if the database was opened as a restore wrote it. */
  #isRestored: boolean;
  #mark: WalMark;
  /** The mark that was written last. Undefined until this process has written the file. */
  #written: WalMark | undefined;
  #synced: WalMark | undefined;
  #syncedMs: number;
  /** When the directory was last claimed, and the mark at that time. Undefined until the member has caught up. */
  #claim: { readonly mark: WalMark | undefined; readonly timeMs: number } | undefined;
  #claimedFile: object | undefined;
  /** The write in progress, or the most recent write. */
  #saving = Promise.resolve();
  #isSaving = false;

  constructor(location: MarkerLocation, member: MarkedMember, { mark }: { readonly mark: WalMark }) {
    this.#location = location;
    this.#member = member;
    this.#timer = timerJob(member.clock, { periodMs: WRITE_MS, runsAtStart: true }, () => {
      if (this.#isSaving || member.raft.driver.writeStallMs() > STALL_MS) return;
      void this.#save(member.clock.now() - this.#syncedMs >= SYNC_MS);
    });
    this.#isOff = member.config.unsafeNoFsync && mark.doubtIndex === 0;
    this.#openedIndex = member.consistentIndex;
    member.onApplied.add((index) => {
      if (member.consistentIndex > index) this.#openedIndex = member.consistentIndex;
    });
    this.#isRestored = loadConsistentIndex(member.state.backend).term === RESTORE_TERM;
    this.#mark = mark;
    this.#written = this.#synced = undefined;
    this.#syncedMs = member.clock.now();
  }

  start(): void {
    this.#timer.start();
  }

  /**
   * Records that the member has caught up. By now it has applied an entry that it proposed in this run, so its Raft log
   * has every earlier entry of the leader.
   */
  async untilReady(): Promise<boolean> {
    const member = this.#member;
    if (member.isStopping) return true;
    if (this.#mark.doubtIndex > 0) {
      this.#mark = { ...this.#mark, doubtIndex: 0 };
      member.logger.info("this member has caught up with the leader, and votes again");
    }
    this.#claim = { mark: undefined, timeMs: Number.NEGATIVE_INFINITY };
    const saved = this.#save(true);
    // A member that has served must not start in doubt again: it could not vote while another voter is down.
    if (member.node.isInDoubt) await saved;
    return true;
  }

  async stop(): Promise<void> {
    await Promise.all([this.#timer.stop(), this.#save(true)]);
  }

  /** Claims the directory a last time. Call it after the member has closed its files, before its port closes. */
  async recordStop(): Promise<void> {
    const { clock, stored } = this.#member;
    const stop = { timeMs: Math.round(clock.wallNow()), index: stored.storage.lastIndex() };
    await this.#claimDirectory(stop).catch(ignoreFileError);
    this.#claim = undefined;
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
    const { clock, state } = this.#member;
    const claim = this.#claim;
    if (claim === undefined) return;
    // The member's own defragmentation, or a leader's snapshot, must not look like a file that somebody has put there.
    const isNewFile = this.#claimedFile !== state.backend.fileToken;
    if (!isNewFile && (claim.mark === this.#mark || clock.now() - claim.timeMs < CLAIM_MS)) return;
    this.#claimedFile = state.backend.fileToken;
    this.#claim = { mark: this.#mark, timeMs: clock.now() };
    await this.#claimDirectory();
  }

  async #claimDirectory(stop?: Claim["stop"]): Promise<void> {
    if (this.#claim === undefined || this.#member.misplacement !== undefined) return;
    // A claim beside a database that is fresh from a restore shows a start that somebody has put it there.
    // If the commit fails, the backend reports that itself.
    const isCommitted = () =>
      this.#member.state.backend.commit().then(
        () => true,
        () => false,
      );
    if (this.#isRestored && stop === undefined && !(await isCommitted())) return;
    this.#isRestored = false;
    await claimDirectory(this.#location, { ...siteOf(this.#member.config), stop });
    await forgetVouch(this.#location);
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
    const receivedIndex = this.#openedIndex;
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
