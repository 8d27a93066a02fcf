/** What the peer network asks of the member that it serves. */
import type { LeaseTime } from "../../core/lease/lease-time.ts";
import type { Member } from "../../core/membership/member.ts";
import type { Message } from "../../core/raft/types.ts";

export interface PeerServer {
  /** A message for raft. Sender and receiver were checked. */
  step(message: Message): void;
  /** Messages to that member were lost. Never called from inside `send`. */
  reportUnreachable(id: bigint): void;
  /** Another member says that this one was removed for good. May be called several times. */
  removedFromCluster(): void;
  /** True for IDs that were members and can never be again. */
  isRemoved(id: bigint): boolean;
  members(): readonly Member[];
  /** See `core/membership/cluster-recognition.ts`. */
  tokenClaim?(): string;
  /**
   * Stores the database of the snapshot at that index, durably; resolves to its bytes. Keeps nothing when the chunks
   * fail.
   */
  saveDatabase(index: number, chunks: AsyncIterable<Uint8Array>, announcedBytes?: number): Promise<number>;
  /** For a member that repairs its own. Rejects if this one's is known to be damaged. */
  openDatabase(): Promise<DatabaseCopy>;
  diskState(): DiskState;
  versions(): DataVersions;
  /** On the leader. `token`: the asking user's, undefined without one. Rejects with EtcdError. */
  promoteMember(id: bigint, token: string | undefined): Promise<readonly Member[]>;
  /** Hash at a revision (0: the current one). Rejects with EtcdError Compacted or FutureRev. */
  hashKv(revision: number): Promise<HashKv>;
  /** Whether a downgrade is under way, after a linearizable read. Rejects when that fails. */
  downgradeEnabled(): Promise<boolean>;
  /**
   * Renews a lease if this member leads, once everything committed is applied; resolves to its TTL in seconds.
   * Rejects with EtcdError: TimeoutWaitAppliedIndex, LeaseNotFound, NotPrimaryLessor.
   */
  renewLease(id: bigint): Promise<number>;
  /** Likewise. */
  leaseTimeToLive(id: bigint, keys: boolean): Promise<LeaseTime>;
  /**
   * Renews those that need not be waited for: a TTL or NOT_RENEWED for each. Rejects with EtcdError:
   * TimeoutWaitAppliedIndex, NotPrimaryLessor.
   */
  renewLeases(ids: readonly bigint[]): Promise<readonly number[]>;
}

/**
 * - `outvoted`: its pages are intact, but its hash differs from that of a majority.
 * - `misplaced`: its files were removed, moved or replaced, so it acknowledges no entries.
 */
export const DISK_STATES = ["intact", "damaged", "outvoted", "misplaced"] as const;
export type DiskState = (typeof DISK_STATES)[number];

export interface DatabaseCopy {
  /** Without the checksum. */
  readonly sizeBytes: number;
  /** The last is the SHA-256 of the others. If a page is damaged, they fail before it. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Releases the pinned transaction. May be called more than once. */
  close(): void;
}

/** What `/version` says beside the version of the program. */
export interface DataVersions {
  /** Undefined until the cluster has decided. */
  readonly cluster: string | undefined;
  readonly storage: string | undefined;
}

export interface HashKv {
  readonly hash: number;
  /** -1 before the first compaction. */
  readonly compactRevision: number;
  readonly hashRevision: number;
  /** Revision of the store when it was hashed. */
  readonly revision: number;
  /** As that of `KeyValueHash`. It is not sent. */
  readonly isAmbiguous?: boolean;
}
