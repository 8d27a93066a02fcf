/**
 * Turns requests into Raft proposals: checks the limits, assigns request IDs, and registers the waiting callers (etcd
 * server/etcdserver/v3_server.go, processInternalRaftRequestOnce).
 *
 * Puts and transactions, unless they are small, go through a proposal window (`proposal-window.ts`). A window limits
 * the bytes that are proposed and not yet applied, and queues the excess. There is one window for medium writes and one
 * for large writes.
 */

import { type EtcdError, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { ConfChange } from "../../raft/types.ts";
import type { LogRequest } from "../../state/apply/raft-request.ts";
import { encodeRaftRequest, RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { inOneBuffer } from "../../state/kv/encoded-chunks.ts";
import type { AppliedRequest, PendingRequest, PendingRequests, RequestCall } from "./pending-requests.ts";
import { ProposalWindow, type ProposalWindowOwner, type WindowLimits } from "./proposal-window.ts";
import type { RaftDriver } from "./raft-driver.ts";
import type { RequestIdGenerator } from "./request-id.ts";

/** Proposals are rejected while more committed entries than this wait to be applied. */
const APPLY_LAG_MAX = 5000;
/** The higher limit on unapplied entries for lease revocations, with the feature gate PriorityRequest. */
const PRIORITY_APPLY_LAG_MAX = 10_000;
/**
 * The size limit of a small write, as a share of a window's minimum size. Normally that is 8 KiB of 2 MiB. Small writes
 * bypass the windows and are proposed at once.
 */
const SMALL_SHARE = 1 / 256;
/**
 * The size limit of a medium write, as a share of a window's minimum size. Normally that is 64 KiB of 2 MiB. Medium
 * writes have a window of their own, so that they do not wait for large writes.
 */
const MEDIUM_SHARE = 1 / 32;

export class Proposer {
  readonly #driver: RaftDriver;
  readonly #pending: PendingRequests;
  readonly #ids: RequestIdGenerator;
  readonly #clock: Clock;
  readonly #requestBytesMax: number;
  readonly #priorityRequests: boolean;
  /** How many committed entries are not applied yet. */
  readonly #applyLag: () => number;
  /** Returns an error if the member currently rejects requests of this type. Field 0 stands for a membership change. */
  readonly #refusal: (field: number) => EtcdError | undefined;
  readonly #windowBytes: number;
  readonly #baseDelay = new BaseDelay();
  readonly #mediumWrites: ProposalWindow;
  readonly #largeWrites: ProposalWindow;
  /** The number of proposals that were cancelled, were dropped or timed out. */
  failed = 0;

  constructor(options: {
    driver: RaftDriver;
    pending: PendingRequests;
    ids: RequestIdGenerator;
    clock: Clock;
    requestBytesMax: number;
    windowLimits: WindowLimits;
    priorityRequests: boolean;
    applyLag: () => number;
    refusal: (field: number) => EtcdError | undefined;
  }) {
    this.#driver = options.driver;
    this.#pending = options.pending;
    this.#ids = options.ids;
    this.#clock = options.clock;
    this.#requestBytesMax = options.requestBytesMax;
    this.#priorityRequests = options.priorityRequests;
    this.#applyLag = options.applyLag;
    this.#refusal = options.refusal;
    const owner: ProposalWindowOwner = {
      propose: (data, suffix) => this.#driver.propose(data, suffix),
      isPending: (suffix) => this.#pending.has(suffix),
      cancelIfUnwanted: (suffix) => this.cancelIfUnwanted(suffix),
    };
    this.#windowBytes = options.windowLimits.proposalWindowBytes;
    this.#mediumWrites = new ProposalWindow(options.windowLimits, owner, this.#baseDelay);
    this.#largeWrites = new ProposalWindow(options.windowLimits, owner, this.#baseDelay);
  }

  /** The number of pending requests. */
  get pending(): number {
    return this.#pending.size;
  }

  /**
   * Proposes the encoded request on behalf of `identity`, which is undefined without authentication. `request` is
   * copied before this returns, unless it was allocated with headroom (`headroom.ts`): then its buffer becomes the log
   * entry, and must not be modified. `waiting` is settled exactly once, synchronously if the request is rejected.
   */
  propose(field: RequestField, request: Uint8Array, identity: AuthInfo | undefined, waiting: PendingRequest): void {
    const refusal = this.#refusal(field) ?? this.#lagRefusal(field);
    if (refusal !== undefined) {
      waiting.settle(undefined, refusal);
      return;
    }
    const suffix = this.#ids.next();
    const data = encodeRaftRequest(field, request, this.#ids.id(suffix), identity);
    if (data.length > this.#requestBytesMax) {
      waiting.settle(undefined, etcdError("RequestTooLarge"));
      return;
    }
    const nowMs = this.#clock.now();
    this.#pending.add(suffix, nowMs, waiting, field);
    waiting.span?.event("Send raft proposal");
    // Only puts and transactions, which come from clients, go through the windows. The member's own requests, such as
    // lease checkpoints, must stay in order.
    const isWrite = field === RequestField.Put || field === RequestField.Txn;
    const isLarge = data.length > SMALL_SHARE * this.#windowBytes;
    if (isWrite && this.#mediumWrites.isEmpty && this.#largeWrites.isEmpty)
      this.#baseDelay.proposed(suffix, nowMs, isLarge);
    if (isWrite && isLarge) this.#proposeInWindow(data, suffix, waiting);
    else this.#driver.propose(data, suffix, waiting.goesFirst);
  }

  #proposeInWindow(data: Uint8Array, suffix: number, { call }: PendingRequest): void {
    const nowMs = this.#clock.now();
    const deadlineMs = Math.min(call?.deadlineMs ?? Number.POSITIVE_INFINITY, nowMs + this.#pending.timeoutMs);
    const window = data.length > MEDIUM_SHARE * this.#windowBytes ? this.#largeWrites : this.#mediumWrites;
    if (!window.add({ data, suffix, deadlineMs, connection: call?.connection }, nowMs))
      this.#pending.fail(suffix, nowMs, etcdError("RequestTooManyRequests"));
  }

  /** Call after entries were applied: the windows may now have space for waiting writes. */
  applied(): void {
    const nowMs = this.#clock.now();
    this.#baseDelay.advance(nowMs, this.#pending);
    this.#mediumWrites.advance(nowMs);
    this.#largeWrites.advance(nowMs);
  }

  #lagRefusal(field: RequestField): EtcdError | undefined {
    const lagMax =
      this.#priorityRequests && field === RequestField.LeaseRevoke ? PRIORITY_APPLY_LAG_MAX : APPLY_LAG_MAX;
    return this.#applyLag() > lagMax ? etcdError("RequestTooManyRequests") : undefined;
  }

  /** The promise form of {@link propose}, for callers off the hot path. Rejects with EtcdError. */
  request(
    field: RequestField,
    request: Uint8Array,
    options: { identity?: AuthInfo | undefined; span?: Span | undefined; call?: RequestCall | undefined } = {},
  ): Promise<{ response: Uint8Array; applied: AppliedRequest | undefined }> {
    const { identity, span, call } = options;
    return new Promise((resolve, reject) => {
      this.propose(field, request, identity, {
        call,
        span,
        settle: (response, error, applied) => {
          if (error !== undefined) reject(error);
          else resolve({ response: inOneBuffer(response!), applied });
        },
      });
    });
  }

  /**
   * Proposes the writes that --follow copies from another cluster, bypassing all limits and checks. The requests enter
   * the log together and in order, or not at all. Once all have finished, rejects with the first error, if any.
   */
  requestAll(requests: readonly LogRequest[], identity: AuthInfo | undefined): Promise<void> {
    const nowMs = this.#clock.now();
    return new Promise((resolve, reject) => {
      let left = requests.length;
      let failure: EtcdError | undefined;
      const settle = (_response: unknown, error: EtcdError | undefined): void => {
        failure ??= error;
        if (--left > 0) return;
        if (failure === undefined) resolve();
        else reject(failure);
      };
      for (const { field, bytes } of requests) {
        const suffix = this.#ids.next();
        this.#pending.add(suffix, nowMs, { settle, isProposedOnce: true }, field);
        this.#driver.propose(encodeRaftRequest(field, bytes, this.#ids.id(suffix), identity), suffix);
      }
    });
  }

  /** Proposes a membership change. Resolves once Raft knows that the change is applied. Rejects with EtcdError. */
  changeMembership(change: Omit<ConfChange, "id">, call?: RequestCall): Promise<void> {
    const refusal = this.#refusal(0);
    if (refusal !== undefined) return Promise.reject(refusal);
    return new Promise((resolve, reject) => {
      const suffix = this.#ids.next();
      this.#pending.add(suffix, this.#clock.now(), {
        call,
        settle: (_response, error) => (error === undefined ? resolve() : reject(error)),
      });
      this.#driver.proposeConfChange({ ...change, id: this.#ids.id(suffix) }, suffix);
    });
  }

  /** Cancels a queued request if its caller no longer waits. Returns true if the request must not be proposed. */
  cancelIfUnwanted(suffix: number): boolean {
    if (this.#pending.shouldPropose(suffix)) return false;
    if (this.#pending.fail(suffix, this.#clock.now(), etcdError("Canceled"))) this.failed++;
    return true;
  }

  /** Fails a request whose proposal Raft has dropped. Called by the driver. */
  dropped(suffix: number): void {
    this.failed++;
    this.#pending.take(suffix)?.request.settle(undefined, textError(GrpcCode.Unknown, "raft proposal dropped"));
  }

  /** Fails the requests that have timed out. Call at every tick. */
  tick(errorFor: (startMs: number) => EtcdError): void {
    const nowMs = this.#clock.now();
    this.failed += this.#pending.expire(nowMs, errorFor);
    this.#mediumWrites.tick(nowMs);
    this.#largeWrites.tick(nowMs);
  }
}

/**
 * Measures the base delay: the latency of a write with no medium or large write ahead of it. That is the round trip
 * between members plus their fsyncs. Only one write is timed at a time.
 */
class BaseDelay {
  #ms: number | undefined;
  #timed: { readonly suffix: number; readonly sinceMs: number; readonly isLarge: boolean } | undefined;

  /** The base delay in milliseconds, or 0 until the first timed write has finished. */
  get ms(): number {
    return this.#ms ?? 0;
  }

  /**
   * Starts timing this write, unless another write is being timed. Call only while both windows are empty. `isLarge` is
   * true for a medium or large write.
   */
  proposed(suffix: number, nowMs: number, isLarge: boolean): void {
    this.#timed ??= { suffix, sinceMs: nowMs, isLarge };
  }

  /** Updates the delay if the timed write is no longer pending. */
  advance(nowMs: number, pending: { has(suffix: number): boolean }): void {
    const timed = this.#timed;
    if (timed === undefined || pending.has(timed.suffix)) return;
    this.#timed = undefined;
    const tookMs = Math.max(1, nowMs - timed.sinceMs);
    // A small write can at most double the estimate, since one stall means little. Any larger write can only lower the
    // estimate, since its size may be why it was slow.
    this.#ms = Math.min(tookMs, (this.#ms ?? tookMs) * (timed.isLarge ? 1 : 2));
  }
}
