// The steps before tests and benchmarks: building, and installing real programs.
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { root, runOrExit } from "./repository.mjs";

const modifiedMs = (...path) => statSync(join(root, ...path), { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** Builds dist/ if a source is newer. Only a full build has declarations, so a quick one is never mistaken for it. */
export function refreshDist({ quick }) {
  const builtMs = Math.min(modifiedMs("dist/client/index.js"), quick ? Infinity : modifiedMs("dist/client/index.d.ts"));
  const sources = readdirSync(join(root, "src"), { recursive: true }).filter((name) => /(?<!\.test)\.\w+$/.test(name));
  if (sources.every((name) => modifiedMs("src", name) < builtMs)) return;
  console.error("building dist/");
  runOrExit(process.execPath, ["scripts/build.mjs", ...(quick ? ["--quick"] : [])]);
}

/** Builds dist/, and compiles the tests into build/. */
export function buildTests() {
  console.log("building dist/ and build/");
  runOrExit(process.execPath, ["scripts/build.mjs"]);
  rmSync(join(root, "build"), { recursive: true, force: true });
  runOrExit(process.execPath, ["node_modules/typescript/bin/tsc", "-p", "tsconfig.json"]);
  // Tests read the data files next to them.
  for (const folder of ["src", "test"]) {
    cpSync(join(root, folder), join(root, "build", folder), {
      recursive: true,
      filter: (source) => !source.endsWith(".ts") && !source.includes("node_modules"),
    });
  }
}

/** Installs groups of test/real/programs.ts (by default all) and puts them in the PATH. False if one is missing. */
export async function installPrograms(groups = []) {
  const args = ["scripts/install-programs.ts", ...groups];
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" });
  (await import("../test/real/programs.ts")).exposePrograms();
  return status === 0;
}
