/** What the KV service needs of the member behind it. */

import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { RequestField } from "../../core/apply/raft-request.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import type { EncodedResponse } from "../../core/kv/encoded-pieces.ts";
import type { LargeAnswer } from "../../core/kv/large-answer.ts";
import type { ResponseHeaderEncoder } from "../../core/kv/response-header.ts";
import type { Store } from "../../core/mvcc/store.ts";
import type { Span } from "../../net/tracing/span.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import type { CompactionRequest, RangeRequest, TxnRequest } from "../../proto/generated/rpc.ts";

export interface KvServer {
  /** The store that serves now; another one after a snapshot was installed. */
  readonly store: Store;
  readonly header: ResponseHeaderEncoder;
  readonly txnOpsMax: number;
  /**
   * Proposes the request's encoded bytes, which this copies or keeps (see `Proposer`); `waiting` is settled once.
   * Throws what admission refuses. With `mayBeLong`, the response is estimated first.
   */
  propose(
    field: RequestField,
    request: Uint8Array,
    identity: AuthInfo | undefined,
    waiting: WaitingCall,
    mayBeLong?: boolean,
  ): void;
  /**
   * Calls back when a linearizable read may be served and has waited as in {@link waitTurn}, or when its call is
   * cancelled.
   */
  waitRead(waiter: (error: EtcdError | undefined) => void, call: ServerCall, request: RangeRequest | TxnRequest): void;
  /**
   * Calls back at once, or in a later turn when reads have taken enough of this one. Reads of a few keys overtake
   * lists. Large ones also wait while their connection is congested.
   */
  waitTurn(waiter: (error: undefined) => void, call: ServerCall, request: RangeRequest | TxnRequest): void;
  /** True while the quota and the disk leave room for what the request costs, or {@link propose} will refuse it. */
  hasRoomForPut(request: Uint8Array): boolean;
  hasRoomForTxn(request: TxnRequest): boolean;
  /** The answer to a write without room, once the alarm is raised. */
  noSpaceRefusal(): Promise<EtcdError>;
  /** May this caller read that? Throws the refusal. Identities are undefined while authentication is off. */
  checkRange(identity: AuthInfo | undefined, request: RangeRequest): void;
  checkTxn(identity: AuthInfo | undefined, request: TxnRequest): void;
  /** Throws AuthOldRevision when users or roles changed since the caller was identified. */
  checkIdentityFresh(identity: AuthInfo | undefined): void;
  /** Settled when the compaction was applied; with `physical` when its deletions are done and durable. */
  compact(
    request: CompactionRequest,
    identity: AuthInfo | undefined,
    span: Span | undefined,
    call: ServerCall,
  ): Promise<Uint8Array>;
  /** Sends an answer too big for one go: in pieces, over a pinned state, with backpressure. */
  streamLarge(answer: LargeAnswer, call: ServerCall): Promise<void>;
  /** RangeStream: chunks of bounded size over one revision. */
  rangeStream(request: RangeRequest, call: ServerCall): Promise<void>;
  /** Read-only requests take part in etcd_server_request_duration_seconds too. */
  observe(read: TimedRead, response: Uint8Array | undefined, error: EtcdError | undefined): void;
  now(): number;
}

/** A read on its way: what is counted and, when it was slow, said about it. Times are those of {@link KvServer.now}. */
export interface TimedRead {
  readonly type: "Range" | "ReadonlyTxn";
  readonly call: ServerCall;
  readonly request: RangeRequest | TxnRequest;
  readonly startMs: number;
  readonly span: Span | undefined;
  /** When the store was asked; -1 before. */
  executedMs: number;
}

/** A call that waits for its proposal to be applied. */
export interface WaitingCall {
  settle(response: EncodedResponse | undefined, error: EtcdError | undefined): void;
  readonly abandoned: boolean;
  /** Its deadline and connection decide when a large write has its turn. */
  readonly call?: ServerCall | undefined;
  /** Where the call came from, for the log. */
  readonly remoteAddress?: string | undefined;
  readonly span?: Span | undefined;
}
