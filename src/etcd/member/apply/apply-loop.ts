/**
 * Applies committed entries in order, in short time slices so that the event loop is not blocked (etcd
 * server/etcdserver/server.go: applyAll, apply).
 *
 * Invariants:
 * - Entries at or below the consistent index are already in the database, from before the restart or from a snapshot.
 *   They only update Raft's bookkeeping.
 * - Entries that were in the WAL at startup are replayed: they change the state, but issue no token, raise no alarm and
 *   send no response.
 * - Each slice writes the consistent index in the same backend batch as the effects of its entries.
 * - The caller of a configuration change gets its response only after Raft knows that the change is applied. Otherwise
 *   Raft would reject the caller's next change.
 * - While the database's commits lag behind the writes, nothing is applied. Writers wait, and memory stays bounded.
 */

import { assert } from "../../../base/assert.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { ConfChange } from "../../../base/proto/generated/raft.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { type ConfState, type Entry, EntryType } from "../../raft/types.ts";
import type { ApplyResult, EntryContext } from "../../state/apply/applier.ts";
import { loadConsistentIndex, saveConsistentIndex } from "../../state/apply/consistent-index.ts";
import { RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import { translateV2Request } from "../../state/apply/v2-request.ts";
import { dropResponse } from "../../state/kv/encoded-chunks.ts";
import type { LeaseClock } from "../../state/lease/lease-clock.ts";
import { countV2Keys } from "../../state/membership/v2-keys.ts";
import type { CompactionJob } from "../../state/mvcc/compaction.ts";
import type { WatchEvent } from "../../state/mvcc/watch-event.ts";
import type { MemberState } from "../member-state.ts";
import type { PendingRequests, PendingSlot } from "../raft/pending-requests.ts";
import type { ClaimedEntries } from "./claimed-entries.ts";
import { type ConfChangeEffects, ConfChanges } from "./conf-changes.ts";

/** The maximum length of a time slice, in milliseconds. */
const SLICE_MS = 4;
/** How often to check whether the database's commits have caught up. */
const CATCH_UP_MS = 10;

/** The side effects of applying entries, outside the replicated state. */
export interface ApplyEffects extends ConfChangeEffects {
  /**
   * Passes on some events of a write that takes several steps, so that they can be encoded in advance. A later
   * {@link notify} includes these events, in this order.
   */
  prepare(events: Sequence<WatchEvent>): void;
  notify(events: Sequence<WatchEvent>, revision: number): void;
  compactionAccepted(job: CompactionJob): void;
  /** Called for the first entry of a leader's term. All entries of earlier terms are applied by then. */
  firstCommitInTerm(term: number): void;
  /** Called when a write has exceeded the quota. Raises the NOSPACE alarm, and then calls `then`. */
  raiseNoSpace(then: () => void): void;
  snapshotForced(): void;
  /** Called when the apply loop has stopped because of a fatal error. */
  failed(error: Error): void;
  /** Called at the end of each time slice. Everything up to `index` is applied. */
  advanced(index: number): void;
  /** Called for every applied request, whichever member proposed it. `payload` is the entry's data. */
  applied(request: RaftRequestReader, payload: Uint8Array, tookMs: number, result: ApplyResult): void;
  /** Called after `applied()` if this member proposed the request, just before the caller gets the response. */
  responding(
    slot: PendingSlot,
    request: RaftRequestReader,
    payload: Uint8Array,
    nowMs: number,
    result: ApplyResult,
  ): void;
}

/** The last applied entry, and Raft's configuration as of that entry. */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
}

type LogPosition = Pick<Entry, "index" | "term">;

interface Job {
  readonly entries: readonly Entry[];
  readonly done: () => void;
  next: number;
  /** Callbacks that send responses. They run after `done` has been called. */
  readonly afterwards: (() => void)[];
}

