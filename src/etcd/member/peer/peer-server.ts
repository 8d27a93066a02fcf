/** The interface through which the peer network calls the local member. */

import type { Message } from "../../raft/types.ts";
import type { LeaseTime } from "../../state/lease/lease-time.ts";
import type { Member } from "../../state/membership/member.ts";
import type { RecordsServer } from "./records-handler.ts";
import type { StateServer } from "./state-handler.ts";

export interface PeerServer extends RecordsServer, StateServer {
  /** Passes a message to Raft. Its sender and recipient were already validated. */
  step(message: Message): void;
  /** Reports that messages to member `id` were lost. Never called from inside `send`. */
  reportUnreachable(id: bigint): void;
  /** Called when a peer reports that this member was permanently removed. May be called several times. */
  removedFromCluster(): void;
  /** True for the ID of a removed member. Such an ID can never rejoin. */
  isRemoved(id: bigint): boolean;
  members(): readonly Member[];
  /** A digest of this member's --initial-cluster-token. See `cluster-recognition.ts`. */
  tokenClaim?(): string;
  /** What this member has seen of its missing peers, as a header's value. See `start/rules/absence.ts`. */
  absences?(): string;
  /**
   * Durably stores the database of the snapshot at `index`, and resolves to its size in bytes. Stores nothing if
   * reading the chunks fails.
   */
  saveDatabase(index: number, chunks: AsyncIterable<Uint8Array>, announcedBytes?: number): Promise<number>;
  /**
   * Opens a copy of the database for a member that is repairing its own. Rejects if the local database is known to be
   * damaged.
   */
  openDatabase(): Promise<DatabaseCopy>;
  versions(): DataVersions;
  /** Promotes a learner, on the leader. `token` is the requesting user's auth token, if any. Rejects with EtcdError. */
  promoteMember(id: bigint, token: string | undefined): Promise<readonly Member[]>;
  /** The key-value hash at a revision (0: the current one). Rejects with EtcdError Compacted or FutureRev. */
  hashKv(revision: number): Promise<HashKv>;
  /** Whether a downgrade is in progress, checked after a linearizable read. Rejects if that read fails. */
  downgradeEnabled(): Promise<boolean>;
  /**
   * Renews a lease if this member is the leader, after all committed entries are applied. Resolves to the TTL in
   * seconds. Rejects with EtcdError: TimeoutWaitAppliedIndex, LeaseNotFound, NotPrimaryLessor.
   */
  renewLease(id: bigint): Promise<number>;
  /** Returns a lease's remaining TTL, with the same conditions and errors as {@link renewLease}. */
  leaseTimeToLive(id: bigint, keys: boolean): Promise<LeaseTime>;
  /**
   * Renews the leases that can be renewed without waiting, and resolves to the new TTL for each ID, or NOT_RENEWED
   * (lease-batch.ts) for a lease that the caller must retry separately. Rejects with EtcdError:
   * TimeoutWaitAppliedIndex, NotPrimaryLessor.
   */
  renewLeases(ids: readonly bigint[]): Promise<readonly number[]>;
}

export interface DatabaseCopy {
  /** The size of the database, without the checksum. */
  readonly sizeBytes: number;
  /** The database, with its SHA-256 as the last chunk. If a page is damaged, iteration fails before the checksum. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Releases the read transaction that keeps the copy consistent. May be called more than once. */
  close(): void;
}

/** The versions that `/version` reports in addition to the server's own version. */
export interface DataVersions {
  /** The cluster version. Undefined until the cluster has decided it. */
  readonly cluster: string | undefined;
  readonly storage: string | undefined;
}

export interface HashKv {
  readonly hash: number;
  /** The compacted revision, or -1 before the first compaction. */
  readonly compactRevision: number;
  readonly hashRevision: number;
  /** Revision of the store when it was hashed. */
  readonly revision: number;
  /**
   * True if this revision has two valid hashes, so that a mismatch does not prove corruption (see `KeyValueHash` in
   * mvcc/hash.ts). It is never sent to a peer.
   */
  readonly isAmbiguous?: boolean;
}
