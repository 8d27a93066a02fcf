/**
 * The external dependencies of a repair. `node-repair.ts` has the real implementation, and `test/sim/repair` the
 * simulated one.
 */

import type { Step } from "../../base/remedy/problem.ts";
import type { MemberPlace } from "../../base/remedy/procedures.ts";
import type { DataDir } from "../../etcd/disk/data-dir.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import type { SourceDialer } from "../../features/standby/source-link.ts";
import type { ArchivedDatabase, ArchiveQuery } from "../../recovery/backup/repair/archived-database.ts";
import type { BackupLead, LeadQuery } from "../../recovery/backup/repair/backup-lead.ts";
import type { Owner } from "../../recovery/rules/facts.ts";
import type { JoinEnvironment } from "../join/join-environment.ts";

export type DatabaseSource = Pick<Member, "id" | "peerURLs" | "clientURLs">;

export interface PeerDatabase {
  readonly sizeBytes: number;
  /** Yields the database, followed by its SHA-256. A chunk is valid until the next one is requested. */
  chunks(): AsyncIterable<Uint8Array>;
}

export interface RepairArchive {
  /**
   * Writes the newest state of the member's backup history (its cluster's sequence of backups in the archive) to
   * `path`, as a plain database file.
   */
  build(query: ArchiveQuery, path: string): Promise<ArchivedDatabase>;
  /** Returns how far the backup is ahead of the member, or undefined if it is not. Rejects if the store is slow. */
  leadOver(query: LeadQuery): Promise<BackupLead | undefined>;
  /** Returns the steps that restore the backup for this member. Undefined if there is no backup. */
  restoreAdvice(member: MemberPlace): Promise<readonly Step[] | undefined>;
  /**
   * Describes the writes that the stopped member's files hold and the given state of the backup lacks. Undefined if
   * there are none.
   */
  restoreLoss(dirs: DataDir, point: string): Promise<string | undefined>;
}

export interface RepairEnvironment extends JoinEnvironment {
  /** Aborted when the server is closed. */
  readonly closed: Pick<AbortSignal, "aborted" | "throwIfAborted">;
  readonly hashKv: PeerRequests["hashKv"];
  /**
   * Calls `use` with the database of `source`, a member of the same cluster as `owner`. The database comes from the
   * peer port or, for etcd, from the client port. After a failure, `use` may be called again for another URL.
   */
  withPeerDatabase<T>(source: DatabaseSource, owner: Owner, use: (database: PeerDatabase) => Promise<T>): Promise<T>;
  /** The backup archive. Undefined without --backup-url. */
  readonly backup: RepairArchive | undefined;
  /** Dials the URLs of --follow. */
  readonly sourceDialer: SourceDialer;
}

/** A repair is unsafe or impossible, either in general or from one particular source. */
export class RepairRefusal extends Error {
  override readonly name = "RepairRefusal";
}