export class ApplyLoop {
  readonly #clock: Clock;
  readonly #leaseClock: LeaseClock;
  readonly #logger: Logger;
  readonly #effects: ApplyEffects;
  readonly #pending: PendingRequests;
  readonly #requestPrefix: number;
  readonly #writeStepsMs: number;
  readonly #reader = new RaftRequestReader();
  readonly #context: EntryContext = { index: 0, nowMs: 0 };
  readonly #jobs: Job[] = [];
  readonly #ownLogEnd: LogPosition;
  #state: MemberState;
  #confChanges: ConfChanges;
  #appliedIndex: number;
  #appliedTerm: number;
  #consistentIndex: number;
  /**
   * Checks that the database can really contain the entries that are skipped as already applied. The check fails if a
   * request is still pending for such an entry. Undefined after a snapshot, because the leader's database may
   * legitimately contain requests that are still pending here.
   */
  #claimed: ClaimedEntries | undefined;
  /**
   * True if this time slice has met a v2 API request. etcd 3.7 panics on those, so a snapshot is forced that covers the
   * entry.
   */
  #sawV2 = false;
  #hasWarnedOfV2 = false;
  /** When the last request finished applying. */
  #appliedMs = 0;
  /** When the first step started, for an entry that is applied in several steps. */
  #firstStepMs: number | undefined;
  /** The timer for the next check of a database whose commits are lagging. */
  #pause: Timer | undefined;
  #busy = false;
  #stopped = false;

  constructor(options: {
    clock: Clock;
    leaseClock: LeaseClock;
    logger: Logger;
    effects: ApplyEffects;
    pending: PendingRequests;
    state: MemberState;
    applied: AppliedPosition;
    consistentIndex: number;
    claimed?: ClaimedEntries;
    /**
     * The last entry in the WAL at startup. The WAL's commit index cannot be used instead, because it is only written
     * with the next entry.
     */
    ownLogEnd?: LogPosition;
    /** How long a write of several steps may run in one turn. See `MemberConfig`. */
    writeStepsMs: number;
  }) {
    this.#clock = options.clock;
    this.#leaseClock = options.leaseClock;
    this.#logger = options.logger;
    this.#effects = options.effects;
    this.#pending = options.pending;
    this.#requestPrefix = Number(options.state.memberId & 0xffffn);
    this.#writeStepsMs = options.writeStepsMs;
    this.#ownLogEnd = options.ownLogEnd ?? { index: 0, term: 0 };
    this.#state = options.state;
    this.#confChanges = new ConfChanges(options.state, options.applied.confState, options.effects);
    this.#appliedIndex = options.applied.index;
    this.#appliedTerm = options.applied.term;
    this.#consistentIndex = options.consistentIndex;
    this.#claimed = options.claimed;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /**
   * True while the WAL is being replayed. The state may then be older than what this member served before its restart.
   */
  get isReplaying(): boolean {
    return this.#isReplayed(this.#appliedIndex + 1, this.#appliedTerm);
  }

  /**
   * True if the entry was in the WAL at startup. An entry with a later term is new, even if it reuses a replayed index.
   */
  #isReplayed(index: number, term: number): boolean {
    return index <= this.#ownLogEnd.index && term <= this.#ownLogEnd.term;
  }

  get consistentIndex(): number {
    return this.#consistentIndex;
  }

  get confState(): ConfState {
    return this.#confChanges.confState;
  }

