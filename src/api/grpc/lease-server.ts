/** What the Lease service needs of the server that it stands in. */
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import type { LeaseTime } from "../../core/lease/lease-time.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  ResponseHeader,
} from "../../proto/generated/rpc.ts";

export interface LeaseServer {
  header(): ResponseHeader;
  /** Through raft; picks an id when it is 0. */
  leaseGrant(request: LeaseGrantRequest, identity: AuthInfo | undefined, call: ServerCall): Promise<LeaseGrantResponse>;
  /** Through raft. Rejects with LeaseNotFound. */
  leaseRevoke(
    request: LeaseRevokeRequest,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<LeaseRevokeResponse>;
  /**
   * On the leader: makes sure of the leadership, waits until applied when the lease is unknown, checks that the caller
   * may write the lease's keys, renews (an expired one is LeaseNotFound once it is revoked). Elsewhere: asks the
   * leader. Calls `settle` once, at once where nothing is to be waited for.
   */
  leaseRenew(id: bigint, identity: AuthInfo | undefined, call: ServerCall, settle: RenewSettle): void;
  /** False while so many wait that a stream is to begin only one at a time. */
  hasRoomForRenewals(): boolean;
  /** On the leader or from it; with `keys` the caller must be allowed to read them. Rejects with LeaseNotFound. */
  leaseTimeToLive(
    request: LeaseTimeToLiveRequest,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<LeaseTime>;
  /** All but the header of a LeaseLeasesResponse. The caller must be allowed to read all attached keys. */
  leaseLeases(identity: AuthInfo | undefined, call: ServerCall): Promise<Uint8Array>;
  /** Milliseconds of a monotonic clock. */
  now(): number;
  nextTurn(callback: () => void): void;
}

/** The time to live granted, or what went wrong. */
export type RenewSettle = (ttlSeconds: number, error: EtcdError | undefined) => void;
