/**
 * Keeps `member/wal-mark` current (ADR 0061). A failed write leaves the earlier mark, which is still true. Once the
 * member has caught up, this ends any doubt about its WAL, and records in `member/identity` that the files are no copy.
 */
import type { DoubtOptions } from "../../core/raft/doubt.ts";
import { LOST, type WalMark } from "../../core/start/markers.ts";
import { passFileError } from "../../io/discard.ts";
import { claimDirectory, type MarkerLocation, overwriteWalMark, writeMarker } from "../../storage/marker-file.ts";
import type { Member } from "../member/member.ts";
import { type Job, timerJob } from "../member/upkeep/job.ts";

/** A kill loses this much of the mark. */
const WRITE_MS = 1000;
/** A power failure loses this much. A sync competes with the WAL's. */
const SYNC_MS = 10_000;
/** An older copy that overwrites the files of a killed member in place is still recognized as one. */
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
  /** Under --unsafe-no-fsync the file is written only to end a doubt. */
  readonly #isOff: boolean;
  #mark: WalMark;
  /** Undefined until this process has written the file. */
  #written: WalMark | undefined;
  #synced: WalMark | undefined;
  #syncedMs: number;
  /** When the directory was last claimed, and with which mark. Undefined until the member has caught up. */
  #claim: { readonly mark: WalMark | undefined; readonly timeMs: number } | undefined;
  /** The write that is under way, or the last one. */
  #saving: Promise<void>;
  #isSaving: boolean;

  /** Before the member takes a message from its peers. */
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
    // It has applied an entry that it proposed in this life, so its log has all that the leader had before.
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

  /** The leader has counted on entries that this log lacks. */
  markLost(): Promise<void> {
    this.#mark = { ...this.#mark, heldIndex: LOST };
    return this.#save(true);
  }

  #save(syncs: boolean): Promise<void> {
    // Without syncs the mark could outlast the entries that it names.
    if (!this.#member.config.unsafeNoFsync) this.#advance();
    this.#saving = this.#saving
      .then(() => this.#write(syncs))
      .then(() => this.#renewClaim())
      .catch(passFileError);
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
    // A durable entry of an earlier term may be about to be replaced by the one that was applied.
    const isHeld = index > this.#mark.heldIndex && index >= stored.storage.firstIndex() - 1;
    if (isHeld && stored.storage.term(index) === header.raftTerm) this.#mark = { ...this.#mark, heldIndex: index };
    if (this.#mark.doubtIndex > 0) return;
    // The leader's snapshot may come with a database that is ahead of it.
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
