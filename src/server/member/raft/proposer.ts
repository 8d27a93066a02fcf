/**
 * Requests -> raft proposals: limits, IDs, waiting (etcd server/etcdserver/v3_server.go,
 * processInternalRaftRequestOnce).
 */

import { type EtcdError, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { encodeRaftRequest, RequestField } from "../../../core/apply/raft-request.ts";
import type { AuthInfo } from "../../../core/auth/auth-info.ts";
import type { LogRequest } from "../../../core/follow/revision-request.ts";
import { inOnePiece } from "../../../core/kv/encoded-pieces.ts";
import type { ConfChange } from "../../../core/raft/types.ts";
import type { Clock } from "../../../io/clock.ts";
import type { Span } from "../../../net/tracing/span.ts";
import type { AppliedRequest, AskingCall, PendingRequest, PendingRequests } from "./pending-requests.ts";
import { ProposalWindow, type ProposalWindowOwner, type WindowLimits } from "./proposal-window.ts";
import type { RaftDriver } from "./raft-driver.ts";
import type { RequestIdGenerator } from "./request-id.ts";

/** Committed entries that may wait to be applied before proposals are refused. */
const APPLY_LAG_MAX = 5000;
/** What lease revocations may use beyond that with the feature gate PriorityRequest. */
const PRIORITY_APPLY_LAG_MAX = 10_000;
/** Writes up to this share of a window's least size, normally 8 KiB, are proposed at once. */
const SMALL_SHARE = 1 / 256;
/** Those up to this share, normally 64 KiB, have a window of their own, so that they do not wait for the largest. */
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
  /** Why the member takes no such request for now; field 0 is a change of the membership. */
  readonly #refusal: (field: number) => EtcdError | undefined;
  readonly #windowBytes: number;
  readonly #baseDelay: BaseDelay;
  readonly #mediumWrites: ProposalWindow;
  readonly #largeWrites: ProposalWindow;
  /** Requests that were not committed, as far as this member knows. */
  failed: number;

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
    this.#baseDelay = new BaseDelay();
    this.#mediumWrites = new ProposalWindow(options.windowLimits, owner, this.#baseDelay);
    this.#largeWrites = new ProposalWindow(options.windowLimits, owner, this.#baseDelay);
    this.failed = 0;
  }

  /** Requests that wait. */
  get pending(): number {
    return this.#pending.size;
  }

  /**
   * Proposes the encoded request, on behalf of `identity`: undefined without authentication. `request` is copied before
   * this returns, unless it was allocated with headroom (`base/memory/headroom.ts`): then it becomes the log entry in
   * place, and must not be changed. `waiting` is settled once, maybe in this turn with a refusal.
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
    // Only clients send these. The member's own requests, such as checkpoints of leases, rely on their order.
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

  /** Entries were applied: writes that wait may have room now. */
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

  /** As {@link propose}, for callers off the hot path. Rejects with EtcdError. */
  request(
    field: RequestField,
    request: Uint8Array,
    options: { identity?: AuthInfo | undefined; span?: Span | undefined; call?: AskingCall | undefined } = {},
  ): Promise<{ response: Uint8Array; applied: AppliedRequest | undefined }> {
    const { identity, span, call } = options;
    return new Promise((resolve, reject) => {
      this.propose(field, request, identity, {
        call,
        span,
        settle: (response, error, applied) => {
          if (error !== undefined) reject(error);
          else resolve({ response: inOnePiece(response!), applied });
        },
      });
    });
  }

  /**
   * For a follower's copy, past all limits and refusals. The requests enter the log together and in order, or not at
   * all. Rejects with the first error, once all have ended.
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
        this.#pending.add(suffix, nowMs, { settle }, field);
        this.#driver.propose(encodeRaftRequest(field, bytes, this.#ids.id(suffix), identity), suffix);
      }
    });
  }

  /** Proposes a change of the membership; resolves once raft knows that it is applied. Rejects with EtcdError. */
  changeMembership(change: Omit<ConfChange, "id">, call?: AskingCall): Promise<void> {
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

  /** For the driver: a request that is no longer worth proposing ends here. Returns whether it did. */
  cancelIfUnwanted(suffix: number): boolean {
    if (this.#pending.isWorthProposing(suffix)) return false;
    if (this.#pending.fail(suffix, this.#clock.now(), etcdError("Canceled"))) this.failed++;
    return true;
  }

  /** For the driver: raft did not take the proposal. */
  dropped(suffix: number): void {
    this.failed++;
    this.#pending.take(suffix)?.request.settle(undefined, textError(GrpcCode.Unknown, "raft proposal dropped"));
  }

  /** Time passes: gives up on requests that waited too long. */
  tick(errorFor: (startMs: number) => EtcdError): void {
    const nowMs = this.#clock.now();
    this.failed += this.#pending.expire(nowMs, errorFor);
    this.#mediumWrites.tick(nowMs);
    this.#largeWrites.tick(nowMs);
  }
}

/**
 * How long a write takes that has no large ones ahead of it: the round trip between members, and their syncs. One write
 * is timed at a time.
 */
class BaseDelay {
  #ms: number | undefined;
  #timed: { readonly suffix: number; readonly sinceMs: number; readonly isLarge: boolean } | undefined;

  /** 0 until a write has ended. */
  get ms(): number {
    return this.#ms ?? 0;
  }

  /** A write is proposed while no large one is in flight. */
  proposed(suffix: number, nowMs: number, isLarge: boolean): void {
    this.#timed ??= { suffix, sinceMs: nowMs, isLarge };
  }

  /** Requests may have ended. */
  advance(nowMs: number, pending: { has(suffix: number): boolean }): void {
    const timed = this.#timed;
    if (timed === undefined || pending.has(timed.suffix)) return;
    this.#timed = undefined;
    const tookMs = Math.max(1, nowMs - timed.sinceMs);
    // One stall says little, and a large write may only have been slow because it is large.
    this.#ms = Math.min(tookMs, (this.#ms ?? tookMs) * (timed.isLarge ? 1 : 2));
  }
}
