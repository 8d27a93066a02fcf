/** What the data directory holds before the member touches it (etcd server/etcdmain/etcd.go, identifyDataDirOrDie). */

import { readdirSync } from "node:fs";
import { MARKERS, SET_ASIDE_FOLDER } from "../../core/start/markers.ts";
import { codeOf, fileErrorText } from "../../io/node/file-error.ts";
import { diskAdvice } from "../failure/system-advice.ts";
import type { ServerLogger } from "../log/zap-logger.ts";

/**
 * Says whether the directory is new and which files in it are none of etcd's. False, with a fatal line, when no member
 * can start there: it cannot be listed, or the proxy of etcd's releases before 3.6 lived in it.
 */
export function inspectDataDir(dir: string, logger: ServerLogger): boolean {
  let names: string[] = [];
  try {
    names = readdirSync(dir).sort();
  } catch (error) {
    if (codeOf(error) !== "ENOENT") {
      logger.fatal("failed to list data directory", {
        dir,
        error: `open ${dir}: ${fileErrorText(error)}`,
        "next-step": diskAdvice(codeOf(error), { flag: "--data-dir", path: dir }).step,
      });
      return false;
    }
  }
  for (const filename of names)
    if (!["member", "proxy", MARKERS.bootstrap.path, MARKERS.rejoin.path, SET_ASIDE_FOLDER].includes(filename))
      logger.warn("found invalid file under data directory", { filename, "data-dir": dir });
  const [hasMember, hasProxy] = [names.includes("member"), names.includes("proxy")];
  if (hasProxy) {
    const step = { "next-step": "move the directory proxy out of --data-dir. `etcd grpc-proxy` replaces the v2 proxy" };
    if (hasMember) logger.fatal("invalid datadir; both member and proxy directories exist", step);
    else
      logger.fatal("v2 http proxy has already been deprecated in 3.6", {
        "data-dir": dir,
        "dir-type": "proxy",
        ...step,
      });
    return false;
  }
  if (hasMember) logger.info("server has already been initialized", { "data-dir": dir, "dir-type": "member" });
  else logger.info("Initialize and start etcd server", { "data-dir": dir, "dir-type": "empty" });
  return true;
}
