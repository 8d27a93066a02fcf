/**
 * `member/wal-mark` names a committed entry that the WAL has held. A zeroed or lost write in the last segment looks
 * like the log's end, and the entries after it would vanish unnoticed. The mark shows that they did.
 *
 * Only a member that may replace itself keeps it current. Others write index 0, which shows that they have run.
 * etcd ignores the file, and only makes the log longer.
 */
import { idHex } from "../../base/bytes.ts";
import { readSmallFile, writeSmallFile } from "../../storage/small-file.ts";
import { damagedAtStart } from "../damage/start-damage.ts";
import { mayReplace } from "../join/join-environment.ts";
import type { MemberConfig } from "../member-config.ts";
import type { MemberEnvironment } from "../member-environment.ts";

type Location = Pick<MemberEnvironment, "fileSystem" | "dirs" | "config">;

/** The leader has shown that entries are missing. A later leader could not, so the verdict has to last. */
export const LOST: number = Number.MAX_SAFE_INTEGER;

export function keepsLogMark(config: MemberConfig): boolean {
  return config.autoMaintenance && mayReplace(config) && !config.unsafeNoFsync;
}

export function saveLogMark({ fileSystem, dirs }: Location, memberId: bigint, index: number): Promise<void> {
  return writeSmallFile(fileSystem, `${dirs.member}/wal-mark`, `${idHex(memberId)} ${index}`);
}

export async function saveFirstLogMark(location: Location, memberId: bigint): Promise<void> {
  const { fileSystem, dirs } = location;
  if ((await fileSystem.stat(`${dirs.member}/wal-mark`)) === undefined) await saveLogMark(location, memberId, 0);
}

/** Undefined unless the mark shows that this member's log was longer. */
export async function markedLoss(
  { fileSystem, dirs }: Omit<Location, "config">,
  memberId: bigint,
  lastIndex: number,
): Promise<string | undefined> {
  const [, id, index] = /^(\w+) (\d+)$/.exec((await readSmallFile(fileSystem, `${dirs.member}/wal-mark`)) ?? "") ?? [];
  if (id !== idHex(memberId) || Number(index) <= lastIndex) return undefined;
  const evidence = Number(index) === LOST ? "the leader has counted on later ones" : `entry ${index} was in it`;
  return `wal: ${dirs.wal}: the log ends with entry ${lastIndex}, but ${evidence}`;
}

/** Rejects with a BootstrapError whose cause is the damage. */
export async function requireMarkedEntries(location: Location, memberId: bigint, lastIndex: number): Promise<void> {
  const { dirs, config } = location;
  const message = keepsLogMark(config) ? await markedLoss(location, memberId, lastIndex) : undefined;
  if (message === undefined) return;
  // The operator has chosen this log, whatever it lacks.
  if (config.forceNewCluster) return saveLogMark(location, memberId, 0);
  throw damagedAtStart(message, { part: "wal", path: dirs.wal });
}
