/** The steps before tests and benchmarks: building, and installing real programs. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { exposePrograms } from "../test/real/programs.ts";
import { repository } from "../test/support/repository.ts";

const modifiedMs = (...path: string[]): number =>
  statSync(join(repository, ...path), { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** Runs a command in the repository's root, with our output. True if it exits with 0. */
export async function succeeds(program: string, ...args: string[]): Promise<boolean> {
  const [code] = await once(spawn(program, args, { cwd: repository, stdio: "inherit" }), "exit");
  return code === 0;
}

/** Builds dist/, and throws if that fails. */
export async function build(...flags: string[]): Promise<void> {
  console.error("building dist/");
  if (!(await succeeds(process.execPath, "scripts/build.mjs", ...flags))) throw new Error("the build failed");
}

/** Builds dist/ if a source is newer. Only a full build has declarations, so a quick one is never mistaken for it. */
export async function refreshDist({ quick }: { quick: boolean }): Promise<void> {
  const builtMs = Math.min(modifiedMs("dist/client/index.js"), quick ? Infinity : modifiedMs("dist/client/index.d.ts"));
  const names = readdirSync(join(repository, "src"), { recursive: true, encoding: "utf8" });
  if (names.some((name) => /(?<!\.test)\.\w+$/.test(name) && modifiedMs("src", name) >= builtMs))
    await build(...(quick ? ["--quick"] : []));
}

/** Installs groups of test/real/programs.ts, and puts them in the PATH. False if one is missing. */
export async function installPrograms(groups: readonly string[]): Promise<boolean> {
  // The Go compiler yields to tests with deadlines, but not to those in the background.
  const isInstalled = await succeeds("nice", "-n", "10", process.execPath, "scripts/install-programs.ts", ...groups);
  exposePrograms();
  return isInstalled;
}
