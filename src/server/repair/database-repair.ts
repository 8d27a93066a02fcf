/** Replaces a damaged database beside a whole WAL. The member keeps its ID, and its next start replays the log. */
import { unreachable } from "../../base/assert.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import {
  type DatabaseFacts,
  databaseRefusal,
  isFromEarlierStart,
  type LogPosition,
  type OwnLog,
  rolesAt,
} from "../../core/repair/database-fit.ts";
import { type DatabaseSource, databaseSources } from "../../core/repair/repair-plan.ts";
import { sleep } from "../../io/clock.ts";
import { waitLog } from "../join/wait-log.ts";
import { installStaged, readDatabaseFacts, stagedPath } from "./database-files.ts";
import {
  type Owner,
  stageEmpty,
  stageFromBackup,
  stageFromPeer,
  stagePreviousTransaction,
} from "./database-sources.ts";
import { readOwnLog } from "./own-log.ts";
import { PEER_PATIENCE_MS, PEER_RETRY_MS, whileListening } from "./peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

/** A verified database that fitted the log when it was made. It is at `stagedPath()`, unless it is `outdated`. */
export interface Replacement {
  readonly source: DatabaseSource;
  readonly facts: DatabaseFacts;
}

export interface DatabaseRepair {
  readonly source: DatabaseSource;
  /** See `RepairRecord`. */
  readonly replayTo: number;
  readonly asidePath: string | undefined;
}

/** For a member that goes on running meanwhile. Rejects with a RepairRefusal that gives each source's reason. */
export function prepareReplacement(
  environment: RepairEnvironment,
  owner: Owner,
  peerUrls: readonly string[],
): Promise<Replacement> {
  return firstFitting(environment, { owner, peerUrls, reasons: new Map() }, databaseSources(true));
}

/** For a stopped member. `prepared` is used if it still fits. Rejects with RepairRefusal or FileError. */
export async function repairDatabase(
  environment: RepairEnvironment,
  prepared: Replacement | undefined,
): Promise<DatabaseRepair> {
  const { owner, newest, hasPeers } = summaryOf(await readOwnLog(environment, Number.MAX_SAFE_INTEGER));
  const stillFitting = prepared && (await requireFit(environment, prepared).catch(passRefusal));
  const { source, facts } =
    stillFitting ??
    (await whileListening(environment, async (peerUrls) => {
      const search = { owner, peerUrls, reasons: new Map() };
      const endMs = environment.clock.now() + (hasPeers ? PEER_PATIENCE_MS : 0);
      const logWait = waitLog(environment, "waiting for a healthy member to repair the database from");
      for (let sources = databaseSources(prepared !== undefined); ; sources = ["peer"]) {
        try {
          return await firstFitting(environment, search, sources);
        } catch (error) {
          if (!(error instanceof RepairRefusal) || environment.clock.now() >= endMs) throw error;
          logWait(error.message);
        }
        await sleep(environment.clock, PEER_RETRY_MS);
      }
    }));
  if (source === "outdated" && !hasPeers && environment.config.backupUrl === "" && isFromEarlierStart(facts, newest))
    throw new RepairRefusal(
      "its database is intact, but from before an earlier start: somebody may have copied it there",
    );
  const asidePath = source === "outdated" ? undefined : await installStaged(environment);
  return { source, asidePath, replayTo: facts.index < newest.index ? newest.index : 0 };
}

function summaryOf(log: OwnLog): { owner: Owner; newest: LogPosition; hasPeers: boolean } {
  const { memberId, clusterId, start } = log;
  const hasPeers = [...rolesAt(log, Number.POSITIVE_INFINITY)].some(([id, isLearner]) => id !== memberId && !isLearner);
  // A member that has just joined has no entries yet.
  return { owner: { memberId, clusterId }, newest: start, hasPeers: hasPeers || log.commit === 0 };
}

interface Search {
  readonly owner: Owner;
  readonly peerUrls: Iterable<string>;
  /** Why each source has failed. */
  readonly reasons: Map<DatabaseSource, string>;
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
      search.reasons.set(source, reasonOf(error));
      await environment.fileSystem.remove(stagedPath(environment.dirs));
    }
  }
  throw new RepairRefusal([...search.reasons].map(([source, reason]) => `${source}: ${reason}`).join("; "));
}

async function replacementFrom(
  environment: RepairEnvironment,
  { owner, peerUrls }: Search,
  source: DatabaseSource,
): Promise<Replacement> {
  const { dirs } = environment;
  const accept = async (path: string = stagedPath(dirs)): Promise<Replacement> =>
    requireFit(environment, { source, facts: await readDatabaseFacts(environment, path) });
  switch (source) {
    case "outdated":
      return accept(dirs.db);
    case "log":
      return stageEmpty(environment).then(() => accept());
    case "peer":
      return stageFromPeer(environment, owner, peerUrls, accept);
    case "previous-transaction":
      return stagePreviousTransaction(environment).then(() => accept());
    case "backup":
      return stageFromBackup(environment, owner).then(() => accept());
    default:
      return unreachable(source);
  }
}

async function requireFit(environment: RepairEnvironment, replacement: Replacement): Promise<Replacement> {
  const { source, facts } = replacement;
  const log = await readOwnLog(environment, facts.index);
  // The system's cache may hide what a read from the disk has shown.
  if (source === "outdated" && log.snapshots.length === 0) throw new RepairRefusal("the database is not outdated");
  if (source === "outdated" && facts.index === 0) throw new RepairRefusal("the database is empty");
  const refusal = databaseRefusal(log, facts, source);
  if (refusal !== undefined) throw new RepairRefusal(refusal);
  return replacement;
}

function passRefusal(error: unknown): undefined {
  if (!(error instanceof RepairRefusal)) throw error;
  return undefined;
}
