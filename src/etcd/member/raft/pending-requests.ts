/**
 * The table of requests that this member has proposed and that wait for their entry to be applied. The key is the
 * request's `suffix`: the low 48 bits of its ID (`request-id.ts`). All requests have the same timeout, which is checked
 * at every tick, so no request needs a timer of its own.
 */

import { IdTable } from "../../../base/collections/id-table.ts";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { EncodedResponse } from "../../state/kv/encoded-chunks.ts";
import type { OutcomeHistograms } from "../metrics/outcome-histograms.ts";
import { REQUEST_TYPE_NAMES } from "../metrics/request-types.ts";

/** The gRPC call on whose behalf a proposal or a read is made. */
export type RequestCall = Partial<Pick<ServerCall, "cancelled" | "deadlineMs" | "connection" | "meter">>;

export interface PendingRequest {
  /** Called exactly once, with either the encoded response or an error (a rejection, a timeout or a shutdown). */
  settle(response: EncodedResponse | undefined, error: EtcdError | undefined, applied?: AppliedRequest): void;
  /** True once the caller no longer wants the response. If the request is still queued, it is then not proposed. */
  readonly abandoned?: boolean;
  /**
   * The client's call. If the call is cancelled while the request is still queued, the request is not proposed. A
   * request that was already proposed still gets its response, because the caller may have to clean up.
   */
  readonly call?: RequestCall | undefined;
  /**
   * If true, the request is proposed ahead of this member's other queued proposals. Its entry then directly follows
   * what the log held when `call.cancelled` was last checked.
   */
  readonly goesFirst?: boolean;
  /** If true, the request fails when its leader has lost it. Otherwise it is proposed again. */
  readonly isProposedOnce?: boolean;
  /** The client's address, for the slow-request log. */
  readonly remoteAddress?: string | undefined;
  /** A tracing span. It gets one event when the request is proposed, and another when the result is known. */
  readonly span?: Span | undefined;
}

/** Extra details about an applied request, which few callers need. */
export interface AppliedRequest {
  /** The compaction that the request started. */
  readonly compaction: { readonly isDone: boolean } | undefined;
}

export interface PendingSlot {
  /** The low 48 bits of the request ID. */
  readonly id: number;
  readonly startMs: number;
  readonly request: PendingRequest;
  /** The request's field number in InternalRaftRequest, or 0 for a membership change. */
  readonly field: number;
  /** The only term in which the submitted proposal can commit. 0 while it is queued, and for a membership change. */
  term: number;
  /** The submitted proposal, if it may be proposed again. */
  data: Uint8Array | undefined;
}

const oldestFirst = (a: PendingSlot, b: PendingSlot): number => a.startMs - b.startMs || a.id - b.id;

export class PendingRequests {
  readonly #slots = new IdTable<PendingSlot>();
  readonly timeoutMs: number;
  readonly #seconds: OutcomeHistograms<string>;
  #closedWith: EtcdError | undefined;

  /**
   * `seconds` is etcd_server_request_duration_seconds. Requests that fail before they are applied are recorded in it
   * too, because in a cluster without a leader all requests fail that way.
   */
  constructor(timeoutMs: number, seconds: OutcomeHistograms<string>) {
    this.timeoutMs = timeoutMs;
    this.#seconds = seconds;
  }

  get size(): number {
    return this.#slots.size;
  }

  /** Registers a request. After {@link close}, the request fails immediately instead. */
  add(suffix: number, startMs: number, request: PendingRequest, field: number = 0): void {
    if (this.#closedWith !== undefined) request.settle(undefined, this.#closedWith);
    else this.#slots.add({ id: suffix, startMs, request, field, term: 0, data: undefined });
  }

  /** True until the request is settled. */
  has(suffix: number): boolean {
    return this.#slots.get(suffix) !== undefined;
  }

  /** True while the request is pending and its caller still wants the response. */
  isWanted(suffix: number): boolean {
    const slot = this.#slots.get(suffix);
    return slot !== undefined && !slot.request.abandoned;
  }

  /**
   * Like {@link isWanted}, but also false if the client's call was cancelled. For requests that are not proposed yet.
   */
  shouldPropose(suffix: number): boolean {
    const request = this.#slots.get(suffix)?.request;
    return request !== undefined && !request.abandoned && request.call?.cancelled !== true;
  }

  /** Records that the request's proposal has entered Raft in this term. */
  submitted(suffix: number, data: Uint8Array, term: number): void {
    const slot = this.#slots.get(suffix);
    if (slot === undefined) return;
    slot.term = term;
    if (slot.request.isProposedOnce !== true) slot.data = data;
  }

  /** The requests whose proposals were submitted in a term before this one, oldest first. */
  submittedBefore(term: number): PendingSlot[] {
    return this.#slots
      .all()
      .filter((slot) => slot.term > 0 && slot.term < term)
      .sort(oldestFirst);
  }

  /** Removes the request from the table and returns it. The caller must settle it. */
  take(suffix: number): PendingSlot | undefined {
    return this.#slots.delete(suffix);
  }

  /**
   * Fails the requests that have timed out, oldest first, and returns their number. `errorFor` makes the error from a
   * request's start time.
   */
  expire(nowMs: number, errorFor: (startMs: number) => EtcdError): number {
    if (this.#slots.size === 0) return 0;
    const expired = this.#slots.all().filter((slot) => nowMs - slot.startMs >= this.timeoutMs);
    expired.sort(oldestFirst);
    for (const { id, startMs } of expired) this.fail(id, nowMs, errorFor(startMs));
    return expired.length;
  }

  /** Fails a request with `error`. Returns false if the request was already settled. */
  fail(suffix: number, nowMs: number, error: EtcdError): boolean {
    const slot = this.take(suffix);
    if (slot === undefined) return false;
    const type = REQUEST_TYPE_NAMES.get(slot.field);
    if (type !== undefined) this.#seconds.observe(type, false, (nowMs - slot.startMs) / 1000);
    slot.request.settle(undefined, error);
    return true;
  }

  /** Fails all pending requests, and all that are added later, with `error`. Used when the member stops. */
  close(error: EtcdError): void {
    this.#closedWith = error;
    const all = this.#slots.all();
    this.#slots.clear();
    for (const slot of all) slot.request.settle(undefined, error);
  }
}
