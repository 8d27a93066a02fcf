/**
 * Requests that were proposed and wait for their entry to be applied here. Found by the suffix of the request ID.
 * One timeout for all, looked at with every tick, so that expiry costs no timer per request.
 */

import { IdTable } from "../../../base/collections/id-table.ts";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { EncodedResponse } from "../../../core/kv/encoded-pieces.ts";
import type { Span } from "../../../net/tracing/span.ts";
import type { ServerCall } from "../../../net/transport/grpc/server-call.ts";
import type { OutcomeHistograms } from "../metrics/outcome-histograms.ts";
import { REQUEST_TYPE_NAMES } from "../metrics/request-types.ts";

/** The call of a client that asks. */
export type AskingCall = Partial<Pick<ServerCall, "cancelled" | "deadlineMs" | "connection">>;

export interface PendingRequest {
  /** Called exactly once: with the encoded response, or with the error that refused it or ended the wait. */
  settle(response: EncodedResponse | undefined, error: EtcdError | undefined, applied?: AppliedRequest): void;
  /** True once nobody wants the response any more; the request is then not proposed late. */
  readonly abandoned?: boolean;
  /**
   * Once it is cancelled the request is not proposed late either. One that was proposed is still answered: the caller
   * may have to clean up.
   */
  readonly call?: AskingCall | undefined;
  /**
   * Enters the log ahead of this member's other waiting proposals: right behind what the log held when `call` was last
   * looked at.
   */
  readonly goesFirst?: boolean;
  /** Where the request came from, for the log. */
  readonly remoteAddress?: string | undefined;
  /** Hears when it is proposed and when its result is there. */
  readonly span?: Span | undefined;
}

/** More about an applied request, for the few callers that want it. */
export interface AppliedRequest {
  /** The compaction that the request started. */
  readonly compaction: { readonly isDone: boolean } | undefined;
}

export interface PendingSlot {
  /** The suffix of the request ID. */
  readonly id: number;
  readonly startMs: number;
  readonly request: PendingRequest;
  /** Which request of InternalRaftRequest; 0 for a change of the membership. */
  readonly field: number;
}

export class PendingRequests {
  readonly #slots: IdTable<PendingSlot>;
  readonly timeoutMs: number;
  readonly #seconds: OutcomeHistograms<string>;
  #closedWith: EtcdError | undefined;

  /**
   * `seconds` (etcd_server_request_duration_seconds) gets the requests that ended without a response too: a cluster
   * without a leader has no others.
   */
  constructor(timeoutMs: number, seconds: OutcomeHistograms<string>) {
    this.#slots = new IdTable();
    this.timeoutMs = timeoutMs;
    this.#seconds = seconds;
    this.#closedWith = undefined;
  }

  get size(): number {
    return this.#slots.size;
  }

  /** Settles the request in this turn once {@link close} was called. */
  add(suffix: number, startMs: number, request: PendingRequest, field: number = 0): void {
    if (this.#closedWith !== undefined) request.settle(undefined, this.#closedWith);
    else this.#slots.add({ id: suffix, startMs, request, field });
  }

  /** True until the request is settled. */
  has(suffix: number): boolean {
    return this.#slots.get(suffix) !== undefined;
  }

  /** True while somebody waits for this request. */
  isWanted(suffix: number): boolean {
    const slot = this.#slots.get(suffix);
    return slot !== undefined && !slot.request.abandoned;
  }

  /** As {@link isWanted}, for a request that has yet to be proposed. */
  isWorthProposing(suffix: number): boolean {
    const request = this.#slots.get(suffix)?.request;
    return request !== undefined && !request.abandoned && request.call?.cancelled !== true;
  }

  /** Takes the request out, for its outcome. */
  take(suffix: number): PendingSlot | undefined {
    return this.#slots.delete(suffix);
  }

  /**
   * Settles what has waited longer than the timeout, the oldest first; `errorFor` gets the time each request started.
   * Returns how many.
   */
  expire(nowMs: number, errorFor: (startMs: number) => EtcdError): number {
    if (this.#slots.size === 0) return 0;
    const expired = this.#slots.all().filter((slot) => nowMs - slot.startMs >= this.timeoutMs);
    expired.sort((a, b) => a.startMs - b.startMs || a.id - b.id);
    for (const { id, startMs } of expired) this.fail(id, nowMs, errorFor(startMs));
    return expired.length;
  }

  /** Settles a request of which nothing came; false when it is settled already. */
  fail(suffix: number, nowMs: number, error: EtcdError): boolean {
    const slot = this.take(suffix);
    if (slot === undefined) return false;
    const type = REQUEST_TYPE_NAMES.get(slot.field);
    if (type !== undefined) this.#seconds.observe(type, false, (nowMs - slot.startMs) / 1000);
    slot.request.settle(undefined, error);
    return true;
  }

  /** Settles everything with one error, also what comes later (the member stops). */
  close(error: EtcdError): void {
    this.#closedWith = error;
    const all = this.#slots.all();
    this.#slots.clear();
    for (const slot of all) slot.request.settle(undefined, error);
  }
}
