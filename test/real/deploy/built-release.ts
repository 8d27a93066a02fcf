/** The release tarball for this machine. The test files of one run share one build of it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repository } from "../reference.ts";
import { must } from "./sandbox.ts";

/** Builds it unless another file has, and returns its path. Outside the runner, it is built in `ownFolder`. */
export function builtTarball(ownFolder: string): string {
  const out = join(process.env["ETCD_TS_RUN_FOLDER"] ?? ownFolder, "release");
  const printed = `${out}.txt`;
  // The build prints the tarball's path last, so an empty file is a build that failed.
  const script = 'test -s "$2" || "$0" scripts/release/main.ts --out "$1" > "$2"';
  must(["flock", `${out}.lock`, "sh", "-c", script, process.execPath, out, printed], { cwd: repository });
  return readFileSync(printed, "utf8").trim();
}
