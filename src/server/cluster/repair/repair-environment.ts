/** Everything outside its process that a repair uses. Real: `node-repair.ts`. Simulated: `test/sim/repair`. */

import type { ArchivedDatabase, ArchiveQuery } from "../../../backup/repair/archived-database.ts";
import type { Member } from "../../../core/membership/member.ts";
import type { Owner } from "../../../core/start/facts.ts";
import type { DataDir } from "../../../storage/data-dir.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import type { SourceDialer } from "../follow/source-link.ts";
import type { JoinEnvironment } from "../join/join-environment.ts";

export type DatabaseSource = Pick<Member, "id" | "peerURLs" | "clientURLs">;

export interface PeerDatabase {
  readonly sizeBytes: number;
  /** The database, with its SHA-256 at its end. A chunk is valid until the next one is requested. */
  chunks(): AsyncIterable<Uint8Array>;
}

export interface RepairArchive {
  /** Writes the newest state of the member's history to `path`, as a bare database file. */
  build(query: ArchiveQuery, path: string): Promise<ArchivedDatabase>;
  /** The last index of this history; undefined unless it is the archive's only line. */
  endOf(history: string): Promise<number | undefined>;
  /** What the stopped member's files hold and this restore point lacks; undefined if nothing. */
  restoreLoss(dirs: DataDir, point: string): Promise<string | undefined>;
}

export interface RepairEnvironment extends JoinEnvironment {
  /** Aborted when the server is closed. */
  readonly closed: Pick<AbortSignal, "throwIfAborted">;
  readonly hashKv: PeerRequests["hashKv"];
  /**
   * Calls `use` with the database of `source`, which is of the owner's cluster: from its peer port, or from the client
   * port of etcd or an earlier release. After a failure it may call `use` again, for another URL.
   */
  withPeerDatabase<T>(source: DatabaseSource, owner: Owner, use: (database: PeerDatabase) => Promise<T>): Promise<T>;
  /** Undefined without --backup-url. */
  readonly backup: RepairArchive | undefined;
  /** For the URLs of --follow. */
  readonly sourceDialer: SourceDialer;
}

/** The evidence allows no repair, or no repair from this source. */
export class RepairRefusal extends Error {
  override readonly name = "RepairRefusal";
}
