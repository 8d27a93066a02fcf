/**
 * Performs Raft's storage writes. Entries, hard states and received snapshots go to the WAL in order. Raft's responses
 * (votes, append responses) are sent only after everything that they acknowledge is durable.
 *
 * Responses to peers do not wait for a durable snapshot to be installed, because after a crash the next start installs
 * it. Installing a large database takes so long that a leader without a response would compact its log, and then send
 * one snapshot after another.
 */

import type { Clock } from "../../../base/io/clock.ts";
import {
  type Entry,
  type HardState,
  isEmptySnapshot,
  type Message,
  MessageType,
  NONE,
  type Snapshot,
} from "../../raft/types.ts";

/** The Raft log on disk. A failed write is fatal: the member stops. */
export interface RaftLogWriter {
  /** True while a write is being retried because the disk is full. */
  readonly isWaitingForSpace?: boolean;
  /**
   * Appends to the WAL. Returns a promise that resolves when the write is durable, or undefined if there is nothing to
   * wait for. `hardState` is undefined if it has not changed. A change of only `commit`, without entries, needs no
   * fsync. `isAlone` means that no other member waits for this member, so a brief write may block the event loop.
   */
  append(hardState: HardState | undefined, entries: readonly Entry[], isAlone: boolean): Promise<void> | undefined;
  /**
   * Makes a received snapshot durable: first its file, then its WAL record, then the hard state. A restart ignores the
   * record unless the hard state's commit index covers it.
   */
  saveSnapshot(snapshot: Snapshot, hardState: HardState | undefined, entries: readonly Entry[]): Promise<void>;
}

/** Is notified of durable writes. */
export interface LogConsumer {
  /** Called when a write is durable, so that its contents can be added to Raft's in-memory storage. */
  appended(entries: readonly Entry[], snapshot: Snapshot | undefined, hardState: HardState | undefined): void;
  /** Replaces the state by the snapshot that was saved, then calls `done`. */
  applySnapshot(snapshot: Snapshot, done: () => void): void;
}

/** The callbacks from {@link LogWrites} to the Raft driver. */
export interface LogWritesOwner {
  /** True for a leader that is the only voter. */
  isAlone(): boolean;
  /**
   * Delivers the responses that Raft attached to a write that is now durable. `isCommitOnly` is true if the write
   * changed only the commit index.
   */
  deliver(responses: readonly Message[], isCommitOnly: boolean): void;
  /** Called when a write has failed. Nothing may be acknowledged after that. */
  failed(error: unknown): void;
}

/**
 * A snapshot installation in progress. Raft must get the MsgStorageAppendResp for the snapshot before any for later
 * entries, so the later responses are held until the installation is done.
 */
interface Installation {
  /** The newest held MsgStorageAppendResp. It implies all earlier ones. */
  newestResponse: Message | undefined;
}

/** One write of the WAL, with all the appends that it makes durable. */
interface UnfinishedWrite {
  readonly write: Promise<void> | undefined;
  /** Resolves when this write and all earlier ones are durable. */
  readonly saved: Promise<unknown>;
  /** The entries of each append. A later append may replace entries of an earlier one. */
  readonly batches: (readonly Entry[])[];
  readonly snapshot: Snapshot | undefined;
  hardState: HardState | undefined;
  responses: readonly Message[];
  isCommitOnly: boolean;
}

const isStorageResponse = ({ type }: Message): boolean => type === MessageType.MsgStorageAppendResp;

/** Joins two lists of responses, without those that a later response of the same kind implies. */
function joinResponses(earlier: readonly Message[], later: readonly Message[]): Message[] {
  const implies = (next: Message, before: Message): boolean =>
    next.type === before.type && next.term === before.term && next.to === before.to && next.reject === before.reject;
  const joined = earlier.slice();
  for (const response of later) {
    const at = joined.findIndex((before) => implies(response, before));
    const before = at < 0 ? undefined : joined.splice(at, 1)[0];
    // The response to a repeated append acknowledges less than an earlier response may have.
    const isLess =
      response.type === MessageType.MsgAppResp && !response.reject && response.index < (before?.index ?? 0);
    joined.push(isLess ? before! : response);
  }
  return joined;
}

export class LogWrites {
  readonly #log: RaftLogWriter;
  readonly #clock: Clock;
  readonly #consumer: LogConsumer;
  readonly #owner: LogWritesOwner;
  #stopped = false;
  #lastHardState: HardState;
  /** The writes that are not durable yet, oldest first. */
  readonly #unfinished: UnfinishedWrite[] = [];
  /** When the oldest unfinished write reached the head of the queue. */
  #progressMs = 0;
  /** The unfinished write of a received snapshot. Later log writes wait for it. */
  #snapshotWrite: Promise<void> | undefined;
  /** The installation of the newest durable snapshot, while it is in progress. */
  #installation: Installation | undefined;

  constructor(
    options: { log: RaftLogWriter; clock: Clock; hardState: HardState; consumer: LogConsumer },
    owner: LogWritesOwner,
  ) {
    this.#log = options.log;
    this.#clock = options.clock;
    this.#consumer = options.consumer;
    this.#owner = owner;
    this.#lastHardState = options.hardState;
  }

  get isWriting(): boolean {
    return this.#unfinished.length > 0;
  }

