/** Combines a stopped member's database and WAL entries into one up-to-date database file. */

import { withClosing } from "../../base/io/closing.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { ReplayedDatabase, type ReplayOptions } from "../../etcd/member/bootstrap/replayed-database.ts";
import { loadAuthEnabled } from "../../etcd/state/auth/auth-records.ts";
import { copySnapshot, openSnapshot } from "../offline/snapshot/snapshot-copy.ts";
import type { MemberFiles } from "./stopped-member.ts";

export interface ReachedState {
  readonly revision: number;
  readonly isAuthEnabled: boolean;
}

/** Copies the database to `path` and applies the entries to the copy. */
export async function writeMemberDatabase(
  environment: Pick<ToolEnvironment, "fileSystem" | "clock" | "logger">,
  { databasePath, entries }: Pick<MemberFiles, "databasePath" | "entries">,
  path: string,
  options: ReplayOptions = {},
): Promise<ReachedState> {
  const source = await openSnapshot(environment.fileSystem, databasePath, true);
  await withClosing(source.file, () => copySnapshot(environment.fileSystem, source, path));
  const database = await ReplayedDatabase.open(environment, path, options);
  return await withClosing(database, async () => {
    await database.apply(entries);
    return { revision: database.revision, isAuthEnabled: loadAuthEnabled(database.backend) };
  });
}
