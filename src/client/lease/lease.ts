/**
 * The user's handle to a lease. The "keeper" (lease-keeper.ts) renews the lease until it is revoked or released. The
 * lease reports its loss through events and a signal. It is "uncertain" while its TTL has passed without a confirmed
 * renewal.
 */
import { EventEmitter, setMaxListeners } from "node:events";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { EtcdError } from "../errors.ts";
import { emitSafely } from "../listeners.ts";

/** Events of a lease. */
export interface LeaseEventMap {
  /** The lease was renewed for this many seconds. */
  renewed: [ttlSeconds: number];
  /**
   * The TTL has passed without a response from the server, so the lease may have expired. Locks on it are lost.
   * Renewals continue, unless the lease was granted by a lock.
   */
  uncertain: [];
  /** The lease has expired or was revoked. */
  lost: [error: EtcdError];
}

/** The part of the lease keeper that a lease uses. */
export interface LeaseRenewals {
  nowMs(): number;
  revoke(lease: Lease, options: CallOptions): Promise<void>;
  /** Stops renewing the lease. */
  forget(lease: Lease): void;
  keepAliveOnce(id: bigint, options: CallOptions): Promise<number>;
}

/**
 * @internal A lease's key in the waiter queue of a lock or election (see queue-lease.ts). All calls that use the lease
 * in that queue share it.
 */
export interface Place {
  /**
   * The lock or campaign calls of this client that use the key. Each maps to the key's create revision as that call saw
   * it, or to undefined while the call is still joining the queue.
   */
  readonly calls: Map<object, number | undefined>;
  /**
   * The key that the last call to leave must delete, if any. Without `revision`, it is deleted whatever its create
   * revision.
   */
  key: { readonly revision?: number } | undefined;
}

/** A lease that is renewed automatically until it is revoked, released or lost: `await client.lease(seconds)`. */
export class Lease extends EventEmitter<LeaseEventMap> {
  /** The lease ID. The server chooses it unless the caller requested one. */
  readonly id: bigint;
  /** The TTL that the server granted, in seconds. */
  readonly ttlSeconds: number;
  readonly #keeper: LeaseRenewals;
  readonly #lost = new AbortController();
  /** The time until which the lease is certainly alive, in milliseconds on the keeper's clock. */
  #certainUntilMs: number;
  #error: EtcdError | undefined;
  #reportedUncertain: boolean;
  /** @internal When the next renewal is due, on the keeper's clock. */
  renewAtMs: number;
  /** @internal The send times of the keep-alives that have no response yet, on the keeper's clock, oldest first. */
  renewalsSentMs: number[] = [];
  /**
   * @internal The lease's keys in lock and election queues. They are indexed with their namespace prefix, because a
   * lease may be used in several namespaces.
   */
  readonly places: Map<string, Place> = new Map();
  /**
   * @internal Resolves when the pending deletions of this lease's queue keys have settled. A new lock or campaign call
   * waits for it. Otherwise the call could reuse a key that is about to be deleted.
   */
  leaving: Promise<void> | undefined;
  /**
   * @internal Callbacks of the locks and leaderships held on this lease. They run when the lease becomes uncertain or
   * ends.
   */
  readonly holders: Set<() => void> = new Set();
  /** Callbacks to run after each renewal, by lock or election key. Each is dropped once its `untilMs` has passed. */
  readonly #renewalCallbacks = new Map<string, { readonly callback: () => void; readonly untilMs: number }>();
  /** @internal True if the lease ended only locally. The cluster keeps it and its keys until the TTL passes. */
  isReleased = false;