  /**
   * Returns how long the oldest unfinished write has been waiting for the disk, in milliseconds. 0 if there is no such
   * write.
   */
  stallMs(): number {
    return this.isWriting ? this.#clock.now() - this.#progressMs : 0;
  }

  /** Suppresses the callbacks of all unfinished writes. */
  stop(): void {
    this.#stopped = true;
  }

  /** Performs the write that a MsgStorageAppend from Raft requests. */
  append(message: Message): void {
    const hardState = this.#changedHardState(message);
    const snapshot = isEmptySnapshot(message.snapshot) ? undefined : message.snapshot;
    const { entries, responses } = message;
    const mustSync =
      entries.length > 0 || snapshot !== undefined || (hardState !== undefined && this.#mustSync(hardState));
    if (hardState !== undefined) this.#lastHardState = hardState;
    if (!mustSync && responses.length === 0) {
      // Only the commit index has changed. It reaches the disk with the next synced write.
      this.#append(hardState, entries)?.catch(this.#onError);
      this.#consumer.appended(entries, undefined, hardState);
      return;
    }
    const isCommitOnly = !mustSync && hardState !== undefined;
    const write =
      snapshot === undefined ? this.#append(hardState, entries) : this.#saveWithSnapshot(snapshot, hardState, entries);
    const last = this.#unfinished.at(-1);
    if (write === undefined && last === undefined) {
      // Everything is durable already, so Raft can continue in this turn.
      this.#consumer.appended(entries, undefined, hardState);
      this.#respond(responses, isCommitOnly);
      return;
    }
    // Appends that become durable together share one record, so that a long stall costs little memory per append.
    const isShared = write === undefined ? entries.length === 0 : write === last?.write;
    if (last !== undefined && last.snapshot === undefined && isShared) {
      if (entries.length > 0) last.batches.push(entries);
      last.hardState = hardState ?? last.hardState;
      last.isCommitOnly &&= isCommitOnly;
      last.responses = joinResponses(last.responses, responses);
      return;
    }
    if (last === undefined) this.#progressMs = this.#clock.now();
    // The responses acknowledge everything appended so far, so they also wait for earlier unfinished writes. Otherwise
    // a write that was queued after a snapshot could be reported after a later write that became durable at the same
    // time.
    const saved = last === undefined ? write! : Promise.all([last.saved, write]);
    const batches = entries.length > 0 ? [entries] : [];
    const unfinished: UnfinishedWrite = { write, saved, batches, snapshot, hardState, responses, isCommitOnly };
    this.#unfinished.push(unfinished);
    saved.then(this.#onSaved, this.#onWriteError);
  }

  /**
   * Returns the write after which the log is durable up to `index`, or undefined if it is durable already. An
   * unfinished write counts even if it only replaces entries that are on disk.
   */
  writeOf(index: number): Promise<unknown> | undefined {
    return this.#unfinished.findLast(({ batches }) => batches.some((entries) => entries[0]!.index <= index))?.saved;
  }

  /** The responses that wait for the disk, oldest first. */
  heldResponses(): Message[] {
    return this.#unfinished.flatMap(({ responses }) => responses);
  }

  /** Writes finish in the order in which they were started. */
  readonly #onSaved = (): void => {
    const { batches, snapshot, hardState, responses, isCommitOnly } = this.#unfinished.shift()!;
    this.#progressMs = this.#clock.now();
    if (this.#stopped) return;
    for (let i = 0; i < batches.length - 1; i++) this.#consumer.appended(batches[i]!, undefined, undefined);
    this.#consumer.appended(batches.at(-1) ?? [], snapshot, hardState);
    if (snapshot === undefined) this.#respond(responses, isCommitOnly);
    else this.#install(snapshot, responses);
  };

  readonly #onWriteError = (error: unknown): void => {
    this.#unfinished.shift();
    this.#onError(error);
  };

  #respond(responses: readonly Message[], isCommitOnly: boolean): void {
    const installation = this.#installation;
    if (installation === undefined) this.#owner.deliver(responses, isCommitOnly);
    else {
      installation.newestResponse = responses.find(isStorageResponse) ?? installation.newestResponse;
      this.#respondToPeers(responses);
    }
  }

  #respondToPeers(responses: readonly Message[]): void {
    const others = responses.filter((response) => !isStorageResponse(response));
    this.#owner.deliver(others, false);
  }

  #install(snapshot: Snapshot, responses: readonly Message[]): void {
    const installation: Installation = { newestResponse: undefined };
    this.#installation = installation;
    this.#respondToPeers(responses);
    this.#consumer.applySnapshot(snapshot, () => {
      if (this.#installation === installation) this.#installation = undefined;
      this.#owner.deliver(responses.filter(isStorageResponse), false);
      if (installation.newestResponse !== undefined) this.#owner.deliver([installation.newestResponse], false);
    });
  }

  #append(hardState: HardState | undefined, entries: readonly Entry[]): Promise<void> | undefined {
    const before = this.#snapshotWrite;
    if (before === undefined) return this.#log.append(hardState, entries, this.#owner.isAlone());
    const write = before.then(() => this.#log.append(hardState, entries, false));
    // Avoid an unhandled rejection if the snapshot's write fails. That failure is reported to the owner separately.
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
