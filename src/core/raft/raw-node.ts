/**
 * A raft node as its owner drives it:
 *
 *   node.tick() now and then; node.step(message) for what peers send; node.propose(data)
 *   while (node.hasReady()) { const ready = node.ready(); save; send; apply; node.advance(); }
 *
 * Invariant: between ready() and advance() the owner handles that Ready; there is never a second one (unless storage
 * writes are asynchronous, where the answers of the storage threads take the place of advance()). Keeps the behaviour
 * of rawnode.go and bootstrap.go (etcd-io/raft v3.7.0).
 */
import { AssertionError, assert } from "../../base/assert.ts";
import { asConfChangeV2, newConfChange } from "./conf-change.ts";
import { confChangeEntry } from "./conf-change-codec.ts";
import type { Config } from "./config.ts";
import { Doubt, type DoubtOptions } from "./doubt.ts";
import { hasConfChanges } from "./election.ts";
import { entriesSize } from "./entry-size.ts";
import { applyConfChange } from "./membership.ts";
import { Raft } from "./raft.ts";
import { NO_PEERS, NONEMPTY_STORAGE, type RaftError, STEP_LOCAL_MESSAGE, STEP_PEER_NOT_FOUND } from "./raft-error.ts";
import { ownReadIndex } from "./read-index.ts";
import { mustSync, type Ready, type SoftState } from "./ready.ts";
import { resumeReplication } from "./replication.ts";
import { StateType } from "./state-type.ts";
import { type BasicStatus, basicStatus, type Status, status } from "./status.ts";
import {
  addStorageMessages,
  needsAppendResponse,
  storageAppendResponse,
  storageApplyResponse,
} from "./storage-messages.ts";
import type { Progress } from "./tracker/progress.ts";
import { becomeFollower } from "./transition.ts";
import {
  type ConfChange,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  type HardState,
  isEmptyHardState,
  isLocalMessage,
  isLocalMessageTarget,
  isResponseMessage,
  type Message,
  MessageType,
  NO_LIMIT,
  NONE,
  newEntry,
  newMessage,
  type Peer,
  snapshotIndex,
} from "./types.ts";

