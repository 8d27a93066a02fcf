/** The interface through which the KV service uses its member. */

import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { CompactionRequest, RangeRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import type { EncodedResponse } from "../../state/kv/encoded-chunks.ts";
import type { LargeResponse } from "../../state/kv/large-response.ts";
import type { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import type { Store } from "../../state/mvcc/store.ts";

export interface KvServer {
  /** The current store. Installing a snapshot replaces it. */
  readonly store: Store;
  readonly header: ResponseHeaderEncoder;
  readonly txnOpsMax: number;
  /**
   * Proposes an encoded request, which is copied or retained (see `Proposer.propose`). `waiting` is settled exactly
   * once. Throws if the member's checks before proposing reject the request. `mayBeLong` means that the response may be
   * very large, so its size is estimated before the request is proposed.
   */
  propose(
    field: RequestField,
    request: Uint8Array,
    identity: AuthInfo | undefined,
    waiting: WaitingCall,
    mayBeLong?: boolean,
  ): void;
  /**
   * Calls `waiter` once a linearizable read may be served (after the read index and then the wait of {@link waitTurn}),
   * or when the call is cancelled.
   */
  waitRead(waiter: (error: EtcdError | undefined) => void, call: ServerCall, request: RangeRequest | TxnRequest): void;
  /**
   * Calls `waiter` immediately, or in a later turn if reads have used up this turn's time budget. Reads of a few keys
   * go before large ranges. Large reads also wait while their connection has many unsent responses or memory is short
   * (`ServerCall.isCongested`).
   */
  waitTurn(waiter: (error: undefined) => void, call: ServerCall, request: RangeRequest | TxnRequest): void;
  /**
   * Returns true if the request fits within the quota and the free disk space, or if {@link propose} will reject it
   * anyway.
   */
  hasSpaceForPut(request: Uint8Array): boolean;
  hasSpaceForTxn(request: TxnRequest): boolean;
  /** Resolves with the error for a write that does not fit, once the NOSPACE alarm is raised. */
  noSpaceRefusal(): Promise<EtcdError>;
  /** Throws if the caller lacks permission to read the range. `identity` is undefined while authentication is off. */
  checkRange(identity: AuthInfo | undefined, request: RangeRequest): void;
  checkTxn(identity: AuthInfo | undefined, request: TxnRequest): void;
  /** Throws AuthOldRevision if users or roles have changed since the caller was identified. */
  checkIdentityFresh(identity: AuthInfo | undefined): void;
  /** Resolves when the compaction is applied or, if the request sets `physical`, when its deletions are durable. */
  compact(
    request: CompactionRequest,
    identity: AuthInfo | undefined,
    span: Span | undefined,
    call: ServerCall,
  ): Promise<Uint8Array>;
  /** Streams a large response in chunks, with back-pressure, from a fixed view of the database. */
  streamLarge(large: LargeResponse, call: ServerCall, request?: RangeRequest | TxnRequest): Promise<void>;
  /** Serves RangeStream: sends the range at one revision as messages of bounded size. */
  rangeStream(request: RangeRequest, call: ServerCall): Promise<void>;
  /** Records a finished read in etcd_server_request_duration_seconds, and logs it if it was slow. */
  observe(read: TimedRead, response: Uint8Array | undefined, error: EtcdError | undefined): void;
  now(): number;
}

/** A read in progress, with the data for its metrics and the slow-request log. Times come from {@link KvServer.now}. */
export interface TimedRead {
  readonly type: "Range" | "ReadonlyTxn";
  readonly call: ServerCall;
  readonly request: RangeRequest | TxnRequest;
  readonly startMs: number;
  readonly span: Span | undefined;
  /** The time at which the read started executing against the store, or -1 until then. */
  executedMs: number;
}

/** A call that waits for its proposal to be applied. */
export interface WaitingCall {
  settle(response: EncodedResponse | undefined, error: EtcdError | undefined): void;
  readonly abandoned: boolean;
  /** The gRPC call. Its deadline and connection determine when a queued large write is proposed. */
  readonly call?: ServerCall | undefined;
  /** The client's address, for log messages. */
  readonly remoteAddress?: string | undefined;
  readonly span?: Span | undefined;
}
