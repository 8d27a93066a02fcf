/**
 * What raft wants made durable: entries, hard states and received snapshots go to the log in order, and raft's answers
 * (votes, append responses) leave only after everything that they vouch for is durable.
 *
 * They do not wait for a durable snapshot to be installed: after a crash, the next start installs it. A large database
 * takes so long that a leader which heard nothing would cut its log, and send one snapshot after the other.
 */
import {
  type Entry,
  type HardState,
  isEmptySnapshot,
  type Message,
  MessageType,
  NONE,
  type Snapshot,
} from "../../../core/raft/types.ts";
import type { Clock } from "../../../io/clock.ts";

/** The log on disk. A rejected save is final: the member stops. */
export interface RaftLogWriter {
  /**
   * Resolves when durable; undefined when there is nothing to wait for. `hardState` undefined: unchanged. Without
   * entries and with only `commit` changed nothing needs to be synced. `isAlone`: no other member waits for this one,
   * so the loop may be held while a brief write goes on.
   */
  append(hardState: HardState | undefined, entries: readonly Entry[], isAlone: boolean): Promise<void> | undefined;
  /**
   * Makes a received snapshot durable: its file, its record in the log, and behind that the hard state, without whose
   * commit index the record does not count at a restart.
   */
  saveSnapshot(snapshot: Snapshot, hardState: HardState | undefined, entries: readonly Entry[]): Promise<void>;
}

/** Who hears of durable writes. */
export interface LogConsumer {
  /** Entries became durable in memory and on disk up to here. */
  appended(entries: readonly Entry[], snapshot: Snapshot | undefined, hardState: HardState | undefined): void;
  /** Replaces the state by the snapshot that was saved, then calls `done`. */
  applySnapshot(snapshot: Snapshot, done: () => void): void;
}

/** Who owns the writes. */
export interface LogWritesOwner {
  /** True for a leader that is the only voter. */
  isAlone(): boolean;
  /** What raft wanted said once the write was durable; `isCommitOnly`: nothing but the commit index was written. */
  deliver(responses: readonly Message[], isCommitOnly: boolean): void;
  /** The disk failed: nothing may be acknowledged any more. */
  failed(error: unknown): void;
}

/**
 * What the log tells raft once a snapshot is installed. Raft must hear of that before it hears of entries behind it.
 */
interface Installation {
  /** The newest one vouches for all before it. */
  newestAnswer: Message | undefined;
}

const isLogAnswer = ({ type }: Message): boolean => type === MessageType.MsgStorageAppendResp;

export class LogWrites {
  readonly #log: RaftLogWriter;
  readonly #clock: Clock;
  readonly #consumer: LogConsumer;
  readonly #owner: LogWritesOwner;
  #stopped: boolean;
  #lastHardState: HardState;
  /** Saves that are not durable yet. */
  #writing: number;
  /** Clock time at which the oldest of them began to wait for nothing but the disk. */
  #progressMs: number;
  #lastWrite: Promise<unknown>;
  /** A received snapshot on its way to the disk: what follows it in the log waits for it. */
  #snapshotWrite: Promise<void> | undefined;
  /** Of the newest durable snapshot, until it is installed. */
  #installation: Installation | undefined;

  constructor(
    options: { log: RaftLogWriter; clock: Clock; hardState: HardState; consumer: LogConsumer },
    owner: LogWritesOwner,
  ) {
    this.#log = options.log;
    this.#clock = options.clock;
    this.#consumer = options.consumer;
    this.#owner = owner;
    this.#stopped = false;
    this.#lastHardState = options.hardState;
    this.#writing = 0;
    this.#progressMs = 0;
    this.#lastWrite = Promise.resolve();
    this.#snapshotWrite = undefined;
    this.#installation = undefined;
  }

  get isWriting(): boolean {
    return this.#writing > 0;
  }

  /** For how long the disk has not ended a write that it was given, milliseconds. */
  stallMs(): number {
    return this.#writing === 0 ? 0 : this.#clock.now() - this.#progressMs;
  }

  /** Nobody hears of anything any more. */
  stop(): void {
    this.#stopped = true;
  }

