/** The released versions of etcd-ts, each built once from its commit, with its own lock file and build script. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { cache } from "../real/programs.ts";
import { repository } from "../support/repository.ts";

export interface Release {
  readonly version: string;
  /** The folder with its dist/. */
  readonly directory: string;
}

/** Oldest first. The package.json of the first three commits says 0.1.0. */
export const RELEASE_COMMITS = {
  "0.1.0": "745016f4e582dc2cc7c527980467f7db343c5cb0",
  "0.2.0": "f8e1a41909d26ef5657e57339bce39dd59ec820e",
  "0.3.0": "bf9b210aa511d2ccad541ba26455789173fb5020",
  "0.4.0": "21e054d3dd60f7db1bbd06b83d914ecf5f9f7319",
  "0.5.0": "7824ccdaebc9ae69056832bdc75866b74d52e726",
  "0.6.0": "90bdd6056639f26fe5389114113af3864c91691f",
} as const;

export type PastVersion = keyof typeof RELEASE_COMMITS;

export const THIS_TREE: Release = { version: "this tree", directory: repository };

export function command({ directory }: Release, program: "etcd" | "etcdctl" | "etcdutl"): string[] {
  return [process.execPath, join(directory, `dist/cli/${program}.js`)];
}

/** Builds the release unless it is cached. Throws if this checkout lacks its commit. */
export function pastRelease(version: PastVersion): Release {
  const commit = RELEASE_COMMITS[version];
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: repository }).status !== 0)
    throw new Error(
      `etcd-ts ${version} is built from commit ${commit}, which git does not find in ${repository}. ` +
        "Use a clone with the full history (git fetch --unshallow).",
    );
  const directory = cache(`releases/${version}-${commit.slice(0, 8)}`);
  if (!existsSync(directory)) build(commit, directory);
  return { version, directory };
}

/** The folder gets its name last, so an interrupted build is never taken for a release. */
function build(commit: string, directory: string): void {
  console.error(`building ${directory}`);
  mkdirSync(dirname(directory), { recursive: true });
  const folder = mkdtempSync(`${directory}.partial-`);
  // `npm run` passes its settings on, among them the folder to install into.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^npm_config_(local_)?prefix$/i.test(name)),
  );
  const run = (program: string, ...args: string[]): void => {
    execFileSync(program, args, { cwd: folder, env, stdio: ["ignore", 2, 2] });
  };
  const quiet = ["--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  try {
    run("git", "-C", repository, "archive", `--output=${join(folder, "source.tar")}`, commit);
    run("tar", "-xf", "source.tar");
    rmSync(join(folder, "source.tar"));
    run("npm", "ci", "--include=dev", "--include=optional", ...quiet);
    run(process.execPath, "scripts/build.mjs", "--no-types");
    run("npm", "prune", "--omit=dev", ...quiet);
    renameSync(folder, directory);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