  /** Queues entries to be applied after those already queued. Calls `done` when all of them are applied. */
  apply(entries: readonly Entry[], done: () => void): void {
    this.#jobs.push({ entries, done, next: 0, afterwards: [] });
    if (!this.#busy) this.#run();
  }

  /**
   * Continues from an installed snapshot. The snapshot's database may be ahead of the snapshot's index: an etcd that
   * was killed labels the snapshot with the commit index of its WAL, which may be older.
   */
  restored(state: MemberState, { index, term, confState }: AppliedPosition): void {
    assert(this.#jobs.length === 0, "a snapshot is installed between applied entries");
    this.#state = state;
    this.#confChanges = new ConfChanges(state, confState, this.#effects);
    this.#appliedIndex = index;
    this.#appliedTerm = term;
    this.#consistentIndex = Math.max(index, loadConsistentIndex(state.backend).index);
    this.#claimed = undefined;
  }

  stop(): void {
    this.#stopped = true;
    this.#pause?.cancel();
    this.#jobs.length = 0;
  }

  readonly #run = (): void => {
    this.#busy = true;
    let job = this.#jobs[0];
    while (job !== undefined && !this.#stopped) {
      // A job without entries marks a snapshot's place in the queue. It must not wait for the database's commits to
      // catch up: an earlier snapshot may be installing, and that installation requires an empty queue.
      if (job.entries.length > 0 && this.#state.backend.isBehind) {
        this.#pause = this.#clock.setTimer(CATCH_UP_MS, this.#run);
        return;
      }
      if (!this.#applySlice(job)) {
        this.#clock.nextTurn(this.#run);
        return;
      }
      this.#jobs.shift();
      job.done();
      for (const respond of job.afterwards) respond();
      job = this.#jobs[0];
    }
    this.#busy = false;
  };

  /** Applies the job's entries for one time slice. Returns true if the job is complete. */
  #applySlice(job: Job): boolean {
    const startMs = this.#clock.now();
    let applied = 0;
    while (job.next < job.entries.length && !this.#stopped) {
      if (!this.#applyEntry(job.entries[job.next]!, job)) {
        if (this.#clock.now() - startMs < this.#writeStepsMs) continue;
        break;
      }
      job.next++;
      // Check the time after every request, because a single one may be slow: a put with a lease checks the user's
      // permission for all keys of that lease. Requests update `#appliedMs`; read the clock too in case entries have
      // none.
      const nowMs = (++applied & 31) === 0 ? this.#clock.now() : this.#appliedMs;
      if (nowMs - startMs > SLICE_MS) break;
    }
    if (this.#appliedIndex > this.#consistentIndex) {
      this.#consistentIndex = this.#appliedIndex;
      saveConsistentIndex(this.#state.backend, this.#appliedIndex, this.#appliedTerm);
      if (this.#sawV2) this.#effects.snapshotForced();
      this.#sawV2 = false;
    }
    this.#state.backend.endBatch();
    this.#effects.advanced(this.#appliedIndex);
    return job.next >= job.entries.length;
  }

  /** Returns false if the entry is not finished: it needs another call for its next step, or the loop has stopped. */
  #applyEntry(entry: Entry, job: Job): boolean {
    const { index, term } = entry;
    if (index <= this.#appliedIndex) return true;
    assert(index === this.#appliedIndex + 1, "committed entries follow each other");
    const isNew = index > this.#consistentIndex;
    if (!isNew && !this.#maySkip(entry)) return false;
    if (term !== this.#state.header.raftTerm) this.#state.header.raftTerm = term;
    if (entry.type === EntryType.EntryConfChange) {
      if (isNew) this.#applyConfChange(entry, job);
      else this.#confChanges.follow(ConfChange.decode(entry.data), index);
    } else {
      assert(entry.type === EntryType.EntryNormal, "entries are normal ones or conf changes");
      if (entry.data.length > 0) {
        this.#reader.read(entry.data);
        if (this.#reader.isV2) this.#sawV2 = true;
        if (isNew && !this.#applyRequest(entry)) return false;
      } else if (term !== this.#appliedTerm) {
        // DIVERGES: only the first empty entry of a term counts. Later empty entries are configuration changes that
        // Raft ignored. etcd extends all leases for each of them, including leases whose revocation is already in the
        // log.
        this.#effects.firstCommitInTerm(term);
      }
    }
    this.#appliedIndex = index;
    this.#appliedTerm = term;
    return true;
  }

  /** Returns true if the entry may be skipped as already applied. If not, stops the loop and reports a fatal error. */
  #maySkip(entry: Entry): boolean {
    const refusal = this.#claimed?.refusal(entry, () => this.#isAwaited(entry));
    if (refusal === undefined) return true;
    this.stop();
    this.#effects.failed(new Error(refusal));
    return false;
  }

  #isAwaited({ type, data }: Entry): boolean {
    if (type !== EntryType.EntryNormal || data.length === 0) return false;
    this.#reader.read(data);
    return this.#reader.idPrefix === this.#requestPrefix && this.#pending.has(this.#reader.idSuffix);
  }

  #warnOfV2Write(entry: Entry): void {
    if (this.#hasWarnedOfV2 || countV2Keys(undefined, [entry]) === 0) return;
    this.#hasWarnedOfV2 = true;
    this.#logger.warn("the log has writes to keys of the v2 API, which this member ignores", { index: entry.index });
  }

  /** Applies the request that `#reader` has just parsed. Returns false if the request needs further steps. */
  #applyRequest(entry: Entry): boolean {
    const request = this.#reader;
    let payload = entry.data;
    if (request.isV2) {
      const translated = translateV2Request(request, payload);
      if (translated === undefined) {
        this.#warnOfV2Write(entry);
        return true;
      }
      payload = translated;
      request.read(payload);
    }
    const isReplayed = this.#isReplayed(entry.index, entry.term);
    // Skip a replayed Authenticate request, which changes no state.
    // DIVERGES: etcd issues the token again, however old it is (docs/reference/compat/security.md).
    if (isReplayed && request.field === RequestField.Authenticate) return true;
    const suffix = !isReplayed && request.idPrefix === this.#requestPrefix ? request.idSuffix : -1;
    const wanted = suffix >= 0 && this.#pending.isWanted(suffix);
    const stepStartMs = this.#clock.now();
    this.#context.index = entry.index;
    this.#context.nowMs = this.#leaseClock.at(stepStartMs);
    const result = this.#state.applier.apply(request, payload, wanted, this.#context);
    if (result.isUnfinished) {
      if (result.events.length > 0) this.#effects.prepare(result.events);
      this.#firstStepMs ??= stepStartMs;
      return false;
    }
    const startMs = this.#firstStepMs ?? stepStartMs;
    this.#firstStepMs = undefined;
    const nowMs = this.#clock.now();
    this.#appliedMs = nowMs;
    this.#effects.applied(request, payload, nowMs - startMs, result);
    if (result.events.length > 0) this.#effects.notify(result.events, result.revision);
    if (result.compaction !== undefined) this.#effects.compactionAccepted(result.compaction);
    if (result.forceSnapshot) this.#effects.snapshotForced();
    const slot = suffix >= 0 ? this.#pending.take(suffix) : undefined;
    if (slot !== undefined) {
      slot.request.span?.event("Receive raft result");
      slot.request.call?.meter?.wrote(nowMs - startMs, request, payload);
      this.#effects.responding(slot, request, payload, nowMs, result);
    }
    const { response, error, compaction } = result;
    if (slot === undefined || error !== undefined) dropResponse(response);
    if (error?.kind === "NoSpace" && !isReplayed && !this.#state.alarms.isRaised(AlarmType.NOSPACE)) {
      this.#effects.raiseNoSpace(() => slot?.request.settle(undefined, error));
      return true;
    }
    if (slot === undefined) return true;
    if (error !== undefined) slot.request.settle(undefined, error);
    else if (response !== undefined)
      slot.request.settle(response, undefined, compaction === undefined ? undefined : { compaction });
    // The caller disconnected before the entry was applied, so no response was built.
    else slot.request.settle(undefined, etcdError("Canceled"));
    return true;
  }

  #applyConfChange(entry: Entry, job: Job): void {
    const change = ConfChange.decode(entry.data);
    const error = this.#confChanges.apply(change, entry.index);
    if (error !== undefined) this.#logger.error("Validation on configuration change failed", { error: error.message });
    const id = change.id;
    if (id >> 48n !== BigInt(this.#requestPrefix)) return;
    const slot = this.#pending.take(Number(id & 0xffffffffffffn));
    if (slot !== undefined)
      job.afterwards.push(() => slot.request.settle(error === undefined ? new Uint8Array(0) : undefined, error));
  }
}
