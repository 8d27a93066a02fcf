/** The interface through which the Lease service uses its server. */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  ResponseHeader,
} from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import type { LeaseTime } from "../../state/lease/lease-time.ts";

export interface LeaseServer {
  header(): ResponseHeader;
  /** Grants a lease through Raft. Chooses an ID if the request's ID is 0. */
  leaseGrant(request: LeaseGrantRequest, identity: AuthInfo | undefined, call: ServerCall): Promise<LeaseGrantResponse>;
  /** Revokes a lease through Raft. Rejects with LeaseNotFound if it does not exist. */
  leaseRevoke(
    request: LeaseRevokeRequest,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<LeaseRevokeResponse>;
  /**
   * Renews a lease. A follower forwards the renewal to the leader. The leader confirms its leadership, waits for
   * committed entries to be applied if the lease is unknown, and checks that the caller may write the lease's keys. An
   * expired lease fails with LeaseNotFound once it is revoked. Calls `settle` exactly once, possibly synchronously.
   */
  leaseRenew(id: bigint, identity: AuthInfo | undefined, call: ServerCall, settle: RenewSettle): void;
  /** Returns false while so many renewals are pending that each stream should run only one at a time. */
  hasRenewalCapacity(): boolean;
  /**
   * Returns the lease's TTL as the leader sees it. If the request sets `keys`, the caller needs permission to read
   * them. Rejects with LeaseNotFound.
   */
  leaseTimeToLive(
    request: LeaseTimeToLiveRequest,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<LeaseTime>;
  /**
   * Returns an encoded LeaseLeasesResponse without its header. The caller needs permission to read all attached keys.
   */
  leaseLeases(identity: AuthInfo | undefined, call: ServerCall): Promise<Uint8Array>;
  /** Returns monotonic time in milliseconds. */
  now(): number;
  nextTurn(callback: () => void): void;
}

/** Receives the result of a renewal: the granted TTL, or an error. */
export type RenewSettle = (ttlSeconds: number, error: EtcdError | undefined) => void;