  /**
   * Use `client.lease()`.
   * @internal
   */
  constructor(keeper: LeaseRenewals, id: bigint, ttlSeconds: number, startMs: number | undefined) {
    super();
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#keeper = keeper;
    // Any number of calls may listen on one lease's signal, and Node would warn of a leak above ten listeners.
    setMaxListeners(0, this.#lost.signal);
    // If the start of the TTL is unknown, the lease is uncertain until the first response.
    this.#certainUntilMs = startMs === undefined ? Number.NEGATIVE_INFINITY : startMs + ttlSeconds * 1000;
    this.#reportedUncertain = startMs === undefined;
    this.renewAtMs = startMs === undefined ? Number.NEGATIVE_INFINITY : startMs + (ttlSeconds * 1000) / 3;
  }

  /** @internal The send time of the oldest keep-alive that has no response yet. */
  get oldestSentMs(): number | undefined {
    return this.renewalsSentMs[0];
  }

  /** Aborts when the lease ends. Pass it to work that must not continue without the lease. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** True if the server reported that the lease is gone, or if this client revoked or released it. */
  get isEnded(): boolean {
    return this.#error !== undefined;
  }

  /** True if the TTL of the last renewal has not passed on the local clock, so the lease cannot have expired. */
  get isCertain(): boolean {
    return this.#error === undefined && this.#keeper.nowMs() < this.#certainUntilMs;
  }

  /** Why the lease ended, or undefined if it has not. */
  get error(): EtcdError | undefined {
    return this.#error;
  }

  /** Revokes the lease, which deletes the keys attached to it. */
  async revoke(options: CallOptions = {}): Promise<void> {
    await this.#keeper.revoke(this, options);
  }

  /** Stops renewing the lease. It expires when its TTL passes. */
  release(): void {
    if (!this.isEnded) this.isReleased = true;
    this.#keeper.forget(this);
    this.end(new EtcdError("LeaseLost", GrpcCode.NotFound, "the lease was released"));
  }

  /**
   * Renews the lease once, and resolves to its new TTL in seconds. Rejects with kind `LeaseNotFound` if the lease is
   * gone.
   */
  keepAliveOnce(options: CallOptions = {}): Promise<number> {
    return this.#keeper.keepAliveOnce(this.id, options);
  }

  /** Revokes the lease unless it has already ended: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.isEnded) await this.revoke();
  }

  /**
   * @internal Runs the callback after each renewal for the next `durationMs`, up to and including the first renewal
   * that is sent after that time.
   */
  onRenewalsWithin(placeName: string, durationMs: number, callback: () => void): void {
    this.#renewalCallbacks.set(placeName, { callback, untilMs: this.#keeper.nowMs() + durationMs });
  }

  /**
   * @internal Records a renewal. The TTL counts from when the request was sent, because the response may have been
   * delayed.
   */
  onRenewed(ttlSeconds: number, sentMs: number): void {
    // Responses on different connections can arrive in any order.
    this.#certainUntilMs = Math.max(this.#certainUntilMs, sentMs + ttlSeconds * 1000);
    this.#reportedUncertain = false;
    this.renewAtMs = sentMs + (ttlSeconds * 1000) / 3;
    for (const [placeName, { callback, untilMs }] of this.#renewalCallbacks) {
      if (sentMs >= untilMs) this.#renewalCallbacks.delete(placeName);
      callback();
    }
    this.#emit("renewed", ttlSeconds);
  }

  /** @internal The time until which the lease is certainly alive, on the keeper's clock. */
  get certainUntilMs(): number {
    return this.#certainUntilMs;
  }

  /** @internal */
  checkTime(nowMs: number): void {
    if (this.#reportedUncertain || this.isEnded || nowMs < this.#certainUntilMs) return;
    this.#reportedUncertain = true;
    this.#emit("uncertain");
    for (const lose of this.holders) lose();
  }

  /** @internal */
  end(error: EtcdError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#lost.abort(error);
    for (const lose of this.holders) lose();
    this.#emit("lost", error);
  }

  #emit<Name extends keyof LeaseEventMap>(name: Name, ...args: LeaseEventMap[Name]): void {
    emitSafely(this, name, args);
  }
}
