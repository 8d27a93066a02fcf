// The commit that a build is made from. `etcd --version` prints it.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

/**
 * The hash, with `-dirty` if the tree has changes or untracked files, or else why it is unknown. The variable
 * SOURCE_COMMIT overrides it, for a build from a copy of the sources.
 * @param {string} root
 * @param {NodeJS.ProcessEnv} env
 * @returns {string}
 */
export function sourceCommit(root, env = process.env) {
  if (env["SOURCE_COMMIT"]) return env["SOURCE_COMMIT"];
  // Otherwise git would report a repository that only contains the sources.
  if (!existsSync(join(root, ".git"))) return "Not provided (not built from a git checkout)";
  const [head, status] = [
    ["rev-parse", "--verify", "HEAD"],
    ["--no-optional-locks", "status", "--porcelain", "--untracked-files=normal"],
  ].map((args) => spawnSync("git", args, { cwd: root, env, encoding: "utf8" }));
  if (head?.status !== 0 || status?.status !== 0) return "Not provided (git could not read the checkout)";
  return `${head.stdout.trim()}${status.stdout === "" ? "" : "-dirty"}`;
}
