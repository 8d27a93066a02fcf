/** What operators, their tools and other programs do to the data directory of a stopped member. */
import { utf8 } from "../../../src/base/bytes.ts";
import { ToolError } from "../../../src/base/errors/tool-error.ts";
import type { Clock } from "../../../src/base/io/clock.ts";
import { withDatabase } from "../../../src/cli/etcdutl/member-database.ts";
import { withChecksum } from "../../../src/recovery/markers/checked-text.ts";
import { isDiskError } from "../cluster.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { overwrite } from "../repair/healing-cluster.ts";

const MEMBER = "data/member";
/** Where {@link hideMarkers} keeps the markers. */
const HIDDEN = "hidden";
const ETCD_FOLDERS = ["snap", "wal"];

/** As `etcdutl defrag`, which may fail on a full or damaged disk. */
export async function defragment({ disk, logger }: SimulatedNode, clock: Clock): Promise<void> {
  const environment = { fileSystem: disk, clock, logger, resolve: async () => undefined };
  await withDatabase(environment, "data", 1000, (backend) => backend.defragment()).catch((error: unknown) => {
    if (!(error instanceof ToolError) && !isDiskError(error)) throw error;
  });
}

/** The files that etcd-ts keeps beside etcd's. */
async function markersIn(disk: SimulatedDisk, folder: string): Promise<string[]> {
  return (await disk.list(folder)).filter((name) => !ETCD_FOLDERS.includes(name));
}

async function moveMarkers(disk: SimulatedDisk, { from, to }: { from: string; to: string }): Promise<void> {
  for (const name of await markersIn(disk, from)) await disk.rename(`${from}/${name}`, `${to}/${name}`);
  await disk.syncDirectory(to);
}

async function removeMarkers(disk: SimulatedDisk, { except }: { except?: string } = {}): Promise<void> {
  for (const name of await markersIn(disk, MEMBER)) if (name !== except) await disk.remove(`${MEMBER}/${name}`);
  await disk.syncDirectory(MEMBER);
}

/** Takes the markers out of the member's sight, so that its next run ignores them and leaves them, as etcd does. */
export async function hideMarkers(disk: SimulatedDisk): Promise<void> {
  await disk.makeDirectory(HIDDEN);
  await disk.syncDirectory("");
  await moveMarkers(disk, { from: MEMBER, to: HIDDEN });
}

/** Drops the markers of the runs since {@link hideMarkers}, and brings back the very files from before. */
export async function revealMarkers(disk: SimulatedDisk): Promise<void> {
  await removeMarkers(disk);
  await moveMarkers(disk, { from: HIDDEN, to: MEMBER });
}

export const FORMER_PROGRAMS = ["etcd", "0.5.0", "0.6.0"] as const;

/** Replaces the markers of a member that has served with those that another program would have left. */
export async function leaveAs(
  disk: SimulatedDisk,
  program: (typeof FORMER_PROGRAMS)[number],
  address: string,
): Promise<void> {
  if (program === "etcd") return removeMarkers(disk);
  await removeMarkers(disk, { except: "wal-mark" });
  const path = `${MEMBER}/${program === "0.5.0" ? "identity" : "record.json"}`;
  const identity = async (of: string): Promise<string> => (await disk.stat(of))!.identity!;
  await overwrite(disk, path, 0, "cut");
  const files = `${await identity(path)} ${await identity(`${MEMBER}/snap`)}`;
  const claim = { files, database: await identity(`${MEMBER}/snap/db`), address, listedUrls: [] };
  const text = program === "0.5.0" ? files : JSON.stringify({ format: 1, claim });
  await overwrite(disk, path, 0, utf8(`${withChecksum(text)}\n`));
  await disk.syncDirectory(MEMBER);
}
