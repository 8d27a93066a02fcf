/**
 * In-process key-value access for the lock and election services, with the permissions of the calling client. etcd
 * builds these services on an in-process client (server/etcdserver/api/v3client), so their errors reach the remote
 * client with code Unknown and the original message.
 */

import type { KeyValue } from "../../../base/proto/generated/kv.ts";
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";

/**
 * All methods reject with an EtcdError. Proposal events are recorded in `span`. An operation that waits for a leader is
 * abandoned when `call` is cancelled. Without `call` it continues, so cleanup can outlive a disconnected client.
 */
export interface LocalKv {
  /** Performs a linearizable read. */
  range(request: RangeRequest, identity: AuthInfo | undefined, call?: ServerCall): Promise<RangeResponse>;
  /** Proposes the transaction through Raft, even if it is read-only. */
  txn(request: TxnRequest, identity: AuthInfo | undefined, span?: Span, call?: ServerCall): Promise<TxnResponse>;
  deleteRange(
    request: DeleteRangeRequest,
    identity: AuthInfo | undefined,
    span?: Span,
    call?: ServerCall,
  ): Promise<DeleteRangeResponse>;
  /** Grants a lease with an ID that the server chooses. */
  leaseGrant(ttlSeconds: number, identity: AuthInfo | undefined, call?: ServerCall): Promise<bigint>;
  /**
   * Returns credentials for an already authenticated caller that do not become stale when users or roles change,
   * because a client may wait a long time for a lock. etcd instead identifies the caller again for each access.
   */
  lasting(identity: AuthInfo | undefined): AuthInfo | undefined;
  /** Watches a range, or a single key if `rangeEnd` is empty. Throws if the caller may not read the range. */
  watch(range: LocalWatchRange, identity: AuthInfo | undefined): LocalWatch;
}

export interface LocalWatchRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
}

export interface LocalEvent {
  readonly isDelete: boolean;
  readonly kv: KeyValue;
}

/** The events of one watch response. */
export interface LocalEvents {
  readonly header: ResponseHeader;
  readonly events: readonly LocalEvent[];
}

export interface LocalWatch {
  /**
   * Resolves with the next events. Only one call may be pending. Rejects once the watch has ended: with Compacted, with
   * Canceled after close(), or with Stopped when the member stops.
   */
  next(): Promise<LocalEvents>;
  close(): void;
}
