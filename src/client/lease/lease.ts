/**
 * A lease as its user sees it: it is kept alive until it is revoked or released; who depends on it can watch its end.
 */
import { EventEmitter, setMaxListeners } from "node:events";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { EtcdError } from "../errors.ts";
import { tell } from "../listeners.ts";

/** Events of a lease. */
export interface LeaseEventMap {
  /** Renewed for so many seconds. */
  renewed: [ttlSeconds: number];
  /**
   * Its time has passed without a word from the server: it may be gone. Locks on it end. Renewals go on, unless a lock
   * has granted it.
   */
  uncertain: [];
  /** It is gone: expired or revoked. */
  lost: [error: EtcdError];
}

/** Who renews a lease. */
export interface LeaseRenewals {
  nowMs(): number;
  revoke(lease: Lease, options: CallOptions): Promise<void>;
  /** It is not renewed any more. */
  forget(lease: Lease): void;
  keepAliveOnce(id: bigint, options: CallOptions): Promise<number>;
}

/** @internal A place in the queue of a lock or an election, which all calls with one lease share. */
export interface Place {
  /**
   * Calls of this client that stand there, each with the revision of the key that it found; undefined while it is on
   * its way.
   */
  readonly calls: Map<object, number | undefined>;
  /** The key that the last of them has to take back, if any; without a revision: whatever is there. */
  key: { readonly revision?: number } | undefined;
}

/** A lease that is renewed by itself until it is revoked, released or lost: `await client.lease(seconds)`. */
export class Lease extends EventEmitter<LeaseEventMap> {
  /** Random unless one was asked for. */
  readonly id: bigint;
  /** As the server granted it, in seconds. */
  readonly ttlSeconds: number;
  readonly #keeper: LeaseRenewals;
  readonly #lost: AbortController;
  /** Of the clock, in milliseconds. */
  #certainUntilMs: number;
  #error: EtcdError | undefined;
  #toldUncertain: boolean;
  /** @internal When the next renewal is due, of the clock. */
  renewAtMs: number;
  /** @internal When the renewals were asked for that have no answer yet, of the clock; the oldest first. */
  asksMs: number[];
  /**
   * @internal Its places in queues, by their keys as the server knows them: a lease may be used in several namespaces.
   */
  readonly places: Map<string, Place>;
  /**
   * @internal Places in queues on this lease that are being given up: who joins with it again would find such a place,
   * and lose it.
   */
  leaving: Promise<void> | undefined;
  /** @internal Those who hold a lock or an office on it: they are told when it becomes uncertain, and when it ends. */
  readonly holders: Set<() => void>;
  /** What is done after each renewal, by the name of a place, and until when on the clock. */
  readonly #lookouts: Map<string, { readonly look: () => void; readonly untilMs: number }>;
  /** @internal It has ended here only: the cluster has it, and its keys, until its time has passed. */
  isReleased: boolean;

  /**
   * Use `client.lease()`.
   * @internal
   */
  constructor(keeper: LeaseRenewals, id: bigint, ttlSeconds: number, startMs: number | undefined) {
    super();
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#keeper = keeper;
    this.#lost = new AbortController();
    // As many calls as there are may stand on one lease: Node would warn of a leak from the eleventh on.
    setMaxListeners(0, this.#lost.signal);
    // Nothing is known of one whose beginning is not, before the first answer.
    this.#certainUntilMs = startMs === undefined ? Number.NEGATIVE_INFINITY : startMs + ttlSeconds * 1000;
    this.#error = undefined;
    this.#toldUncertain = startMs === undefined;
    this.renewAtMs = startMs === undefined ? Number.NEGATIVE_INFINITY : startMs + (ttlSeconds * 1000) / 3;
    this.asksMs = [];
    this.places = new Map();
    this.leaving = undefined;
    this.holders = new Set();
    this.#lookouts = new Map();
    this.isReleased = false;
  }

  /** @internal Of the oldest renewal without an answer. */
  get askedAtMs(): number | undefined {
    return this.asksMs[0];
  }

  /** Aborts when the lease is gone: for whatever must not go on without it. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** The server has said that it is gone, or it was revoked or released here. */
  get isEnded(): boolean {
    return this.#error !== undefined;
  }

  /** The last renewal still holds by our clock, so the lease certainly lives. */
  get isCertain(): boolean {
    return this.#error === undefined && this.#keeper.nowMs() < this.#certainUntilMs;
  }

  /** Why it ended. */
  get error(): EtcdError | undefined {
    return this.#error;
  }

  /** Revokes it: the keys attached to it are deleted. */
  async revoke(options: CallOptions = {}): Promise<void> {
    await this.#keeper.revoke(this, options);
  }

  /** Stops the renewals; the lease ends by itself when its time has passed. */
  release(): void {
    if (!this.isEnded) this.isReleased = true;
    this.#keeper.forget(this);
    this.end(new EtcdError("LeaseLost", GrpcCode.NotFound, "the lease was released"));
  }

  /** One renewal now; resolves to the seconds that it has from now. Rejects with kind LeaseNotFound when it is gone. */
  keepAliveOnce(options: CallOptions = {}): Promise<number> {
    return this.#keeper.keepAliveOnce(this.id, options);
  }

  /** Revokes it. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.isEnded) await this.revoke();
  }

  /** @internal Calls back after each renewal, up to the first one that is asked for when so much time has passed. */
  lookOut(placeName: string, durationMs: number, look: () => void): void {
    this.#lookouts.set(placeName, { look, untilMs: this.#keeper.nowMs() + durationMs });
  }

  /** @internal Its time counts from when the renewal was asked for: the answer may have been under way for long. */
  onRenewed(ttlSeconds: number, askedAtMs: number): void {
    // Answers over different connections come in any order.
    this.#certainUntilMs = Math.max(this.#certainUntilMs, askedAtMs + ttlSeconds * 1000);
    this.#toldUncertain = false;
    this.renewAtMs = askedAtMs + (ttlSeconds * 1000) / 3;
    for (const [placeName, { look, untilMs }] of this.#lookouts) {
      if (askedAtMs >= untilMs) this.#lookouts.delete(placeName);
      look();
    }
    tell(this, "renewed", ttlSeconds);
  }

  /** @internal Of the clock. */
  get certainUntilMs(): number {
    return this.#certainUntilMs;
  }

  /** @internal */
  checkTime(nowMs: number): void {
    if (this.#toldUncertain || this.isEnded || nowMs < this.#certainUntilMs) return;
    this.#toldUncertain = true;
    tell(this, "uncertain");
    for (const lose of this.holders) lose();
  }

  /** @internal */
  end(error: EtcdError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#lost.abort(error);
    for (const lose of this.holders) lose();
    tell(this, "lost", error);
  }
}
