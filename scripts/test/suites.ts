/** The suites outside the gate. Each row of the final table is a test file, or a program that runs others' tests. */
import { join, resolve } from "node:path";
import { repository } from "../../test/support/repository.ts";
import { succeeds } from "../prepare.ts";
import { EXTENDED_FOLDERS, hasVariants, type TestFile } from "./catalog.ts";

export interface Suite {
  readonly name: string;
  /** Its rows: test files, or the path of a program that exits with 1 if a test fails, and with 2 if it cannot run. */
  readonly rows: readonly TestFile[] | string;
  /** Why this machine cannot run the suite. */
  readonly unmetRequirement?: () => Promise<string | undefined>;
  /** Returns further variables for its files. If it throws, they have failed. */
  readonly prepare?: () => Promise<NodeJS.ProcessEnv>;
}

const PROGRAMS = { etcd: "scripts/etcd-suites/main.ts", conformance: "scripts/conformance/main.ts" };

export const SUITE_NAMES: readonly string[] = ["drills", "variants", ...EXTENDED_FOLDERS, ...Object.keys(PROGRAMS)];

/** The suites in the order of SUITE_NAMES. */
export function suitesOf(files: readonly TestFile[]): Suite[] {
  const ofFiles = (name: TestFile["suite"] & string): Suite => ({
    name,
    rows: files.filter(({ suite }) => suite === name),
  });
  return [
    ofFiles("drills"),
    { name: "variants", rows: files.filter(({ suite, path }) => suite === undefined && hasVariants(path)) },
    ofFiles("applications"),
    ofFiles("upgrade"),
    { ...ofFiles("release"), unmetRequirement: unmetReleaseRequirement, prepare: buildRelease },
    { ...ofFiles("cluster"), unmetRequirement: unmetClusterRequirement },
    ...Object.entries(PROGRAMS).map(([name, rows]) => ({ name, rows })),
  ];
}

async function unmetReleaseRequirement(): Promise<string | undefined> {
  return process.platform === "linux" && process.arch === "x64" ? undefined : "it needs Linux on x86-64";
}

async function unmetClusterRequirement(): Promise<string | undefined> {
  return (await import("../../test/cluster/node/requirements.ts")).unmetRequirement();
}

/** Builds a release of the working tree, unless ETCD_TS_RELEASE names one. */
async function buildRelease(): Promise<NodeJS.ProcessEnv> {
  const given = process.env["ETCD_TS_RELEASE"];
  const folder = given === undefined ? join(repository, ".tmp/release") : resolve(given);
  if (given === undefined && !(await succeeds(process.execPath, "scripts/release/main.ts", "--all", "--out", folder)))
    throw new Error("the release could not be built");
  return { ETCD_TS_RELEASE: folder };
}
