/**
 * Detects a database that does not belong to the cluster's log. A database's consistent index claims that all entries
 * up to that index are applied, and a starting member skips them. The index may legitimately be ahead of the member's
 * own WAL, and the leader then resends the entries. But a backup that was copied into place by hand, or a database that
 * was copied later than the WALs, claims entries that the cluster has not written yet.
 *
 * DIVERGES: etcd skips those entries too. It does not serve until the log has reached the consistent index, and then
 * serves without the writes of the skipped entries.
 */
import { type Version, version, versionLessThan } from "../../../base/text/semver.ts";
import type { ConsistentIndex } from "../../state/apply/consistent-index.ts";

/**
 * The first etcd version whose stored term is reliable. etcd 3.4 advances the consistent index without updating the
 * term.
 */
const FIRST_WITH_TERM = version(3, 5);

/** What the database and the WAL contained at startup. */
export interface FoundFiles {
  readonly databasePath: string;
  readonly consistent: ConsistentIndex;
  readonly clusterVersion: Version | undefined;
  readonly lastLogIndex: number;
}

export class ClaimedEntries {
  readonly #found: FoundFiles;
  readonly #knowsTerm: boolean;

  constructor(found: FoundFiles) {
    const { consistent, clusterVersion } = found;
    this.#found = found;
    this.#knowsTerm = consistent.term > 0 && !versionLessThan(clusterVersion ?? version(0, 0), FIRST_WITH_TERM);
  }

  /**
   * Checks a committed entry at or below the consistent index. Returns an error message if the database cannot contain
   * the entry, and otherwise undefined. `isAwaited` returns true if a request of this member is waiting for the entry.
   */
  refusal(entry: { readonly index: number; readonly term: number }, isAwaited: () => boolean): string | undefined {
    const { databasePath, consistent, lastLogIndex } = this.#found;
    const { index, term } = consistent;
    const fitsTerm = !this.#knowsTerm || entry.term === term || (entry.term < term && entry.index < index);
    // An entry of a request that is still pending cannot be in the database. Check only entries beyond the old WAL: if
    // the clock is frozen or was set back, an entry from before the restart can have the same request ID.
    const isOwn = entry.index > lastLogIndex && isAwaited();
    if (fitsTerm && !isOwn) return undefined;
    return (
      `database file (${databasePath} index ${index}, term ${term}) has another history than the cluster, whose entry ${entry.index} of term ${entry.term} ` +
      "it cannot hold. Keep a copy of its data directory, which may have writes that the others have lost. " +
      "Then replace this member, or restore all members from one file with etcdutl snapshot restore"
    );
  }
}
