/**
 * The key space as the lock and election services use it: inside the member, without a connection, with the rights of
 * the caller whom they serve. etcd builds these services on its client library over the same calls
 * (server/etcdserver/api/v3client), so what they fail with reaches the wire with code Unknown and the text of the
 * error.
 */
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import type { Span } from "../../net/tracing/span.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import type { KeyValue } from "../../proto/generated/kv.ts";
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from "../../proto/generated/rpc.ts";

/**
 * All reject with EtcdError. `span` hears of proposals. What waits for a leader is given up once `call` is cancelled;
 * without one it does not depend on a call: cleaning up goes on after a client went away.
 */
export interface LocalKv {
  /** Linearizable. */
  range(request: RangeRequest, identity: AuthInfo | undefined, call?: ServerCall): Promise<RangeResponse>;
  /** Through the log, whatever it holds. */
  txn(request: TxnRequest, identity: AuthInfo | undefined, span?: Span, call?: ServerCall): Promise<TxnResponse>;
  deleteRange(
    request: DeleteRangeRequest,
    identity: AuthInfo | undefined,
    span?: Span,
    call?: ServerCall,
  ): Promise<DeleteRangeResponse>;
  /** A new lease with an id of the server's choice. */
  leaseGrant(ttlSeconds: number, identity: AuthInfo | undefined, call?: ServerCall): Promise<bigint>;
  /**
   * The credentials of a caller who was let in, but such that no later change of users or roles makes them too old: a
   * client may wait in line for long. etcd identifies the caller anew for each access.
   */
  lasting(identity: AuthInfo | undefined): AuthInfo | undefined;
  /** `rangeEnd` empty: the single key. Throws when the caller may not read the range. */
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
   * The next events; one call at a time. Rejects when the watch ended: Compacted, Canceled after close(), Stopped with
   * the member.
   */
  next(): Promise<LocalEvents>;
  close(): void;
}