  /** A MsgStorageAppend of raft. */
  append(message: Message): void {
    const hardState = this.#changedHardState(message);
    const snapshot = isEmptySnapshot(message.snapshot) ? undefined : message.snapshot;
    const { entries, responses } = message;
    const mustSync =
      entries.length > 0 || snapshot !== undefined || (hardState !== undefined && this.#mustSync(hardState));
    if (hardState !== undefined) this.#lastHardState = hardState;
    if (!mustSync && responses.length === 0) {
      // Only the commit index moved: it goes out with the next durable write.
      this.#append(hardState, entries)?.catch(this.#onError);
      this.#consumer.appended(entries, undefined, hardState);
      return;
    }
    const isCommitOnly = !mustSync && hardState !== undefined;
    const write =
      snapshot === undefined ? this.#append(hardState, entries) : this.#saveWithSnapshot(snapshot, hardState, entries);
    if (write === undefined && this.#writing === 0) {
      // Everything is durable already: raft goes on in this turn.
      this.#consumer.appended(entries, undefined, hardState);
      this.#answer(responses, isCommitOnly);
      return;
    }
    if (this.#writing++ === 0) this.#progressMs = this.#clock.now();
    // The responses vouch for everything appended so far, also by writes that are still under way. One that waited for
    // a snapshot would else be heard of behind a later one that became durable with it.
    const saved = this.#writing === 1 && write !== undefined ? write : Promise.all([this.#lastWrite, write]);
    this.#lastWrite = saved;
    saved.then(
      () => {
        this.#writing--;
        this.#progressMs = this.#clock.now();
        if (this.#stopped) return;
        this.#consumer.appended(entries, snapshot, hardState);
        if (snapshot === undefined) this.#answer(responses, isCommitOnly);
        else this.#install(snapshot, responses);
      },
      (error: unknown) => {
        this.#writing--;
        this.#onError(error);
      },
    );
  }

  #answer(responses: readonly Message[], isCommitOnly: boolean): void {
    const installation = this.#installation;
    if (installation === undefined) this.#owner.deliver(responses, isCommitOnly);
    else {
      installation.newestAnswer = responses.find(isLogAnswer) ?? installation.newestAnswer;
      this.#answerOthers(responses);
    }
  }

  #answerOthers(responses: readonly Message[]): void {
    const others = responses.filter((response) => !isLogAnswer(response));
    this.#owner.deliver(others, false);
  }

  #install(snapshot: Snapshot, responses: readonly Message[]): void {
    const installation: Installation = { newestAnswer: undefined };
    this.#installation = installation;
    this.#answerOthers(responses);
    this.#consumer.applySnapshot(snapshot, () => {
      if (this.#installation === installation) this.#installation = undefined;
      this.#owner.deliver(responses.filter(isLogAnswer), false);
      if (installation.newestAnswer !== undefined) this.#owner.deliver([installation.newestAnswer], false);
    });
  }

  #append(hardState: HardState | undefined, entries: readonly Entry[]): Promise<void> | undefined {
    const before = this.#snapshotWrite;
    if (before === undefined) return this.#log.append(hardState, entries, this.#owner.isAlone());
    const write = before.then(() => this.#log.append(hardState, entries, false));
    // Maybe nobody waits for this write when the snapshot's fails: the owner hears of that one.
    write.catch(() => undefined);
    return write;
  }

  #saveWithSnapshot(snapshot: Snapshot, hardState: HardState | undefined, entries: readonly Entry[]): Promise<void> {
    const before = this.#snapshotWrite;
    const save = (): Promise<void> => this.#log.saveSnapshot(snapshot, hardState, entries);
    const write = before === undefined ? save() : before.then(save);
    this.#snapshotWrite = write;
    const settled = (): void => {
      if (this.#snapshotWrite === write) this.#snapshotWrite = undefined;
    };
    write.then(settled, settled);
    return write;
  }

  readonly #onError = (error: unknown): void => {
    if (!this.#stopped) this.#owner.failed(error);
  };

  #mustSync(next: HardState): boolean {
    return next.term !== this.#lastHardState.term || next.vote !== this.#lastHardState.vote;
  }

  /** A MsgStorageAppend carries the hard state only when it changed (all zero otherwise). */
  #changedHardState(message: Message): HardState | undefined {
    if (message.term === 0 && message.vote === NONE && message.commit === 0) return undefined;
    return { term: message.term, vote: message.vote, commit: message.commit };
  }
}
