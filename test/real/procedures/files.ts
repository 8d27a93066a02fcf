/** What operators do to data directories with cp, mv and rm. */
import { mkdir, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Machine, shell } from "./site.ts";

/** etcd's own folders in `member/`. Everything else there is a marker of etcd-ts. */
export const ETCD_FOLDERS: readonly string[] = ["snap", "wal"];

/** Gives a running member time to bring its database and markers up to date. */
export const settle = (): Promise<void> => sleep(3000);

export const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });
export const backupOf = ({ dataDir }: Machine): string => `${dataDir}.backup`;

export async function copy(from: string, to: string): Promise<void> {
  await shell("cp", "-a", "--sparse=always", from, to);
}

async function markersOf({ dataDir }: Machine): Promise<string[]> {
  return (await readdir(join(dataDir, "member"))).filter((name) => !ETCD_FOLDERS.includes(name));
}

/**
 * Copies entries of `member/` into the backup, by default the markers. A running member is paused meanwhile, so that no
 * single file is torn.
 */
export async function backUp(machine: Machine, names?: readonly string[]): Promise<void> {
  const target = join(backupOf(machine), "member");
  await mkdir(target, { recursive: true, mode: 0o700 });
  machine.running?.child.kill("SIGSTOP");
  try {
    for (const name of names ?? (await markersOf(machine))) await copy(join(machine.dataDir, "member", name), target);
  } finally {
    machine.running?.child.kill("SIGCONT");
  }
}

/** Replaces the data directory of a stopped member by its backup. */
export async function putBack(machine: Machine): Promise<void> {
  await remove(machine.dataDir);
  await rename(backupOf(machine), machine.dataDir);
}
