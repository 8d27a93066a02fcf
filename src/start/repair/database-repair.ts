/**
 * Builds the replacement for a damaged database when the WAL is usable. It takes a starting database, the "base", from
 * the first source (`database-sources.ts`) that matches the WAL, and replays the WAL's committed entries onto it. The
 * replay is the one that `etcdutl recover` uses, so it has no effect outside the file. To "stage" a database is to
 * write it to a temporary file next to the damaged one.
 */

import { unreachable } from "../../base/assert.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { sleep } from "../../base/io/clock.ts";
import { entryBatches, type WalOutline } from "../../etcd/disk/wal/outlined-entries.ts";
import { ReplayedDatabase } from "../../etcd/member/bootstrap/replayed-database.ts";
import { minLeaseTtlSeconds } from "../../etcd/member/config/member-config.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { waitLog } from "../../etcd/member/wait-log.ts";
import { type DatabaseContents, isFaulty, type Owner } from "../../recovery/rules/facts.ts";
import { type DatabaseSource, databaseSources } from "../../recovery/rules/repair-plan.ts";
import { surveyDatabase } from "../../recovery/survey/database-survey.ts";
import type { Survey } from "../../recovery/survey/survey.ts";
import { otherPeerUrls } from "../join/join-environment.ts";
import { stagedPath } from "./database-files.ts";
import { stageEmpty, stageFromBackup, stageFromPeer, stageOwnTransaction } from "./database-sources.ts";
import { readOwnLog } from "./own-log.ts";
import { PEER_RETRY_MS, PEER_WAIT_MS_MAX, whileListening } from "./peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";
import { databaseRefusal } from "./rules/database-fit.ts";

/** A verified database at `stagedPath()`, which matched the WAL when it was built. */
export interface Replacement {
  readonly source: DatabaseSource;
  readonly facts: DatabaseContents;
}

interface Search {
  readonly owner: Owner;
  readonly peerUrls: Iterable<string>;
  /** The reason why each source that was tried has failed. */
  readonly reasons: Map<DatabaseSource, string>;
  /** True to replay the WAL onto the base. False while the member is running and its WAL is still growing. */
  readonly replays: boolean;
  /** The index of an entry that the member is known to have had. The replacement or the WAL must contain it. */
  readonly requiredIndex: number;
}

/**
 * Stages a base database while the member keeps running. Rejects with a RepairRefusal that lists why each source
 * failed.
 */
export function prepareReplacement(
  environment: RepairEnvironment,
  owner: Owner,
  peerUrls: readonly string[],
  isOutvoted: boolean,
): Promise<Replacement> {
  return firstUsableReplacement(
    environment,
    { owner, peerUrls, reasons: new Map(), replays: false, requiredIndex: 0 },
    databaseSources(isOutvoted ? "outvoted" : "unusable"),
  );
}

/**
 * Builds the complete replacement for a stopped member. Reuses `prepared` if it still matches the WAL. Rejects with
 * RepairRefusal or FileError.
 */
export function findReplacement(
  environment: RepairEnvironment,
  { log, database }: Survey,
  options: { readonly hasPeers: boolean; readonly requiredIndex: number; readonly prepared: Replacement | undefined },
): Promise<Replacement> {
  const { clock, config } = environment;
  const { hasPeers, requiredIndex, prepared } = options;
  return whileListening(environment, async (peerUrls) => {
    const search: Search = { owner: log.owner!, peerUrls, reasons: new Map(), replays: true, requiredIndex };
    const kept = prepared && (await verifyAndReplay(environment, prepared.source, search).catch(() => undefined));
    if (kept !== undefined) return kept;
    for (const url of otherPeerUrls(database.members, config)) peerUrls.add(url);
    const endMs = clock.now() + (hasPeers ? PEER_WAIT_MS_MAX : 0);
    const logWait = waitLog(environment, "waiting for a healthy member to repair the database from");
    // `prepared` is set if the member stopped itself for this repair. Do not use the member's own database as a source
    // then. Its hash may differ from the majority's, which page checksums cannot reveal.
    const isUsable = prepared === undefined;
    const isOutdated = database.state === "intact" && database.index < log.snapshot.index;
    const own = isUsable && isOutdated ? "outdated" : isUsable && isFaulty(database) ? "damaged" : "unusable";
    for (let sources = databaseSources(own); ; sources = ["peer"]) {
      try {
        return await firstUsableReplacement(environment, search, sources);
      } catch (error) {
        if (!(error instanceof RepairRefusal) || clock.now() >= endMs) throw error;
        logWait(error.message);
      }
      await sleep(clock, PEER_RETRY_MS);
    }
  });
}

