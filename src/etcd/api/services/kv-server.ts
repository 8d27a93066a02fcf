/**
 * Implements `KvServer` on a member: proposes writes, schedules reads, checks the quota and streams large ranges.
 *
 * Reads share a time budget in each turn (`turn-budget.ts`). Once it is used up, further reads wait for a later turn.
 */

import { earlyIfCancelled } from "../../../base/cancellation.ts";
import { type EtcdError, etcdError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import { sleep, type Timer } from "../../../base/io/clock.ts";
import { LongJobs } from "../../../base/io/long-jobs.ts";
import { TurnBudget } from "../../../base/io/turn-budget.ts";
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  type RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { AlarmHost } from "../../member/apply/no-space-alarm.ts";
import { fits, noSpaceRefusal } from "../../member/apply/no-space-alarm.ts";
import type { Member } from "../../member/member.ts";
import type { RequestCall } from "../../member/raft/pending-requests.ts";
import { canonicalRequest } from "../../state/apply/canonical-request.ts";
import { KEY_VALUE_OVERHEAD_BYTES, txnCostBytes, txnOf } from "../../state/apply/quota-cost.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import { type AuthInfo, NO_AUTH_INFO } from "../../state/auth/auth-info.ts";
import { refuseRange, refuseTxn } from "../../state/auth/request-permission.ts";
import { ChunkSizer } from "../../state/kv/chunk-sizer.ts";
import { hasShortResponse, readsFewKeys } from "../../state/kv/few-keys.ts";
import { RESPONSE_CHUNK_BYTES } from "../../state/kv/large-range.ts";
import type { LargeResponse } from "../../state/kv/large-response.ts";
import { RangeStream } from "../../state/kv/range-stream.ts";
import type { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import { refuseRead } from "../../state/kv/response-limit.ts";
import type { BackendReader, PinnedReader } from "../../state/mvcc/backend.ts";
import type { Store } from "../../state/mvcc/store.ts";
import { wireError } from "../grpc/call-gate.ts";
import { DrainSignal } from "../grpc/drain-signal.ts";
import type { KvServer, TimedRead, WaitingCall } from "../grpc/kv-server.ts";
import { refuseHealthRead } from "./health-calls.ts";
import type { ResponseCheckHost } from "./response-check.ts";
import { ResponseCheck } from "./response-check.ts";
import { mayDropRanges, needsPrecheck, precheck } from "./txn-precheck.ts";

const COMPACTION_POLL_MS = 5;
/**
 * Reads faster than this are not charged to the read time budget. For single keys the accounting would cost more than
 * it saves.
 */
const NOTED_MS = 0.05;
/**
 * The minimum time budget for reads per turn, which applies when the loop has little else to do. It is small because a
 * write takes several turns, and waits for the range reads in each.
 */
const READS_MS_MIN = 1;
/**
 * The target time for encoding one chunk of a large response. It is half a time slice, so that the last chunk of a
 * slice does not double the slice.
 */
const CHUNK_MS = 0.5;
/**
 * How long a slow client may pin an old read transaction. Pinned pages cannot be reused, so the database file grows by
 * every page that is replaced meanwhile.
 */
const PINNED_MS_MAX = 20_000;

type KvHost = AlarmHost &
  ResponseCheckHost &
  Pick<Member, "clock" | "compactions" | "header" | "metrics" | "outOfSpace" | "reads" | "slowRequests">;

export class MemberKvServer implements KvServer {
  readonly txnOpsMax: number;
  readonly #member: KvHost;
  /** The time budget for reads that are served in one step. They do not queue up with the chunks of streamed reads. */
  readonly #reads: TurnBudget;
  /** A second time budget, with which reads of a few keys skip the queue while `#reads` is used up. */
  readonly #overtaking: TurnBudget;
  readonly #longReads: LongJobs;
  /** Schedules RangeStream calls and in-process reads that cover only a few keys. */
  readonly #shortReads: LongJobs;
  readonly #responses: ResponseCheck;

  constructor(member: KvHost) {
    this.#member = member;
    this.#reads = new TurnBudget(member.clock, READS_MS_MIN);
    this.#overtaking = new TurnBudget(member.clock);
    this.#longReads = new LongJobs(member.clock);
    this.#shortReads = new LongJobs(member.clock);
    this.#responses = new ResponseCheck(member, this.#longReads);
    this.txnOpsMax = member.config.maxTxnOps;
  }

  get store(): Store {
    return this.#member.state.store;
  }

  get header(): ResponseHeaderEncoder {
    return this.#member.header;
  }

  propose(
    field: RequestField,
    request: Uint8Array,
    identity: AuthInfo | undefined,
    waiting: WaitingCall,
    mayBeLong: boolean = false,
  ): void {
    if (!mayBeLong) {
      this.#propose(field, request, identity, waiting);
      return;
    }
    // Copy the request, because the check of its response size may still run after the receive buffer is reused.
    const bytes = new Uint8Array(request);
    const txn =
      field === RequestField.Txn
        ? TxnRequest.decode(bytes)
        : TxnRequest.create({ success: [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.decode(bytes) })] });
    const checked = this.#responses.check(txn, identity, waiting.call);
    if (checked === undefined) this.#propose(field, bytes, identity, waiting);
    else
      checked
        .then(() => this.#propose(field, bytes, identity, waiting))
        .catch((thrown: unknown) => waiting.settle(undefined, wireError(thrown)));
  }

  #propose(field: RequestField, request: Uint8Array, identity: AuthInfo | undefined, waiting: WaitingCall): void {
    const { proposer, state } = this.#member;
    const canonical = canonicalRequest(field, request);
    this.admitWrite(field, canonical, identity);
    const isAtRisk = field === RequestField.Txn && mayDropRanges(state.cluster.version);
    if (isAtRisk && needsPrecheck(this, identity, TxnRequest.decode(canonical)))
      this.#proposeAfterPrecheck(new Uint8Array(canonical), identity, waiting);
    else proposer.propose(field, canonical, identity, waiting);
  }

  /** Throws an EtcdError if a feature refuses the encoded write. */
  admitWrite(field: RequestField, request: Uint8Array, identity: AuthInfo | undefined): void {
    const refusal = this.#member.features.refuseWrite(field, request, identity);
    if (refusal !== undefined) throw refusal;
  }

  #proposeAfterPrecheck(txn: Uint8Array, identity: AuthInfo | undefined, waiting: WaitingCall): void {
    this.#member.reads.add((error) => {
      try {
        if (error !== undefined) throw error;
        precheck(this, identity, TxnRequest.decode(txn));
        this.#member.proposer.propose(RequestField.Txn, txn, identity, waiting);
      } catch (thrown) {
        waiting.settle(undefined, wireError(thrown));
      }
    }, waiting.call);
  }

  waitRead(waiter: (error: EtcdError | undefined) => void, call: ServerCall, request: RangeRequest | TxnRequest): void {
    this.#member.reads.add((error) => this.#inTurn(waiter, error, call, request), call);
  }

  waitTurn(waiter: (error: undefined) => void, call: ServerCall, request: RangeRequest | TxnRequest): void {
    this.#inTurn(waiter, undefined, call, request);
  }

  #inTurn<E>(waiter: (error: E) => void, error: E, call: ServerCall, request: RangeRequest | TxnRequest): void {
    if (!this.#reads.isSpent || call.cancelled) this.#afterCongestion(waiter, error, call, request);
    else if (readsFewKeys(this.store, request)) this.#overtaking.run(this.#queued(waiter, error, call, request));
    else this.#reads.wait(this.#queued(waiter, error, call, request));
  }

  #queued<E>(waiter: (error: E) => void, error: E, call: ServerCall, request: RangeRequest | TxnRequest): () => void {
    return earlyIfCancelled(call, () => this.#afterCongestion(waiter, error, call, request));
  }

  /**
   * The last wait of a read: a large read waits while its connection is congested with unsent responses, or memory is
   * tight. This check comes last, because only then is it known how much unsent data the earlier reads have left.
   */
  #afterCongestion<E>(
    waiter: (error: E) => void,
    error: E,
    call: ServerCall,
    request: RangeRequest | TxnRequest,
  ): void {
    if (!call.isCongested || call.finished || error !== undefined || hasShortResponse(this.store, request)) {
      waiter(error);
      return;
    }
    call.afterCongestion(() => waiter(error));
  }

  /**
   * Schedules an in-process read. These can be expensive: if a thousand clients wait for one lock, each of them scans
   * all of the lock's keys.
   */
  readInTurn<T>(request: RangeRequest, read: () => T): Promise<T> {
    return this.#jobsFor(request).run(read);
  }

  #jobsFor(request: RangeRequest): LongJobs {
    return readsFewKeys(this.store, request) ? this.#shortReads : this.#longReads;
  }

  hasSpaceForPut(request: Uint8Array): boolean {
    // Estimate the key and value size by the message size. Decode for the exact size only near the quota.
    if (fits(this.#member, KEY_VALUE_OVERHEAD_BYTES + request.length)) return true;
    return this.hasSpaceForTxn(txnOf(PutRequest.decode(request)));
  }

  hasSpaceForTxn(request: TxnRequest): boolean {
    return fits(this.#member, txnCostBytes(request)) || this.#member.features.space.willRefuse(request);
  }

  noSpaceRefusal(): Promise<EtcdError> {
    return noSpaceRefusal(this.#member);
  }

  checkRange(identity: AuthInfo | undefined, request: RangeRequest): void {
    const { auth } = this.#member.state;
    // Reject the health probe of an unhealthy member before checking permissions, because `etcdctl endpoint health`
    // treats "permission denied" as healthy.
    const unhealthy = refuseHealthRead(this.#member, request);
    if (unhealthy !== undefined) throw unhealthy;
    if (auth.enabled) throwRefusal(refuseRange(auth.access, identity ?? NO_AUTH_INFO, request));
  }

  checkTxn(identity: AuthInfo | undefined, request: TxnRequest): void {
    const { auth, lessor } = this.#member.state;
    if (auth.enabled)
      throwRefusal(refuseTxn(auth.access, identity ?? NO_AUTH_INFO, (lease) => lessor.lookup(lease)?.keys, request));
  }

  checkIdentityFresh(identity: AuthInfo | undefined): void {
    if (identity !== undefined) throwRefusal(this.#member.state.auth.access.refuseStale(identity));
  }

  async compact(
    request: CompactionRequest,
    identity: AuthInfo | undefined,
    span: Span | undefined,
    call?: RequestCall,
  ): Promise<Uint8Array> {
    const member = this.#member;
    const { applied } = await member.proposer.request(RequestField.Compaction, CompactionRequest.encode(request), {
      identity,
      span,
      call,
    });
    const job = applied?.compaction;
    const { state } = member;
    if (request.physical && job !== undefined) {
      // Stop waiting if a snapshot from the leader replaces the database. The compaction continues in the new database.
      while (!job.isDone && member.state === state) {
        if (member.isStopping) throw etcdError("Stopped");
        if (call?.cancelled) throw etcdError("Canceled");
        member.compactions.awaiting++;
        await sleep(member.clock, COMPACTION_POLL_MS);
        member.compactions.awaiting--;
      }
      // The deletions are done but may not be durable. Without this commit, a crash would bring the deleted revisions
      // back until the compaction resumes.
      await member.state.backend.commit();
    }
    return member.header.response(member.state.store.revision);
  }

  async streamLarge(large: LargeResponse, call: ServerCall, request?: RangeRequest | TxnRequest): Promise<void> {
    const { clock, state, header } = this.#member;
    const drain = new DrainSignal(call);
    const { charge } = call;
    charge.set("list", large.heldBytes);
    let reader: PinnedReader | undefined;
    let pinned: Timer | undefined;
    try {
      // Pin the database only if the response needs it, because pinning may have to wait for a commit.
      if (!large.isFromIndex) reader = await state.backend.pinWithBuffers();
      const prepare = (): boolean => {
        const now = this.#member.state;
        // A response built from the key index may still read lease IDs from the database. Its revision is protected
        // from compaction, but not in a new database that a leader's snapshot has installed.
        if (reader === undefined && now !== state && large.atRevision < now.store.compactRevision)
          throw etcdError("Compacted");
        const startMs = clock.now();
        const isPrepared = large.prepare(reader ?? now.backend);
        call.meter?.worked(clock.now() - startMs, request);
        const { heldBytes } = large;
        const refusal = isPrepared ? undefined : refuseRead(heldBytes, state.memory.readBytesMax);
        if (refusal !== undefined) throw refusal;
        charge.set("list", heldBytes);
        return isPrepared;
      };
      await this.#longReads.repeat(() => call.cancelled || prepare());
      if (call.cancelled) return;
      pinned = clock.setTimer(PINNED_MS_MAX, () => {
        reader?.release();
        reader = undefined;
      });
      let isStarted = false;
      const pace = new ChunkSizer(RESPONSE_CHUNK_BYTES, CHUNK_MS);
      const sendChunk = (): boolean => {
        if (call.cancelled) return true;
        // Declare the message length in the same turn as the first chunk. Later, a new term could have made the
        // response header longer.
        if (!isStarted) call.beginMessage(large.messageBytes(header));
        isStarted = true;
        const startMs = clock.now();
        const chunk = large.nextChunk(reader ?? this.#unpinned(large), header, pace.bytes, (bytes) =>
          call.lend(bytes),
        )!;
        const tookMs = clock.now() - startMs;
        pace.took(chunk.length, tookMs);
        call.meter?.worked(tookMs, request);
        const canSendMore = call.continueMessage(chunk);
        drain.sent(canSendMore);
        return !canSendMore || large.isWritten;
      };
      while (!large.isWritten) {
        await drain.wait();
        if (call.cancelled) return;
        await this.#longReads.repeat(sendChunk);
      }
      call.end();
    } finally {
      pinned?.cancel();
      large.close();
      charge.set("list", 0);
      reader?.release();
    }
  }

  /**
   * Returns the current database, for a response that has no pinned transaction. A snapshot may have replaced the
   * database since the read began.
   * DIVERGES: the response fails if its revision is compacted meanwhile. etcd holds the whole response in memory (ADR
   * 0005).
   */
  #unpinned(large: LargeResponse): BackendReader {
    const { store, backend } = this.#member.state;
    if (!large.isFromIndex && large.atRevision < store.compactRevision) throw etcdError("Compacted");
    return backend;
  }

  async rangeStream(request: RangeRequest, call: ServerCall): Promise<void> {
    const { clock, header, config } = this.#member;
    call.meter?.read();
    const drain = new DrainSignal(call);
    const stream = new RangeStream(this.store, request, config.maxRequestBytes);
    const jobs = this.#jobsFor(request);
    const sendChunk = (): boolean => {
      // The call may have been failed in the meantime (`gate-server.ts`), if its client requires a leader and there is
      // none.
      if (call.finished) return true;
      // A snapshot from the leader may have replaced the store.
      stream.store = this.store;
      // Allow a chunk half the memory limit for a response, because sending copies each chunk once.
      stream.heldBytesMax = this.#member.state.memory.responseBytesMax / 2;
      const startMs = clock.now();
      const chunk = stream.step(header, call);
      call.meter?.worked(clock.now() - startMs, request);
      call.charge.set("list", stream.heldBytes);
      if (chunk !== undefined) drain.sent(call.send(chunk));
      return chunk !== undefined;
    };
    try {
      while (!stream.isDone && !call.finished) {
        await jobs.repeat(sendChunk);
        await drain.wait();
      }
      call.end();
    } finally {
      stream.close();
    }
  }

  observe(read: TimedRead, response: Uint8Array | undefined, error: EtcdError | undefined): void {
    const { metrics, clock, slowRequests } = this.#member;
    const nowMs = clock.now();
    const tookMs = nowMs - read.startMs;
    const executionMs = read.executedMs < 0 ? 0 : nowMs - read.executedMs;
    // Charge the read's time to the budget. A streamed read has no `response` here, and its time was already accounted
    // for chunk by chunk.
    if (response !== undefined && executionMs > NOTED_MS) this.#reads.spend(executionMs);
    const success = error === undefined;
    read.call.meter?.read();
    if (response !== undefined) read.call.meter?.worked(executionMs, read.request);
    metrics.requestSeconds.observe(read.type, success, tookMs / 1000);
    if (read.executedMs >= 0 && read.type === "Range")
      (success ? metrics.rangeSeconds : metrics.failedRangeSeconds).observe(executionMs / 1000);
    const { limits } = slowRequests;
    if (tookMs <= limits.applyMs && tookMs <= limits.unaryMs) return;
    const { type, request } = read;
    slowRequests.read({ type, request, response, error, tookMs, remoteAddress: read.call.connection.remoteAddress });
  }

  now(): number {
    return this.#member.clock.now();
  }
}
