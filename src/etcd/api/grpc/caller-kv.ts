/**
 * Key-value access on behalf of one caller of the lock and election services. Each access becomes a span in the call's
 * trace, and no access starts after the call has finished.
 */

import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type RangeRequest,
  type RangeResponse,
  type TxnRequest,
  type TxnResponse,
  WatchCreateRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { deleteRangeSpan, rangeSpan, txnSpan, watchSpan } from "./call-spans.ts";
import type { LocalKv, LocalWatch, LocalWatchRange } from "./local-kv.ts";

/** The TTL of the lease that is granted to a caller without one (concurrency.Session). The lease is never renewed. */
const SESSION_TTL_SECONDS = 60;

export class CallerKv {
  readonly #kv: LocalKv;
  readonly #identity: AuthInfo | undefined;
  readonly #call: ServerCall | undefined;

  constructor(kv: LocalKv, identity: AuthInfo | undefined, call: ServerCall | undefined) {
    this.#kv = kv;
    this.#identity = identity;
    this.#call = call;
  }

  /**
   * Returns a view for a client that waits for a lock or election: changes to users or roles do not make its
   * credentials stale.
   */
  lasting(): CallerKv {
    return new CallerKv(this.#kv, this.#kv.lasting(this.#identity), this.#call);
  }

  /** Returns a view that is detached from the call, for cleanup after the call has finished. */
  detached(): CallerKv {
    return new CallerKv(this.#kv, this.#identity, undefined);
  }

  range(request: RangeRequest): Promise<RangeResponse> {
    const call = this.#call;
    return during(rangeSpan(call?.span, request), () => this.#kv.range(request, this.#identity, call));
  }

  txn(request: TxnRequest): Promise<TxnResponse> {
    const call = this.#call;
    return during(txnSpan(call?.span, request), (span) => this.#kv.txn(request, this.#identity, span, call));
  }

  deleteRange(request: DeleteRangeRequest): Promise<DeleteRangeResponse> {
    const call = this.#call;
    const span = deleteRangeSpan(call?.span, request);
    return during(span, () => this.#kv.deleteRange(request, this.#identity, span, call));
  }

  /** Returns `lease`, or grants a new lease if `lease` is 0. */
  async sessionLease(lease: bigint): Promise<bigint> {
    return lease === 0n ? await this.#kv.leaseGrant(SESSION_TTL_SECONDS, this.#identity, this.#call) : lease;
  }

  watch(range: LocalWatchRange): LocalWatch {
    const watch = this.#kv.watch(range, this.#identity);
    const span = watchSpan(this.#call?.span, WatchCreateRequest.create(range));
    return {
      next: () => watch.next(),
      close() {
        span?.end();
        watch.close();
      },
    };
  }
}

async function during<T>(span: Span | undefined, work: (span: Span | undefined) => Promise<T>): Promise<T> {
  try {
    return await work(span);
  } finally {
    span?.end();
  }
}
