/**
 * The interfaces of a member's connections to its peers. The real implementation speaks etcd's peer protocol
 * (`etcd/member/peer`), the simulator's is a packet queue, and a member without peers uses stubs.
 */

import type { Message } from "../raft/types.ts";
import type { RecordsRequest, SummaryRequest, SummaryResponse } from "../state/corruption/state-summary.ts";
import type { LeaseTime } from "../state/lease/lease-time.ts";
import type { Member } from "../state/membership/member.ts";
import type { MemberVersions } from "../state/version/version-monitor.ts";
import type { HashKv } from "./peer/peer-server.ts";

export interface PeerTransport {
  /** Sends the messages on a best-effort basis, and never blocks. Messages to unknown members are dropped. */
  send(messages: readonly Message[]): void;
  /**
   * Sends a MsgSnap together with its database. Resolves to true when the receiver has stored the database. The chunks
   * in `chunks` are pulled as fast as the connection accepts them, and each is valid only until the next is pulled. The
   * caller releases the pinned database afterwards.
   */
  sendSnapshot(
    message: Message,
    database: { readonly totalBytes: number; readonly chunks: AsyncIterable<Uint8Array> },
  ): Promise<boolean>;
  addPeer(id: bigint, urls: readonly string[]): void;
  removePeer(id: bigint): void;
  updatePeer(id: bigint, urls: readonly string[]): void;
  removeAllPeers(): void;
  /**
   * Returns the clock time since which the peer has been continuously connected, or undefined if it is not connected.
   */
  activeSinceMs(id: bigint): number | undefined;
  /**
   * True if the connections to the peer have closed, as when its process was killed. Anything sent to it now is lost.
   */
  isCutOff(id: bigint): boolean;
  /** True if the peer is cut off, and its port refused the last connection. A silent peer does not refuse. */
  isRefusing(id: bigint): boolean;
  /** Returns the smoothed round-trip time to the slowest connected peer. */
  roundTripMsMax?(): number;
  /** Sends a health report to all connected peers, on a best-effort basis. etcd ignores it. */
  sendReport?(report: Uint8Array): void;
  /** Sets the receiver of the peers' health reports. A report's bytes are valid only during its call. */
  onReports?(receive: (from: bigint, report: Uint8Array) => void): void;
  stop(): void;
}

/** The transport of a member that has no peers. */
export const NO_PEERS: PeerTransport = {
  send() {},
  sendSnapshot: () => Promise.resolve(false),
  addPeer() {},
  removePeer() {},
  updatePeer() {},
  removeAllPeers() {},
  activeSinceMs: () => undefined,
  isCutOff: () => false,
  isRefusing: () => false,
  stop() {},
};

/** Requests to other members at their peer URLs (etcd's peer HTTP endpoints). Some of them must go to the leader. */
export interface PeerRequests {
  /**
   * Renews a lease on the leader, and resolves to its TTL. Rejects with EtcdError LeaseNotFound, or with another error
   * if the request failed.
   */
  renewLease(peerUrls: readonly string[], id: bigint): Promise<number>;
  leaseTimeToLive(peerUrls: readonly string[], id: bigint, keys: boolean): Promise<LeaseTime>;
  /**
   * Renews several leases on the leader. Resolves to a TTL or NOT_RENEWED for each, or to undefined if the leader does
   * not support batched renewals. Rejects if the request failed.
   */
  renewLeases(peerUrls: readonly string[], ids: readonly bigint[]): Promise<readonly number[] | undefined>;
  /**
   * Asks the leader to promote a learner, and resolves to the new member list. `token` is the calling user's auth
   * token.
   */
  promoteMember(peerUrls: readonly string[], id: bigint, token?: string): Promise<readonly Member[]>;
  /** Fetches a member's `/version`. Resolves to undefined if none of the URLs responds. */
  versions(peerUrls: readonly string[]): Promise<MemberVersions | undefined>;
  /**
   * The hash of a member's key space at a revision. Rejects with EtcdError (Compacted, FutureRev, ClusterIDMismatch) or
   * any other error. `timeoutMs` replaces the usual request timeout.
   */
  hashKv(peerUrls: readonly string[], clusterId: bigint, revision: number, timeoutMs?: number): Promise<HashKv>;
  /**
   * Fetches a member's state summary. Resolves to "unsupported" for etcd. Rejects unless the member with these IDs
   * responds.
   */
  stateSummary(
    peerUrls: readonly string[],
    target: { clusterId: bigint; memberId: bigint },
    request: SummaryRequest,
  ): Promise<SummaryResponse | "unsupported">;
  /** Whether a member has these records. Resolves to undefined if it cannot compare records, such as etcd. */
  holdsRecords(peerUrls: readonly string[], clusterId: bigint, request: RecordsRequest): Promise<boolean | undefined>;
  /**
   * Whether a downgrade is in progress. The member responds after a linearizable read. Resolves to undefined if none of
   * the URLs responds.
   */
  downgradeEnabled(peerUrls: readonly string[]): Promise<boolean | undefined>;
}

export const NO_PEER_REQUESTS: PeerRequests = {
  renewLease: () => Promise.reject(new Error("no peers")),
  renewLeases: () => Promise.reject(new Error("no peers")),
  leaseTimeToLive: () => Promise.reject(new Error("no peers")),
  promoteMember: () => Promise.reject(new Error("no peers")),
  versions: () => Promise.resolve(undefined),
  hashKv: () => Promise.reject(new Error("no peers")),
  stateSummary: () => Promise.reject(new Error("no peers")),
  holdsRecords: () => Promise.reject(new Error("no peers")),
  downgradeEnabled: () => Promise.resolve(undefined),
};
