/** Decides, by what the directories hold, whether a setting that is not in effect stops the start. */
import { realpath } from "node:fs/promises";
import { resolve } from "node:path";
import { goQuote } from "../../base/go/go-quote.ts";
import { ignoreFileError } from "../../base/io/discard.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { walExists } from "../../etcd/disk/wal/wal-reader.ts";
import { redactUrls } from "../../etcd/member/config/options/secrets.ts";
import { holdsData } from "../../recovery/survey/nearby-data.ts";
import type { MissedLocation } from "./missed-locations.ts";

/** Returns the reason to refuse the start, or undefined. */
export async function locationRefusal(
  missed: readonly MissedLocation[],
  fileSystem: FileSystem,
): Promise<string | undefined> {
  for (const location of missed) {
    const harm = await harmOf(location, fileSystem);
    if (harm !== undefined) return terminalText(redactUrls(`${harm}, because ${location.message}`));
  }
  return undefined;
}

/** A member that has always lived with the mistake goes on, as with etcd, unless the other directory has data too. */
async function harmOf({ kind, used, meant }: MissedLocation, fileSystem: FileSystem): Promise<string | undefined> {
  if (kind === "backup") return used === "" ? "there would be no backup" : "the backup would go to another place";
  const isWal = kind === "wal";
  const [usedPath, meantPath] = [await realPath(used), meant && (await realPath(meant))];
  // The start itself reports a directory that it cannot read.
  const isUsed = await (isWal ? walExists(fileSystem, used) : fileSystem.stat(`${used}/member`)).catch(() => true);
  if (meant !== used && usedPath === meantPath) return undefined;
  const outcome = `the member would ${isUsed ? "use the" : "start with the empty"} ${isWal ? "WAL" : "data"} directory ${goQuote(resolve(used))}`;
  if (meant !== undefined && usedPath !== meantPath) {
    const hasData = isWal ? walExists(fileSystem, meant) : holdsData(fileSystem, `${meant}/member`);
    if (await hasData.catch(ignoreFileError)) return `${outcome} and not the data in ${goQuote(resolve(meant))}`;
  }
  return isUsed ? undefined : outcome;
}

function realPath(path: string): Promise<string> {
  return realpath(path).catch(() => resolve(path));
}
