/**
 * Avoids loading a long WAL into memory at startup (ADR 0045).
 *
 *   snapshot                              consistent index                      commit      last
 *      | applied: stays on disk | recent  |  committed: if long, replayed first |  the rest |
 *                               ^ Raft's log in memory starts here
 */

import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { Metadata } from "../../../base/proto/generated/etcdserver.ts";
import type { Span } from "../../disk/wal/log-index.ts";
import { entryBatches, spansOf, type WalOutline } from "../../disk/wal/outlined-entries.ts";
import type { IntactLog } from "../../disk/wal/wal-check.ts";
import { loadConsistentIndex } from "../../state/apply/consistent-index.ts";
import type { LogPosition } from "../../state/apply/log-outline.ts";
import { loggedTerm } from "../../state/apply/log-outline.ts";
import type { Backend } from "../../state/mvcc/backend.ts";
import { type MemberConfig, minLeaseTtlSeconds } from "../config/member-config.ts";
import { ENTRY_OVERHEAD_BYTES } from "../config/memory-budget.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import { correctMembers } from "./correct-members.ts";
import { ReplayedDatabase } from "./replayed-database.ts";

/** The limit on already applied entries that a start loads, for the sake of followers that lag slightly. */
const RECENT_BYTES_MAX = 4 << 20;

function memoryBytes({ offset, end, firstIndex, lastIndex }: Span): number {
  return end - offset + (lastIndex - firstIndex + 1) * ENTRY_OVERHEAD_BYTES;
}

/**
 * Returns the entry after which Raft's in-memory log starts. `appliedIndex` must be both committed and in the database.
 * The entry at `appliedIndex` is always loaded, so that `ClaimedEntries` can compare its term with the database's term.
 */
export function memoryStart(
  { start, log }: { readonly start: LogPosition; readonly log: WalOutline },
  appliedIndex: number,
  config: Pick<MemberConfig, "catchupBytes">,
): LogPosition {
  let bytesLeft = Math.min(config.catchupBytes, RECENT_BYTES_MAX);
  for (const span of spansOf(log, { lastIndex: appliedIndex }).reverse()) {
    if (bytesLeft <= 0) return { index: span.lastIndex, term: span.term };
    bytesLeft -= memoryBytes(span);
  }
  return start;
}

/**
 * Returns true if the WAL continues from the database's last entry with more committed entries than a start may load
 * into memory.
 */
export function isFarBehind(
  { start, contents: { log, hardState } }: Pick<IntactLog, "start" | "contents">,
  applied: LogPosition,
  config: Pick<MemberConfig, "startReplayBytes">,
): boolean {
  const term = applied.index === start.index ? start.term : loggedTerm(log, applied.index);
  // etcd 3.4 stores no term.
  if (term === undefined || (applied.term !== 0 && applied.term !== term)) return false;
  const spans = spansOf(log, { afterIndex: applied.index, lastIndex: hardState?.commit ?? 0 });
  // Leave out the first and the last span (a run of entries in a WAL segment), which may lie mostly outside the range.
  return spans.slice(1, -1).reduce((sum, span) => sum + memoryBytes(span), 0) > config.startReplayBytes;
}

/**
 * Applies the WAL's committed entries to the member's database in place, before Raft starts. The WAL must be durable.
 * Each commit leaves a valid database, so a failure is only logged: the start continues, and runs into the same problem
 * again if it persists.
 */
export async function replayAhead(
  environment: MemberEnvironment,
  read: Pick<IntactLog, "start" | "contents">,
): Promise<void> {
  const { config, dirs, fileSystem, logger } = environment;
  const { log, hardState, metadata } = read.contents;
  const commit = hardState?.commit ?? 0;
  const prepare = (backend: Backend): void => {
    const consistent = loadConsistentIndex(backend);
    // Check again, because the startup scan read the database without holding its lock.
    if (!isFarBehind(read, consistent, config)) throw new Error("the database has changed");
    correctMembers({ backend, consistent }, { snapshot: read.start, log, commit }, Metadata.decode(metadata).nodeID);
    logger.info("the database is far behind the WAL; replaying it before the start", {
      "consistent-index": consistent.index,
      "commit-index": commit,
    });
  };
  try {
    const options = { learnersMax: config.maxLearners, cacheBytes: config.backendCacheBytes, prepare };
    await ReplayedDatabase.with(environment, dirs.db, options, async (database) => {
      database.setMinLeaseTtl(minLeaseTtlSeconds(config));
      const range = { afterIndex: database.index, lastIndex: commit };
      for await (const entries of entryBatches(fileSystem, log, range)) await database.apply(entries);
    });
  } catch (error) {
    logger.warn("failed to replay the WAL before the start; reading it into memory", { error: reasonOf(error) });
  }
}
