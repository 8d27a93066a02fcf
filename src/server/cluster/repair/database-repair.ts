/**
 * Makes the replacement for a damaged database beside a usable WAL: a base from the first source that fits, and the
 * WAL's committed entries replayed onto it. The replay is that of `etcdutl recover`, so it changes nothing but the
 * file.
 */

import { unreachable } from "../../../base/assert.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { databaseRefusal } from "../../../core/repair/database-fit.ts";
import { type DatabaseSource, databaseSources } from "../../../core/repair/repair-plan.ts";
import { type DatabaseContents, isFaulty, type Owner } from "../../../core/start/facts.ts";
import { sleep } from "../../../io/clock.ts";
import { ReplayedDatabase } from "../../../offline/replay/replayed-database.ts";
import { surveyDatabase } from "../../../storage/survey/database-survey.ts";
import type { Survey } from "../../../storage/survey/survey.ts";
import { entryBatches, type WalOutline } from "../../../storage/wal/outlined-entries.ts";
import { minLeaseTtlSeconds } from "../../config/member-config.ts";
import { entryCheck } from "../../member/entry-check.ts";
import { waitLog } from "../../member/wait-log.ts";
import { otherPeerUrls } from "../join/join-environment.ts";
import { stagedPath } from "./database-files.ts";
import { stageEmpty, stageFromBackup, stageFromPeer, stageOwnTransaction } from "./database-sources.ts";
import { readOwnLog } from "./own-log.ts";
import { PEER_PATIENCE_MS, PEER_RETRY_MS, whileListening } from "./peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

/** A verified database at `stagedPath()`, which fitted the log when it was made. */
export interface Replacement {
  readonly source: DatabaseSource;
  readonly facts: DatabaseContents;
}

interface Search {
  readonly owner: Owner;
  readonly peerUrls: Iterable<string>;
  /** Why each source has failed. */
  readonly reasons: Map<DatabaseSource, string>;
  /** Otherwise the log is still growing, and only the base is made. */
  readonly replays: boolean;
  /** The member is known to have had this entry, so the replacement or the log must have it. */
  readonly requiredIndex: number;
}

/** For a member that goes on running meanwhile. Rejects with a RepairRefusal that gives each source's reason. */
export function prepareReplacement(
  environment: RepairEnvironment,
  owner: Owner,
  peerUrls: readonly string[],
): Promise<Replacement> {
  return firstFitting(
    environment,
    { owner, peerUrls, reasons: new Map(), replays: false, requiredIndex: 0 },
    databaseSources("unusable"),
  );
}

/** For a stopped member. `prepared` is used if it still fits. Rejects with RepairRefusal or FileError. */
export function findReplacement(
  environment: RepairEnvironment,
  { log, database }: Survey,
  options: { readonly hasPeers: boolean; readonly requiredIndex: number; readonly prepared: Replacement | undefined },
): Promise<Replacement> {
  const { clock, config } = environment;
  const { hasPeers, requiredIndex, prepared } = options;
  return whileListening(environment, async (peerUrls) => {
    const search: Search = { owner: log.owner!, peerUrls, reasons: new Map(), replays: true, requiredIndex };
    const kept = prepared && (await finish(environment, prepared.source, search).catch(() => undefined));
    if (kept !== undefined) return kept;
    for (const url of otherPeerUrls(database.members, config)) peerUrls.add(url);
    const endMs = clock.now() + (hasPeers ? PEER_PATIENCE_MS : 0);
    const logWait = waitLog(environment, "waiting for a healthy member to repair the database from");
    // The file of a member that has stopped itself may be outvoted, which its checksums do not show.
    const isUsable = prepared === undefined;
    const isOutdated = database.state === "intact" && database.index < log.snapshot.index;
    const own = isUsable && isOutdated ? "outdated" : isUsable && isFaulty(database) ? "damaged" : "unusable";
    for (let sources = databaseSources(own); ; sources = ["peer"]) {
      try {
        return await firstFitting(environment, search, sources);
      } catch (error) {
        if (!(error instanceof RepairRefusal) || clock.now() >= endMs) throw error;
        logWait(error.message);
      }
      await sleep(clock, PEER_RETRY_MS);
    }
  });
}

async function firstFitting(
  environment: RepairEnvironment,
  search: Search,
  sources: readonly DatabaseSource[],
): Promise<Replacement> {
  for (const source of sources) {
    environment.closed.throwIfAborted();
    try {
      return await replacementFrom(environment, search, source);
    } catch (error) {
      // The archive names the flag of etcdutl.
      search.reasons.set(source, reasonOf(error).replace("(--identity)", "(--backup-identity-file)"));
      await environment.fileSystem.remove(stagedPath(environment.dirs));
    }
  }
  throw new RepairRefusal([...search.reasons].map(([source, reason]) => `${source}: ${reason}`).join("; "));
}

function replacementFrom(environment: RepairEnvironment, search: Search, source: DatabaseSource): Promise<Replacement> {
  const accept = (): Promise<Replacement> => finish(environment, source, search);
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

/** Verifies every page and entry of the staged base, as a start does, and that the log continues it. */
async function finish(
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
  // It would replace the database that shows the loss, also to etcd and to `etcdutl recover`.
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
    // The file has the largest size of its history, which may be far above the quota.
    if (backend.sizeInUseBytes < 0.9 * backend.sizeBytes) await backend.defragment();
  });
}
