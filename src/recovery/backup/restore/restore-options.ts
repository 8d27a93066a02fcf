/** The inputs and the result of a restore (`restore-member.ts`). */
import type { PrintedCommand } from "../../../base/text/printed-command.ts";
import type { EntryVisitor } from "../../../etcd/disk/bolt/bolt-open.ts";
import type { LeaseCount } from "../../../etcd/member/bootstrap/replayed-database.ts";
import type { Member } from "../../../etcd/state/membership/member.ts";
import type { NewCluster } from "../../offline/snapshot/restored-files.ts";
import type { Origin } from "../lineage/origin.ts";
import type { MemberDirs, OldData } from "./old-data.ts";
import type { Seat } from "./restored-cluster.ts";

interface CommonOptions extends MemberDirs {
  readonly name: string;
  readonly initialClusterToken: string;
  /** The value of --bump-revision. Undefined lets the restore choose (`new-revision.ts`). */
  readonly revisionBump: number | undefined;
}

/** etcd's flags name the members, and determine their IDs. The directories must hold no member. */
export interface NamedByFlags extends CommonOptions {
  readonly peerURLs: readonly string[];
  readonly initialCluster: string;
}

/** With --member, the source names the members, and the state determines their IDs. Old data is set aside. */
export interface NamedBySource extends CommonOptions {
  /** The members from --initial-cluster, which replace the source's members. */
  readonly seats: readonly Seat[] | undefined;
  readonly dropsLeases: boolean;
  /** The digest from --expect-state. The restore fails if its state has a different digest. */
  readonly expectedState: string | undefined;
  /** Set if the restore must fail where this machine has later writes (`newest-state.ts`). */
  readonly newest?: NewestCheck | undefined;
  /** Builds the command for a new attempt with this value of --initial-cluster. */
  readonly commandWith: (initialCluster: string) => PrintedCommand;
}

/** An archive, and a backup history of the cluster in it or in another machine's archive at the same URL. */
export interface BackupPlace {
  readonly url: string;
  readonly history: string;
}

export interface NewestCheck {
  /**
   * How to treat the backup that the member's directory names. `required`: it must be readable. `optional`: it is
   * compared if it is a directory on this machine.
   */
  readonly ownBackup: "required" | "optional" | "skipped";
  /** Further archives to compare, which a new machine may lack. */
  readonly archives: readonly BackupPlace[];
  /** The archive and the data directories that the source has read. */
  readonly readUrl: string | undefined;
  readonly directories: readonly string[];
  /** The private key files, and the flags that pass them to a printed command. */
  readonly identityFiles: readonly string[];
  readonly keyFlags: readonly string[];
}

export type RestoreOptions = NamedByFlags | NamedBySource;

/** The membership changes that a cluster made after the restored state. */
export interface LaterChanges {
  readonly removedIds: ReadonlySet<bigint>;
  /** The members that were added and not removed again. They have no names. */
  readonly added: readonly Member[];
}

export interface RestoreSource {
  /** May reject the source before the restore creates any file. */
  readonly check?: () => Promise<void>;
  /** Writes the source's database, without a checksum, to `path`. */
  readonly fill: (path: string) => Promise<void>;
  /** Releases the source's locks. Called after `fill`. */
  readonly release?: () => Promise<void>;
  /** Returns the record of where the data came from, given its members' URLs. Called after `fill`. */
  readonly origin: (addresses: readonly string[]) => Origin | undefined;
  /** The source's cluster ID in hexadecimal. Undefined for a snapshot file, which does not record it. */
  readonly clusterId?: string | undefined;
  /** The highest revision that clients may have seen, if the source knows of one after its own. */
  readonly seenRevision?: number | undefined;
  /** A time that all members have agreed on along with the source. It can then decide the revision. */
  readonly agreedMs?: number | undefined;
  /** Called after `fill`. */
  readonly laterChanges?: () => Promise<LaterChanges>;
  /** Called for every database entry. It throws for an entry that would prevent a member from starting. */
  readonly checkEntry?: EntryVisitor | undefined;
}

export interface Restored extends NewCluster {
  /** The source's revision, before the restore raises it. */
  readonly revision: number;
  readonly revisionBump: number;
  readonly newRevision: number;
  readonly isKubernetes: boolean;
  readonly aside: MemberDirs | undefined;
}

/** What a restore with --member knows in addition. */
export interface SourceFindings {
  /** A digest of the database that every member starts with, as compared by --expect-state. */
  readonly state: string;
  readonly leases: LeaseCount;
  readonly neverStarted: readonly Member[];
  /** The source's members that are left out because the cluster has since removed them. */
  readonly removed: readonly Member[];
  readonly old: (OldData & { readonly isSourceCluster: boolean }) | undefined;
}
