/**
 * The API through which an application drives a raft node:
 *
 *   node.tick() periodically; node.step(message) for each message from a peer; node.propose(data)
 *   while (node.hasReady()) { const ready = node.ready(); save; send; apply; node.advance(); }
 *
 * Invariant: only one Ready is outstanding between ready() and advance(). With asynchronous storage writes there can be
 * several, and the responses of the storage threads replace advance(). Keeps the behaviour of rawnode.go and
 * bootstrap.go (etcd-io/raft v3.7.0).
 */
import { AssertionError, assert } from "../../base/assert.ts";
import { asConfChangeV2, newConfChange } from "./conf-change.ts";
import { confChangeEntry } from "./conf-change-codec.ts";
import { type Config, ReadOnlyOption } from "./config.ts";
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
 * One raft node as a state machine. Feed it ticks, messages and proposals, process the work that `ready()` returns,
 * then call `advance()`.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #asyncStorageWrites: boolean;
  readonly #appliesUnstable: boolean;
  #lastLead: bigint;
  #lastState: StateType;
  #lastHardState: HardState;
  /**
   * The messages that advance() steps, in order: this node's own acknowledgements, MsgStorageAppendResp,
   * MsgStorageApplyResp.
   */
  #stepsOnAdvance: Message[] = [];

  /**
   * Starts or restarts a node from its storage. Throws AssertionError when configuration or storage are inconsistent.
   */
  constructor(config: Config) {
    this.#raft = new Raft(config);
    this.#asyncStorageWrites = config.asyncStorageWrites ?? false;
    this.#appliesUnstable = !this.#asyncStorageWrites || this.#raft.config.applyUnstableEntries;
    this.#raft.log.awaitsStableConfChanges = this.#asyncStorageWrites;
    this.#lastLead = this.#raft.lead;
    this.#lastState = this.#raft.state;
    this.#lastHardState = this.#raft.hardState();
  }

  get id(): bigint {
    return this.#raft.id;
  }

  /**
   * Initializes a new group: appends one configuration change per peer to the log and commits them. Returns
   * NonemptyStorage if the log has entries. An application with its own storage may store a ConfState instead.
   */
  bootstrap(peers: readonly Peer[]): RaftError | undefined {
    if (peers.length === 0) return NO_PEERS;
    const raft = this.#raft;
    if (raft.log.storage.lastIndex() !== 0) return NONEMPTY_STORAGE;
    // Nothing is persisted yet, so the first Ready must include the hard state.
    this.#lastHardState = { term: 0, vote: NONE, commit: 0 };
    becomeFollower(raft, 1, NONE);
    const changes = peers.map((peer) => newConfChange(ConfChangeType.ConfChangeAddNode, peer.id, peer.context));
    const entries = changes.map((change, i): Entry => ({ ...confChangeEntry(change), term: 1, index: i + 1 }));
    raft.log.append(entries);
    // Commit and apply the changes now, so that the application can campaign immediately. The application still
    // receives them as committed entries and applies them again.
    raft.log.committed = entries.length;
    for (const change of changes) applyConfChange(raft, asConfChangeV2(change));
    return undefined;
  }

  /**
   * Restricts voting and campaigning for a node whose log may lack acknowledged entries (see `doubt.ts`). Pass
   * undefined to lift the restriction.
   */
  doubt(options: DoubtOptions | undefined): void {
    this.#raft.doubt = options && new Doubt(this.#raft, options);
  }

  /** True while {@link doubt} restricts this node. */
  get isInDoubt(): boolean {
    return this.#raft.doubt !== undefined;
  }

  /** True if the next tick makes this leader step down, because no quorum has responded for an election timeout. */
  get isLosingQuorum(): boolean {
    const { state, config, electionElapsed, tracker } = this.#raft;
    const isCheckDue = config.checkQuorum && electionElapsed + 1 >= config.electionTick;
    return state === StateType.StateLeader && isCheckDue && !tracker.quorumActive();
  }

  /**
   * Gives the followers of this leader another election timeout to respond. Another node may lead meanwhile, so this is
   * not allowed with lease-based reads.
   */
  postponeQuorumCheck(): void {
    const raft = this.#raft;
    assert(
      raft.config.readOnlyOption !== ReadOnlyOption.ReadOnlyLeaseBased,
      "lease-based reads need every quorum check",
    );
    if (raft.state === StateType.StateLeader) raft.electionElapsed = 0;
  }

  /** Advances the logical clock by one tick. Election and heartbeat timeouts are measured in ticks. */
  tick(): void {
    this.#raft.tick();
  }

  /** Starts an election immediately. */
  campaign(): void {
    this.#raft.step(newMessage(MessageType.MsgHup, NONE));
  }

  /** Proposes one entry. Returns ProposalDropped if it was dropped. An accepted proposal may still never commit. */
  propose(data: Uint8Array): RaftError | undefined {
    return this.proposeEntries([newEntry(data)]);
  }

  /** Proposes several entries, which are all accepted or all dropped. Raft takes ownership of them. */
  proposeEntries(entries: Entry[]): RaftError | undefined {
    const message = newMessage(MessageType.MsgProp, NONE);
    message.from = this.#raft.id;
    message.entries = entries;
    return this.#raft.step(message);
  }

  /** Proposes a configuration change. If the leader rejects it, an empty entry is committed in its place. */
  proposeConfChange(change: ConfChange | ConfChangeV2): RaftError | undefined {
    const message = newMessage(MessageType.MsgProp, NONE);
    message.entries = [confChangeEntry(change)];
    return this.#raft.step(message);
  }

  /**
   * The index of a received snapshot that is not applied yet, or 0. The snapshot's configuration is already active.
   * With asynchronous storage writes, the application must therefore skip queued configuration changes up to this
   * index.
   */
  get pendingSnapshotIndex(): number {
    return snapshotIndex(this.#raft.log.unstable.snapshot);
  }

  /** Returns the entries after `index` that the log still has, including unstable and uncommitted ones. */
  entriesAfter(index: number): readonly Entry[] {
    const { log } = this.#raft;
    const entries = log.entries(Math.max(index + 1, log.firstIndex()), NO_LIMIT);
    assert(Array.isArray(entries), "the log has the entries from its first index on");
    return entries;
  }

  /** The ID of the current leader, or NONE. It is up to date even before a Ready reports a change. */
  get leader(): bigint {
    return this.#raft.lead;
  }

  /** The last index of this node's log, including unstable entries. */
  get lastIndex(): number {
    return this.#raft.log.lastIndex();
  }

  /** True if the next committed entry cannot be applied until this node's storage has it. */
  get isApplyWaitingForStorage(): boolean {
    const { log } = this.#raft;
    return log.applying < log.committed && log.maxAppliableIndex(this.#appliesUnstable) <= log.applying;
  }

  /** The number of voters in the active configuration. For a joint configuration, only the incoming voters count. */
  get voterCount(): number {
    return this.#raft.tracker.voterCount;
  }

  /**
   * True while this leader is transferring its leadership. It drops proposals until the transfer succeeds or is
   * aborted.
   */
  get isTransferring(): boolean {
    return this.#raft.leadTransferee !== NONE;
  }

  /**
   * The reason why a configuration change proposed now would be replaced by an empty entry. Either another change is
   * not yet committed or applied, or this leader has not applied the entries from earlier terms ("earlier entries").
   * Undefined if there is no obstacle, or if this node is not the leader.
   */
  get confChangeObstacle(): "uncommitted change" | "unapplied change" | "earlier entries" | undefined {
    const { state, pendingConfIndex, log } = this.#raft;
    const { applied, committed } = log;
    if (state !== StateType.StateLeader || applied >= pendingConfIndex) return undefined;
    if (hasConfChanges(log, committed, pendingConfIndex)) return "uncommitted change";
    return hasConfChanges(log, applied, Math.min(committed, pendingConfIndex)) ? "unapplied change" : "earlier entries";
  }

  /**
   * Applies a committed configuration change and returns the new configuration. Call it for every such change that the
   * application does not reject.
   */
  applyConfChange(change: ConfChange | ConfChangeV2): ConfState {
    return applyConfChange(this.#raft, asConfChangeV2(change));
  }

  /** Processes a message from a peer or a storage thread. Raft takes ownership of the message. */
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
      log.hasNextCommittedEntries(this.#appliesUnstable) ||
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

  /** Returns the pending work, which the caller must process. See {@link Ready}. */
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
      committedEntries: log.nextCommittedEntries(this.#appliesUnstable),
      messages: raft.messages,
      mustSync: mustSync(hardState ?? previous, previous, entries.length),
    };
    if (this.#asyncStorageWrites) addStorageMessages(raft, ready);
    else this.#planAdvance(ready);
    this.#accept(ready);
    return ready;
  }

  /**
   * For synchronous storage writes: adds the `messagesAfterAppend` for other nodes to this Ready, and keeps those for
   * this node until advance().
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
    // Replace the arrays even if they are empty, because the Ready owns them.
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    const { committedEntries } = ready;
    if (committedEntries.length > 0) {
      const { index } = committedEntries[committedEntries.length - 1]!;
      raft.log.acceptApplying(index, entriesSize(committedEntries), this.#appliesUnstable);
    }
  }

  /**
   * Reports that the last Ready has been persisted and applied. Must not be called with asynchronous storage writes.
   */
  advance(): void {
    if (this.#asyncStorageWrites) throw new AssertionError("Advance must not be called when using AsyncStorageWrites");
    const steps = this.#stepsOnAdvance;
    for (let i = 0; i < steps.length; i++) this.#raft.step(steps[i]!);
    steps.length = 0;
  }

  /** Returns a copy of the node's full status, including its configuration and the members' progress. */
  status(): Status {
    return status(this.#raft);
  }

  /** Like {@link status}, but cheaper: it omits the configuration and the progress. */
  basicStatus(): BasicStatus {
    return basicStatus(this.#raft);
  }

  /** Calls `visit` for each member in ID order. The Progress is not a copy: do not modify or retain it. */
  withProgress(visit: (progress: Readonly<Progress>) => void): void {
    for (const progress of this.#raft.tracker.members) visit(progress);
  }

  /** Reports that the last message to the given node could not be delivered. */
  reportUnreachable(id: bigint): void {
    const message = newMessage(MessageType.MsgUnreachable, NONE);
    message.from = id;
    this.#raft.step(message);
  }

  /**
   * Resumes replication to lagging followers. Call it when `Config.olderEntries` has finished loading entries, or has
   * failed to.
   */
  resumeReplication(): void {
    if (this.#raft.state === StateType.StateLeader) resumeReplication(this.#raft);
  }

  /**
   * Reports the outcome of sending a snapshot to the given node. Without this report, replication to that node may stay
   * paused.
   */
  reportSnapshot(id: bigint, outcome: "finish" | "failure"): void {
    const message = newMessage(MessageType.MsgSnapStatus, NONE);
    message.from = id;
    message.reject = outcome === "failure";
    this.#raft.step(message);
  }

  /**
   * Starts a leadership transfer to a voter. It is aborted after an election timeout. A follower forwards the request
   * to the leader.
   */
  transferLeader(transferee: bigint): void {
    const message = newMessage(MessageType.MsgTransferLeader, NONE);
    message.from = transferee;
    this.#raft.step(message);
  }

  /**
   * Makes a follower forget its leader, so that it can vote before the leader lease expires. Has no effect with
   * lease-based reads.
   */
  forgetLeader(): void {
    this.#raft.step(newMessage(MessageType.MsgForgetLeader, NONE));
  }

  /**
   * Requests the index at which a read is linearizable. The result arrives in a Ready, as a ReadState with this
   * context. The request can be lost, so the caller must retry.
   */
  readIndex(requestCtx: Uint8Array): void {
    const message = newMessage(MessageType.MsgReadIndex, NONE);
    message.entries = [newEntry(requestCtx)];
    this.#raft.step(message);
  }

  /**
   * Returns the index at which a read is linearizable now, if this node is the leader and the only voter. Returns -1 if
   * the caller must use `readIndex()`.
   */
  ownReadIndex(): number {
    return ownReadIndex(this.#raft);
  }

  /**
   * Shortens a candidate's wait: it campaigns again no later than `graceTicks` plus half an election timeout from now.
   * Returns false if this node is not a candidate.
   */
  standAgainSoon(graceTicks = 0): boolean {
    const raft = this.#raft;
    if (raft.state !== StateType.StateCandidate) return false;
    const ticks = graceTicks + 1 + raft.config.randomInt(Math.max(1, raft.config.electionTick >> 1));
    // Advance the timer instead of shortening the timeout, because the timeout is not chosen again when the node
    // becomes a pre-candidate, and would stay short.
    raft.electionElapsed += Math.max(0, raft.randomizedElectionTimeout - ticks);
    return true;
  }

  /** For tests and simulations: fixes the election timeout, in ticks, until the next change of role or term. */
  setRandomizedElectionTimeout(ticks: number): void {
    this.#raft.randomizedElectionTimeout = ticks;
  }
}