async function firstUsableReplacement(
  environment: RepairEnvironment,
  search: Search,
  sources: readonly DatabaseSource[],
): Promise<Replacement> {
  for (const source of sources) {
    environment.closed.throwIfAborted();
    try {
      return await replacementFrom(environment, search, source);
    } catch (error) {
      // The archive's error names etcdutl's flag. Name the server's flag instead.
      search.reasons.set(source, reasonOf(error).replace("(--identity)", "(--backup-identity-file)"));
      await environment.fileSystem.remove(stagedPath(environment.dirs));
    }
  }
  throw new RepairRefusal([...search.reasons].map(([source, reason]) => `${source}: ${reason}`).join("; "));
}

function replacementFrom(environment: RepairEnvironment, search: Search, source: DatabaseSource): Promise<Replacement> {
  const accept = (): Promise<Replacement> => verifyAndReplay(environment, source, search);
  switch (source) {
    case "log":
      return stageEmpty(environment).then(accept);
    case "peer":
      return stageFromPeer(environment, search.owner, search.peerUrls, accept);
    case "outdated":
    case "previous-transaction":
      return stageOwnTransaction(environment, { needsChecksums: source !== "outdated" }).then(accept);
    case "backup":
      return stageFromBackup(environment, search.owner).then(accept);
    default:
      return unreachable(source);
  }
}

/**
 * Verifies every page and entry of the staged base, as a start does, and checks that the WAL continues it. Then replays
 * the WAL, if requested.
 */
async function verifyAndReplay(
  environment: RepairEnvironment,
  source: DatabaseSource,
  { replays, requiredIndex }: Search,
): Promise<Replacement> {
  const { dirs } = environment;
  const facts = await surveyDatabase(environment, stagedPath(dirs), { isThorough: true, entryCheck });
  if (facts.state !== "intact") throw new RepairRefusal(facts.problem ?? "the copy is missing");
  const log = await readOwnLog(environment, facts.index);
  const refusal = facts.unsupported ?? databaseRefusal(log, facts, source);
  if (refusal !== undefined) throw new RepairRefusal(refusal);
  // Reject a replacement if neither it nor the WAL has an entry that the member had applied. The damaged database shows
  // that entries were lost. Replacing it would hide that, also from etcd and `etcdutl recover`.
  if (Math.max(facts.index, log.outline.lastIndex) < requiredIndex)
    throw new RepairRefusal(`neither it nor the WAL has entry ${requiredIndex}, which this member had applied`);
  const lastIndex = Math.min(log.commit, log.outline.lastIndex);
  if (replays && lastIndex > facts.index) await replay(environment, log.outline, lastIndex);
  return { source, facts };
}

async function replay(environment: RepairEnvironment, log: WalOutline, lastIndex: number): Promise<void> {
  const { config, dirs, fileSystem } = environment;
  const options = { learnersMax: config.maxLearners, cacheBytes: config.backendCacheBytes };
  await ReplayedDatabase.with(environment, stagedPath(dirs), options, async (database) => {
    const { backend } = database;
    database.setMinLeaseTtl(minLeaseTtlSeconds(config));
    const range = { afterIndex: database.index, lastIndex };
    for await (const entries of entryBatches(fileSystem, log, range)) await database.apply(entries);
    await backend.commit();
    // After the replay, the file has the peak size that the database ever had, which may be far above the quota.
    if (backend.sizeInUseBytes < 0.9 * backend.sizeBytes) await backend.defragment();
  });
}
