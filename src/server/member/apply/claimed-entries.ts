/**
 * A database says up to which entry it has applied the log, and a member that starts passes over those. It may be ahead
 * of its own log: the others send the rest again. But a backup that was put in its place by hand, or a copy that was
 * made after those of the logs, claims entries that the cluster has yet to make.
 *
 * DIVERGES: etcd passes over them too. It does not serve until the log has come so far, and then serves without their
 * writes.
 */
import { type Version, version, versionLessThan } from "../../../base/text/semver.ts";
import type { ConsistentIndex } from "../../../core/apply/consistent-index.ts";

/** etcd 3.4 moves the index on, and leaves a term that it finds beside it. */
const FIRST_WITH_TERM = version(3, 5);

/** What a start has found. */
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
   * Why the database cannot hold this committed entry, which it claims; or undefined. `isAwaited`: whether a request of
   * this member waits for it.
   */
  refusal(entry: { readonly index: number; readonly term: number }, isAwaited: () => boolean): string | undefined {
    const { databasePath, consistent, lastLogIndex } = this.#found;
    const { index, term } = consistent;
    const fitsTerm = !this.#knowsTerm || entry.term === term || (entry.term < term && entry.index < index);
    // With a clock that stands or was set back, an entry of the last life has the same request ID.
    const isOwn = entry.index > lastLogIndex && isAwaited();
    if (fitsTerm && !isOwn) return undefined;
    return (
      `database file (${databasePath} index ${index}, term ${term}) has another history than the cluster, whose entry ${entry.index} of term ${entry.term} ` +
      "it cannot hold. Keep a copy of its data directory, which may have writes that the others have lost. " +
      "Then replace this member, or restore all members from one file with etcdutl snapshot restore"
    );
  }
}
