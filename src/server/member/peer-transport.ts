/**
 * What the member asks of its connections to the others. The real one speaks etcd's peer protocol (`net/peer`), the
 * simulated one is a queue of packets; a single member has none.
 */
import type { LeaseTime } from "../../core/lease/lease-time.ts";
import type { Member } from "../../core/membership/member.ts";
import type { Message } from "../../core/raft/types.ts";
import type { MemberVersions } from "../../core/version/version-monitor.ts";
import type { DiskState, HashKv } from "../../net/peer/peer-server.ts";

export interface PeerTransport {
  /** Sends or drops; never blocks. Messages to members it does not know are dropped. */
  send(messages: readonly Message[]): void;
  /**
   * Sends a MsgSnap together with the database it stands for. Resolves to true when the receiver has stored it.
   * `pieces` are pulled as the connection takes them, each good until the next one; the caller releases what they pin
   * afterwards.
   */
  sendSnapshot(
    message: Message,
    database: { readonly totalBytes: number; readonly pieces: AsyncIterable<Uint8Array> },
  ): Promise<boolean>;
  addPeer(id: bigint, urls: readonly string[]): void;
  removePeer(id: bigint): void;
  updatePeer(id: bigint, urls: readonly string[]): void;
  removeAllPeers(): void;
  /** Clock time since which the peer has been connected without a break; undefined while it is not. */
  activeSinceMs(id: bigint): number | undefined;
  /** The connections with the peer are gone, as when its process was killed: whatever is sent to it now is lost. */
  isCutOff(id: bigint): boolean;
  /** The smoothed round trip to the slowest peer that is connected. */
  roundTripMsMax?(): number;
  stop(): void;
}

/** For a member without others. */
export const NO_PEERS: PeerTransport = {
  send() {},
  sendSnapshot: () => Promise.resolve(false),
  addPeer() {},
  removePeer() {},
  updatePeer() {},
  removeAllPeers() {},
  activeSinceMs: () => undefined,
  isCutOff: () => false,
  stop() {},
};

/** Requests to other members over their peer URLs, answered by the leader or by anyone (etcd's peer HTTP endpoints). */
export interface PeerRequests {
  /**
   * Renews a lease on the leader; resolves to the TTL. Rejects with EtcdError LeaseNotFound, or any error when it could
   * not be asked.
   */
  renewLease(peerUrls: readonly string[], id: bigint): Promise<number>;
  leaseTimeToLive(peerUrls: readonly string[], id: bigint, keys: boolean): Promise<LeaseTime>;
  /**
   * A TTL or NOT_RENEWED for each; undefined if the leader knows no such request. Rejects when it could not be asked.
   */
  renewLeases(peerUrls: readonly string[], ids: readonly bigint[]): Promise<readonly number[] | undefined>;
  /** The members as the leader tells them. `token`: of the user who asks. */
  promoteMember(peerUrls: readonly string[], id: bigint, token?: string): Promise<readonly Member[]>;
  /** What `/version` says; undefined when nobody answers. */
  versions(peerUrls: readonly string[]): Promise<MemberVersions | undefined>;
  /** Undefined when that very member does not say, as etcd and earlier releases do not. */
  diskState(
    peerUrls: readonly string[],
    asked: { clusterId: bigint; memberId: bigint },
  ): Promise<DiskState | undefined>;
  /**
   * The hash of a member's key space at a revision. Rejects with EtcdError (Compacted, FutureRev, ClusterIDMismatch) or
   * any other error.
   */
  hashKv(peerUrls: readonly string[], clusterId: bigint, revision: number): Promise<HashKv>;
}

export const NO_PEER_REQUESTS: PeerRequests = {
  renewLease: () => Promise.reject(new Error("no peers")),
  renewLeases: () => Promise.reject(new Error("no peers")),
  leaseTimeToLive: () => Promise.reject(new Error("no peers")),
  promoteMember: () => Promise.reject(new Error("no peers")),
  versions: () => Promise.resolve(undefined),
  diskState: () => Promise.resolve(undefined),
  hashKv: () => Promise.reject(new Error("no peers")),
};
