/**
 * The questions that the database, and other features, ask of the one feature that can answer them. Each role has a
 * default for a member without that feature, which then behaves as etcd does.
 */

import type { TxnRequest } from "../../base/proto/generated/rpc.ts";
import type { QuotaReserve } from "../state/apply/quota-cost.ts";
import type { DiskState } from "../state/corruption/disk-state.ts";
import type { SnapshotRefusal } from "../state/corruption/state-summary.ts";

/** Decides whether the copy's password hashes, which may be outdated, are still those of the source cluster. */
export interface PasswordAuthority {
  /** False if the user's password may have changed. Its tokens are then refused until {@link confirm} succeeds. */
  stands(username: string): boolean;
  /** Whether a password that matches the copy's hash is still the user's. Rejects with an EtcdError if that is open. */
  confirm(username: string, password: string): Promise<boolean>;
}

/** The cluster of which this member is a read-only copy. Its leases do not expire, and it has no peers. */
export interface SourceCluster {
  readonly passwords: PasswordAuthority;
  /** True if the member is connected to the source cluster, and the copy is at most a few seconds old. */
  readonly isCurrent: boolean;
  /** Why the copy would be open to callers whom the source refuses. Undefined if it is as protected as the source. */
  readonly exposure: string | undefined;
  /** True if revisions after `revision` may have been copied more than a few seconds after the source wrote them. */
  isLateAfter(revision: number): boolean;
}

/** What happens when the database reaches its quota. */
export interface SpacePolicy extends QuotaReserve {
  /** True if `Feature.refuseWrite()` will reject this write, which then need not raise the NOSPACE alarm. */
  willRefuse(txn: TxnRequest): boolean;
  /** Called before the member proposes a NOSPACE alarm for its quota. It proposes once the promise has resolved. */
  beforeAlarm(): Promise<void> | undefined;
  /** Asked before each key range of a compaction, when its deletions are committed and no reader is pinned. */
  pausesCompaction(): boolean;
}

export const NO_RESERVE: SpacePolicy = {
  reserveBytes: 0,
  hasSpace: () => false,
  willRefuse: () => false,
  beforeAlarm: () => undefined,
  pausesCompaction: () => false,
};

/** What the members report about themselves. A member that sends no reports, such as etcd, counts as well. */
export interface PeerHealth {
  /** Called whenever the answers may have changed. */
  readonly onSample: Set<() => void>;
  /** Undefined while the first report of the peer may still arrive. */
  diskOf(id: bigint): DiskState | undefined;
  isServing(id: bigint): boolean;
  /** True if the member's WAL has stalled. It still serves clients (ADR 0068), but no write can count on it. */
  isStalled(id: bigint): boolean;
  /** True if a leader that hears no quorum should wait one more election timeout before it steps down. */
  mayWaitForQuorum(ticksSincePostponed: number): boolean;
}

export function noReports(): PeerHealth {
  return {
    onSample: new Set(),
    diskOf: () => "intact",
    isServing: () => true,
    isStalled: () => false,
    mayWaitForQuorum: () => false,
  };
}

/** Whether a starting member's data may be given to others. */
export interface DataProof {
  /** True while a database that was restored or put in place by hand has not been compared with the voters' yet. */
  readonly isUnproven: boolean;
  /**
   * Resolves when the member has learned what it can about its data before it sends them to `receiver`. The result is
   * the reason not to send them, if there is one. An outvoted member must not send them either way.
   */
  untilCompared(receiver?: bigint): Promise<SnapshotRefusal | undefined>;
}

export const NO_PROOF: DataProof = { isUnproven: false, untilCompared: () => Promise.resolve(undefined) };
