/**
 * A stopped member that has lost entries never runs under its ID again: with laggards it could form a majority that
 * lacks committed writes. It sets all its data aside, and its next start is that of a wiped member.
 */
import { loadOrigin } from "../../backup/lineage/origin.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { placeHolder } from "../../core/membership/rejoin-safety.ts";
import { sleep } from "../../io/clock.ts";
import type { FetchedCluster } from "../../net/peer/peer-requests.ts";
import { makeDurableDirectory } from "../../storage/data-dir.ts";
import { checkStoppedLog } from "../../storage/wal/wal-check.ts";
import { walExists } from "../../storage/wal/wal-reader.ts";
import { damagedAtStart } from "../damage/start-damage.ts";
import { mayReplace, otherPeerUrls } from "../join/join-environment.ts";
import { setAsideToRejoin } from "../join/rejoin.ts";
import { removeRejoinRecord } from "../join/rejoin-record.ts";
import { type FormerIdentity, setDataAside } from "../join/set-aside.ts";
import type { MemberConfig } from "../member-config.ts";
import { readDatabaseFacts } from "./database-files.ts";
import { logOwner } from "./own-log.ts";
import { memberLists, PEER_PATIENCE_MS, PEER_RETRY_MS, whileListening } from "./peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

/** Members dial a missing peer every 100 ms, so those that the files do not name show themselves within this time. */
const ALONE_PATIENCE_MS = 2000;

type Identity = Pick<FormerIdentity, "members"> & { memberId: bigint | undefined; clusterId: bigint | undefined };

/** `known`: of a member that has run in this process. Rejects with RepairRefusal, BootstrapError or FileError. */
export async function giveUpData(
  environment: RepairEnvironment,
  known: FormerIdentity | undefined,
  reason: string,
): Promise<"rejoin" | "restore"> {
  const { config, fileSystem, dirs, logger, archive, backup } = environment;
  if (!mayReplace(config))
    throw new RepairRefusal("a member rejoins by itself only with --initial-cluster-state=auto or --join-replace");
  if ((await fileSystem.stat(dirs.member)) === undefined && !(await walExists(fileSystem, dirs.wal))) return "rejoin";
  await makeDurableDirectory(fileSystem, dirs.root);
  const identity = known ?? (await storedIdentity(environment));
  const { memberId = 0n, members } = identity;
  const isAlone = listsOnlyItself(config) && members.every(({ id }) => id === memberId);
  const cluster = await findCluster(environment, identity, isAlone ? ALONE_PATIENCE_MS : PEER_PATIENCE_MS);
  if (cluster !== undefined) {
    // The wait for a quorum has no time limit, so its log lines name the way out.
    const hint = "if the quorum is lost for good, stop all members, and run `etcdutl recover` on their directories";
    const waiting = { ...environment, logger: logger.with({ damage: reason, hint }) };
    if (await setAsideToRejoin(waiting, { ...cluster, memberId }, reason)) return "rejoin";
    throw new RepairRefusal("the cluster has no member with this name and these peer URLs");
  }
  if (!isAlone) throw new RepairRefusal("no other member of its cluster responds");
  if (!mayRestoreAlone(config) || archive === undefined || backup === undefined)
    throw new RepairRefusal("it is the only member, and --initial-cluster-from-backup is not set");
  // Rejects unless there is one newest state.
  const point = await archive.newestPoint();
  const loss = await backup.restoreLoss(dirs, point);
  if (loss !== undefined) throw new RepairRefusal(`a restore would lose data: ${loss}`);
  const path = await setDataAside(environment, { clusterId: identity.clusterId ?? 0n, memberId, members }, []);
  // It would keep the next start waiting for a cluster that was only this member.
  await removeRejoinRecord(environment);
  logger.warn("set this member's data aside to restore the backup, which may lack the last writes", { reason, path });
  return "restore";
}

/** No leader tells the only member that its volume was rolled back, but its backup does. Rejects with that damage. */
export async function requireLogReachesBackup(environment: RepairEnvironment): Promise<void> {
  const { config, fileSystem, dirs, backup, logger } = environment;
  if (backup === undefined || !mayRestoreAlone(config) || config.forceNewCluster) return;
  const origin = await loadOrigin(fileSystem, dirs.root);
  if (origin?.kind !== "history") return;
  const end = await backup.endOf(origin.history).catch((error: unknown) => {
    logger.warn("cannot compare the WAL with the backup", { error: String(error) });
    return undefined;
  });
  if (end === undefined) return;
  const log = await checkStoppedLog(fileSystem, dirs.wal);
  if (!log.ok || log.lastIndex >= end) return;
  // Other members ship too, and may simply be ahead.
  if ((await storedIdentity(environment)).members.length !== 1) return;
  const message = `wal: ${dirs.wal}: the log ends with entry ${log.lastIndex}, but its backup has entry ${end}`;
  throw damagedAtStart(message, { part: "wal", path: dirs.wal });
}

function listsOnlyItself({ initialCluster, join, name }: MemberConfig): boolean {
  return join.length === 0 && initialCluster.size === 1 && initialCluster.has(name);
}

function mayRestoreAlone(config: MemberConfig): boolean {
  return config.autoBootstrap === true && config.initialClusterFromBackup && listsOnlyItself(config);
}

async function storedIdentity(environment: RepairEnvironment): Promise<Identity> {
  const { config, dirs } = environment;
  // The database may be damaged as well.
  const members = (await readDatabaseFacts(environment, dirs.db).catch(() => undefined))?.members ?? [];
  const place = { name: config.name, peerUrls: urlTexts(config.advertisePeerUrls) };
  const owner = await logOwner(environment);
  return { members, memberId: owner?.memberId ?? placeHolder(place, members)?.id, clusterId: owner?.clusterId };
}

/** Without a WAL the cluster ID is lost, and the member's own ID identifies the cluster. */
function findCluster(
  environment: RepairEnvironment,
  { clusterId, memberId, members }: Identity,
  patienceMs: number,
): Promise<FetchedCluster | undefined> {
  const { clock, config } = environment;
  const isOwn = (list: FetchedCluster): boolean =>
    clusterId === undefined ? list.members.some(({ id }) => id === memberId) : list.clusterId === clusterId;
  return whileListening(environment, async (dialers) => {
    for (const endMs = clock.now() + patienceMs; ; await sleep(clock, PEER_RETRY_MS)) {
      const found = (await memberLists(environment, [...otherPeerUrls(members, config), ...dialers])).find(isOwn);
      if (found !== undefined || clock.now() >= endMs) return found;
    }
  });
}
