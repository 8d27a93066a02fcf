/**
 * Sets a stopped member's data aside before a rejoin, so that its next start finds an empty directory. Nothing is
 * deleted. `storage/set-aside.ts` performs the moves.
 *
 *   <data>/member        ->  <data>/set-aside/N/member     set-aside/N is a data directory that etcdutl can read
 *   <wal-dir>/*.wal      ->  <wal-dir>/set-aside/N/        only with --wal-dir, which may be another file system
 *
 * The rejoin record, a file with the member's cluster, its former IDs and the state of the move (`markers.ts`), is
 * written before the move. So a start after a crash completes the move and never runs on half of the data.
 */
import { resolve } from "node:path";
import { changing } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import type { Member } from "../../../core/membership/member.ts";
import type { RejoinRecord } from "../../../core/start/markers.ts";
import { ignoreFileError } from "../../../io/discard.ts";
import type { FileSystem } from "../../../io/file-system.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import { type DataDir, makeDurableDirectory, requireUnlocked } from "../../../storage/data-dir.ts";
import { type MarkerLocation, readMarker, removeMarker, writeMarker } from "../../../storage/marker-file.ts";
import { asideNumbers, asidePath, moveAside } from "../../../storage/set-aside.ts";

/** The maximum number of old data directories in `set-aside`, so that a recurring fault cannot fill the disk. */
const COPIES_MAX = 3;

/** The member that the data directory belongs to. */
export interface FormerIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The cluster's members according to the data directory. May be empty. */
  readonly members: readonly Member[];
}

interface Location {
  readonly fileSystem: FileSystem;
  readonly dirs: DataDir;
  readonly config: { readonly dataDir: string; readonly walDir: string };
}

/**
 * Moves the data into a new `set-aside/N`, and resolves to that path. Rejects with BootstrapError if there are too many
 * such directories, or with a storage error.
 */
export async function setDataAside(
  location: Location,
  { clusterId, memberId }: FormerIdentity,
  peerUrls: readonly string[],
  cause: Pick<RejoinRecord, "wasRemoved"> = {},
): Promise<string> {
  const { fileSystem, config } = location;
  await makeDurableDirectory(fileSystem, config.dataDir);
  const asideNumber = await nextNumber(location);
  await requireUnlocked(location);
  const marker = await readMarker(location, "quotaAlarm").catch(ignoreFileError);
  const before = await rejoinRecordOf(location, clusterId);
  const record: RejoinRecord = {
    clusterId,
    peerUrls,
    formerIds: [...before.formerIds, memberId],
    unalarmedIds: marker?.value === memberId ? before.unalarmedIds : [...before.unalarmedIds, memberId],
    asideNumber,
    isMoving: true,
    ...cause,
  };
  await writeMarker(location, "rejoin", record);
  await finishSettingAside(location, record);
  return asidePath(config.dataDir, asideNumber);
}

/** Returns the stored rejoin record if it belongs to this cluster, and otherwise an empty record. */
export async function rejoinRecordOf(location: MarkerLocation, clusterId: bigint): Promise<RejoinRecord> {
  const { value: stored } = await readMarker(location, "rejoin");
  if (stored?.clusterId === clusterId) return stored;
  return { clusterId, peerUrls: [], formerIds: [], unalarmedIds: [], asideNumber: 0, isMoving: false };
}

/** Performs the move that `record` describes. Safe to repeat after a crash. */
export async function finishSettingAside(location: Location, record: RejoinRecord): Promise<void> {
  const { fileSystem, config } = location;
  const moveEntries = (root: string, matches: (name: string) => boolean): Promise<void> =>
    moveAside(fileSystem, {
      root,
      folder: String(record.asideNumber),
      names: async () => (await fileSystem.list(root)).filter(matches),
    });
  await moveEntries(config.dataDir, (name) => name === "member");
  // A --wal-dir inside member/ has already moved along with member/.
  if (config.walDir !== "" && (await fileSystem.stat(config.walDir)) !== undefined)
    await moveEntries(config.walDir, (name) => name.endsWith(".wal"));
  await removeMarker(location, "bootstrap");
  await writeMarker(location, "rejoin", { ...record, isMoving: false });
}

async function nextNumber({ fileSystem, config }: Location): Promise<number> {
  const roots = config.walDir === "" ? [config.dataDir] : [config.dataDir, config.walDir];
  const taken = new Set<number>();
  for (const root of roots) for (const number of await asideNumbers(fileSystem, root)) taken.add(number);
  if (taken.size < COPIES_MAX) return Math.max(0, ...taken) + 1;
  const oldest = roots.map((root) => resolve(asidePath(root, Math.min(...taken))));
  throw new BootstrapError(
    `cannot rejoin: this member has set its data aside ${taken.size} times. Find the cause, ` +
      `then delete the oldest copy and start again: ${shellCommand(changing`rm -rf ${oldest}`)}`,
  );
}