/**
 * One raft node as a state machine: give it ticks, messages and proposals, take what it has `ready()`, do that, and
 * `advance()`.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #asyncStorageWrites: boolean;
  #lastLead: bigint;
  #lastState: StateType;
  #lastHardState: HardState;
  /** What advance() feeds back: own acknowledgements, then "entries are stable", then "entries are applied". */
  #stepsOnAdvance: Message[];

  /**
   * Starts or restarts a node from its storage. Throws AssertionError when configuration or storage are inconsistent.
   */
  constructor(config: Config) {
    this.#raft = new Raft(config);
    this.#asyncStorageWrites = config.asyncStorageWrites ?? false;
    this.#lastLead = this.#raft.lead;
    this.#lastState = this.#raft.state;
    this.#lastHardState = this.#raft.hardState();
    this.#stepsOnAdvance = [];
  }

  get id(): bigint {
    return this.#raft.id;
  }

  /**
   * First start of a group: puts one configuration change per peer into the log and commits them. Refused
   * (NonemptyStorage) when the log has entries. Applications with a storage of their own may store a ConfState instead.
   */
  bootstrap(peers: readonly Peer[]): RaftError | undefined {
    if (peers.length === 0) return NO_PEERS;
    const raft = this.#raft;
    if (raft.log.storage.lastIndex() !== 0) return NONEMPTY_STORAGE;
    // Nothing of this is saved yet, so the first Ready must carry it all.
    this.#lastHardState = { term: 0, vote: NONE, commit: 0 };
    becomeFollower(raft, 1, NONE);
    const changes = peers.map((peer) => newConfChange(ConfChangeType.ConfChangeAddNode, peer.id, peer.context));
    const entries = changes.map((change, i): Entry => ({ ...confChangeEntry(change), term: 1, index: i + 1 }));
    raft.log.append(entries);
    // Applied right away so that the owner can campaign at once; the owner sees and applies the same changes again.
    raft.log.committed = entries.length;
    for (const change of changes) applyConfChange(raft, asConfChangeV2(change));
    return undefined;
  }

  /** While it abstains, the node neither votes nor campaigns. For one whose storage may have lost entries. */
  abstain(abstains: boolean): void {
    this.#raft.abstains = abstains;
  }

  /** Restricts the elections of a node whose log may lack entries (`doubt.ts`). Undefined ends that. */
  doubt(options: DoubtOptions | undefined): void {
    this.#raft.doubt = options && new Doubt(this.#raft, options);
  }

  /** One unit of time; election and heartbeat timeouts are counted in these. */
  tick(): void {
    this.#raft.tick();
  }

  /** Stands for election now. */
  campaign(): void {
    this.#raft.step(newMessage(MessageType.MsgHup, NONE));
  }

  /** Proposes one entry. ProposalDropped when it was not taken; taken does not mean committed. */
  propose(data: Uint8Array): RaftError | undefined {
    return this.proposeEntries([newEntry(data)]);
  }

  /** Proposes several entries at once; raft owns them from now on. All are taken or none. */
  proposeEntries(entries: Entry[]): RaftError | undefined {
    const message = newMessage(MessageType.MsgProp, NONE);
    message.from = this.#raft.id;
    message.entries = entries;
    return this.#raft.step(message);
  }

  /** Proposes a configuration change. One that is refused commits as an empty entry. */
  proposeConfChange(change: ConfChange | ConfChangeV2): RaftError | undefined {
    const message = newMessage(MessageType.MsgProp, NONE);
    message.entries = [confChangeEntry(change)];
    return this.#raft.step(message);
  }

  /**
   * Index of a snapshot that was received and is not applied yet, else 0. Its configuration is active already, so with
   * asynchronous storage writes the configuration changes up to it that are still waiting to be applied must not be.
   */
  get pendingSnapshotIndex(): number {
    return snapshotIndex(this.#raft.log.unstable.snapshot);
  }

  /** The entries behind `index` that the log still has, also those that are neither durable nor committed. */
  entriesAfter(index: number): readonly Entry[] {
    const { log } = this.#raft;
    const entries = log.entries(Math.max(index + 1, log.firstIndex()), NO_LIMIT);
    assert(Array.isArray(entries), "the log has the entries from its first index on");
    return entries;
  }

  /** Whom this member follows right now, also when no Ready has told of it yet; NONE: nobody. */
  get leader(): bigint {
    return this.#raft.lead;
  }

  /** Of this node's log, stable or not. */
  get lastIndex(): number {
    return this.#raft.log.lastIndex();
  }

  /** In the configuration that is applied; of a joint one, in its incoming half. */
  get voterCount(): number {
    return this.#raft.tracker.voterCount;
  }

  /** This member leads and hands its leadership over: it takes no proposals until that has ended either way. */
  get isTransferring(): boolean {
    return this.#raft.leadTransferee !== NONE;
  }

  /**
   * Why a change of the configuration that is proposed now commits as an empty entry: this leader has yet to commit or
   * to apply another one, or no more than entries that it found in its log. Undefined: nothing stands in the way, or
   * this member does not lead.
   */
  get confChangeObstacle(): "uncommitted change" | "unapplied change" | "earlier entries" | undefined {
    const { state, pendingConfIndex, log } = this.#raft;
    const { applied, committed } = log;
    if (state !== StateType.StateLeader || applied >= pendingConfIndex) return undefined;
    if (hasConfChanges(log, committed, pendingConfIndex)) return "uncommitted change";
    return hasConfChanges(log, applied, Math.min(committed, pendingConfIndex)) ? "unapplied change" : "earlier entries";
  }

  /**
   * To be called for every committed configuration change that the owner does not reject; returns the new
   * configuration.
   */
  applyConfChange(change: ConfChange | ConfChangeV2): ConfState {
    return applyConfChange(this.#raft, asConfChangeV2(change));
  }

  /** Takes a message from a peer or a storage thread; raft owns it from now on. */
  step(message: Message): RaftError | undefined {
    if (!isLocalMessageTarget(message.from)) {
      if (isLocalMessage(message.type)) return STEP_LOCAL_MESSAGE;
      if (isResponseMessage(message.type) && this.#raft.tracker.get(message.from) === undefined)
        return STEP_PEER_NOT_FOUND;
    }
    return this.#raft.step(message);
  }

  hasReady(): boolean {
    const raft = this.#raft;
    const { log } = raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      log.unstable.hasNextEntries() ||
      log.hasNextCommittedEntries(!this.#asyncStorageWrites) ||
      raft.readStates.length > 0 ||
      raft.state !== this.#lastState ||
      raft.lead !== this.#lastLead ||
      this.#hardStateChanged() ||
      log.unstable.nextSnapshot() !== undefined
    );
  }

  #hardStateChanged(): boolean {
    const { term, vote, commit } = this.#lastHardState;
    return this.#raft.log.committed !== commit || this.#raft.term !== term || this.#raft.vote !== vote;
  }

  /** The outstanding work, which the caller must do; see {@link Ready}. */
  ready(): Ready {
    const raft = this.#raft;
    const { log } = raft;
    const previous = this.#lastHardState;
    const softState: SoftState | undefined =
      raft.state !== this.#lastState || raft.lead !== this.#lastLead
        ? { lead: raft.lead, raftState: raft.state }
        : undefined;
    const hardState = this.#hardStateChanged() ? raft.hardState() : undefined;
    const entries = log.unstable.nextEntries();
    const ready: Ready = {
      softState,
      hardState,
      readStates: raft.readStates,
      entries,
      snapshot: log.unstable.nextSnapshot(),
      committedEntries: log.nextCommittedEntries(!this.#asyncStorageWrites),
      messages: raft.messages,
      mustSync: mustSync(hardState ?? previous, previous, entries.length),
    };
    if (this.#asyncStorageWrites) addStorageMessages(raft, ready);
    else this.#planAdvance(ready);
    this.#accept(ready);
    return ready;
  }

  /**
   * Without storage threads: others' share of the delayed messages leaves with this Ready, the own share waits for
   * advance().
   */
  #planAdvance(ready: Ready): void {
    assert(this.#stepsOnAdvance.length === 0, "two accepted Ready structs without call to Advance");
    const raft = this.#raft;
    const steps = this.#stepsOnAdvance;
    for (const message of raft.messagesAfterAppend) (message.to === raft.id ? steps : ready.messages).push(message);
    if (needsAppendResponse(raft, ready)) steps.push(storageAppendResponse(raft, ready));
    if (ready.committedEntries.length > 0) steps.push(storageApplyResponse(raft, ready.committedEntries));
  }

  #accept(ready: Ready): void {
    const raft = this.#raft;
    this.#lastLead = raft.lead;
    this.#lastState = raft.state;
    if (ready.hardState !== undefined && !isEmptyHardState(ready.hardState)) this.#lastHardState = ready.hardState;
    // Even the empty ones: they were handed out.
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    const { committedEntries } = ready;
    if (committedEntries.length > 0) {
      const { index } = committedEntries[committedEntries.length - 1]!;
      raft.log.acceptApplying(index, entriesSize(committedEntries), !this.#asyncStorageWrites);
    }
  }

  /** The last Ready is saved and applied. Not with asynchronous storage writes. */
  advance(): void {
    if (this.#asyncStorageWrites) throw new AssertionError("Advance must not be called when using AsyncStorageWrites");
    const steps = this.#stepsOnAdvance;
    for (let i = 0; i < steps.length; i++) this.#raft.step(steps[i]!);
    steps.length = 0;
  }

  /** Everything, copied. */
  status(): Status {
    return status(this.#raft);
  }

  /** The cheap part of {@link status}. */
  basicStatus(): BasicStatus {
    return basicStatus(this.#raft);
  }

  /** Visits the members in the order of their IDs. The Progress is live: look, but neither change nor keep it. */
  withProgress(visit: (progress: Readonly<Progress>) => void): void {
    for (const progress of this.#raft.tracker.members) visit(progress);
  }

  /** The last message to this node could not be delivered. */
  reportUnreachable(id: bigint): void {
    const message = newMessage(MessageType.MsgUnreachable, NONE);
    message.from = id;
    this.#raft.step(message);
  }

  /** `Config.olderEntries` has loaded something, or has found that it cannot. */
  resumeReplication(): void {
    if (this.#raft.state === StateType.StateLeader) resumeReplication(this.#raft);
  }

  /** What became of the snapshot sent to this node. Without a report its replication may stay paused. */
  reportSnapshot(id: bigint, outcome: "finish" | "failure"): void {
    const message = newMessage(MessageType.MsgSnapStatus, NONE);
    message.from = id;
    message.reject = outcome === "failure";
    this.#raft.step(message);
  }

  /** Asks to hand leadership to a voter; gives up after an election timeout. Followers pass it on to the leader. */
  transferLeader(transferee: bigint): void {
    const message = newMessage(MessageType.MsgTransferLeader, NONE);
    message.from = transferee;
    this.#raft.step(message);
  }

  /**
   * A follower stops regarding its leader as one, so that it votes for others before the lease ends. Nothing with
   * lease-based reads.
   */
  forgetLeader(): void {
    this.#raft.step(newMessage(MessageType.MsgForgetLeader, NONE));
  }

  /**
   * Asks for an index at which a read is linearizable; it comes as a ReadState with this context, or gets lost: ask
   * again.
   */
  readIndex(requestCtx: Uint8Array): void {
    const message = newMessage(MessageType.MsgReadIndex, NONE);
    message.entries = [newEntry(requestCtx)];
    this.#raft.step(message);
  }

  /** Index at which a read is linearizable now, without the round that `readIndex` begins; -1 when one is needed. */
  ownReadIndex(): number {
    return ownReadIndex(this.#raft);
  }

  /**
   * Makes a candidate campaign again within half an election timeout after `graceTicks`, if that is sooner. False when
   * this node is no candidate.
   */
  standAgainSoon(graceTicks = 0): boolean {
    const raft = this.#raft;
    if (raft.state !== StateType.StateCandidate) return false;
    const ticks = graceTicks + 1 + raft.config.randomInt(Math.max(1, raft.config.electionTick >> 1));
    // Not by a shorter timeout, which a pre-candidate would keep.
    raft.electionElapsed += Math.max(0, raft.randomizedElectionTimeout - ticks);
    return true;
  }

  /** For tests and simulations: fixes the election timeout, in ticks, until the next change of role or term. */
  setRandomizedElectionTimeout(ticks: number): void {
    this.#raft.randomizedElectionTimeout = ticks;
  }
}
