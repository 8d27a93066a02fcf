/** Everything outside its process that a repair uses. Real: `node-repair.ts`. Simulated: `test/sim/repair`. */
import type { ArchivedDatabase, ArchiveQuery } from "../../backup/repair/archived-database.ts";
import type { DataDir } from "../../storage/data-dir.ts";
import type { JoinEnvironment } from "../join/join-environment.ts";
import type { PeerRequests } from "../peer-transport.ts";

export interface PeerDatabase {
  readonly clusterId: bigint;
  readonly sizeBytes: number;
  /** etcd's Snapshot call, with the SHA-256 at its end. A chunk is valid until the next one is requested. */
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
  readonly dirs: DataDir;
  /** Aborted when the server is closed. */
  readonly closed: Pick<AbortSignal, "throwIfAborted">;
  readonly hashKv: PeerRequests["hashKv"];
  /** Calls `use` with a connection to this client URL. */
  withPeerDatabase<T>(endpoint: string, use: (database: PeerDatabase) => Promise<T>): Promise<T>;
  /** Undefined without --backup-url. */
  readonly backup: RepairArchive | undefined;
}

/** The evidence allows no repair, or no repair from this source. */
export class RepairRefusal extends Error {
  override readonly name = "RepairRefusal";
}
