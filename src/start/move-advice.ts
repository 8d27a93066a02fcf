/** The `mv` commands with which an operator moves a member's files out of the way. */
import { resolve } from "node:path";
import { changing, inlineCommand } from "../base/text/printed-command.ts";
import { dataDir } from "../etcd/disk/data-dir.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";

/** Returns the directories with a member's data. The data directory itself is often a mount point, so it stays. */
export function memberPaths(config: Pick<ServerConfig, "dataDir" | "walDir">): string[] {
  const { member, wal } = dataDir(config.dataDir, config.walDir);
  return (config.walDir === "" ? [member] : [member, wal]).map((path) => resolve(path));
}

/** The target must not exist yet, or `mv` would move the directory into one that an earlier move has left. */
export function moveCommand(path: string, suffix: string, exists: (path: string) => boolean): string {
  let target = `${path}.${suffix}`;
  for (let n = 2; exists(target); n++) target = `${path}.${suffix}${n}`;
  return inlineCommand(changing`mv ${path} ${target}`);
}
