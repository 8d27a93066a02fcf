/**
 * The test files, and how each one runs. Nothing here lists files: a file's path decides whether it is outside the
 * gate, its recorded duration whether it is quick, and its header what it needs.
 */
import { globSync } from "node:fs";
import { dirname, join } from "node:path";
import { readRepositoryFile, repository } from "../../test/support/repository.ts";
import { readDurations } from "./durations.ts";

/** `npm test` leaves a file that takes longer than this to the gate. */
export const QUICK_SECONDS_MAX = 3;

/** These folders of test/ are outside the gate, as is each file named `*-drill.test.ts`. */
export const EXTENDED_FOLDERS = ["applications", "upgrade", "release", "cluster"] as const;

/** The tests of pure code and of the simulator. */
const COMPUTING = /^(src\/etcd\/(raft\/|state\/|disk\/bolt\/backend-)|src\/start\/rules\/|test\/(etcd\/raft|sim)\/)/;

export interface TestFile {
  /** Relative to the repository. */
  readonly path: string;
  /** The recorded duration, or 0 for a short or new file. */
  readonly seconds: number;
  /** The suite of `npm run test:extended` that has this file, if the gate does not. */
  readonly suite: "drills" | (typeof EXTENDED_FOLDERS)[number] | undefined;
  /** Groups of test/real/programs.ts, from a header line `Programs: GROUP...`. In test/real/, the default groups. */
  readonly programs: readonly string[];
  /** Only background files run beside it. Set by a header line `Runs alone: REASON`. */
  readonly isAlone: boolean;
  /** It only computes, and has no deadline in real time. It runs at the lowest priority, on the CPU that is left. */
  readonly isBackground: boolean;
  /** It looks at the memory of its own process, or at V8's code cache, so V8 must keep its default flags. */
  readonly needsV8Defaults: boolean;
}

/** All test files, the longest first. */
export function testFiles(): TestFile[] {
  const durations = readDurations();
  return globSync("{bench,scripts,src,test}/**/*.test.ts", { cwd: repository })
    .sort()
    .map((path) => describeFile(path, readRepositoryFile(path), durations.get(path) ?? 0))
    .sort((a, b) => b.seconds - a.seconds);
}

export function describeFile(path: string, text: string, seconds: number): TestFile {
  const [header = ""] = /^\/\*[\s\S]*?\*\//.exec(text) ?? [];
  const folder = EXTENDED_FOLDERS.find((name) => path.startsWith(`test/${name}/`));
  return {
    path,
    seconds,
    suite: path.endsWith("-drill.test.ts") ? "drills" : folder,
    programs:
      /^ \* Programs: (.+)$/m.exec(header)?.[1]?.split(" ") ?? (path.startsWith("test/real/") ? ["default"] : []),
    isAlone: /^ \* Runs alone: /m.test(header),
    isBackground: COMPUTING.test(path),
    needsV8Defaults: /"node:v8"|\/(garbage|compiled-code)\.ts"|\bmemoryUsage\b/.test(text),
  };
}

/**
 * The files of the gate, or without `isGate` those that need no real program. Words keep only the paths that contain
 * one of them. With neither, only quick files are left. A whole path selects its file wherever it is.
 */
export function select(files: readonly TestFile[], words: readonly string[], isGate: boolean): TestFile[] {
  const matches = ({ path, suite, programs }: TestFile, word: string): boolean =>
    path === word || (suite === undefined && (isGate || programs.length === 0) && path.includes(word));
  const unknown = words.find((word) => !files.some((file) => matches(file, word)));
  if (unknown !== undefined)
    throw new Error(`no test file ${isGate ? "of the gate" : "that needs only Node.js"} matches "${unknown}"`);
  if (words.length > 0) return files.filter((file) => words.some((word) => matches(file, word)));
  return files.filter((file) => matches(file, "") && (isGate || file.seconds <= QUICK_SECONDS_MAX));
}

/** Whether a test file reaches test/support/variants.ts through the imports in test/. */
export function hasVariants(path: string): boolean {
  const reached = new Set([path]);
  for (const file of reached)
    for (const [, name] of readRepositoryFile(file).matchAll(/^(?:import .*|\}) from "(\.[^"]+)";$/gm)) {
      const imported = join(dirname(file), name!);
      if (imported.startsWith("test/")) reached.add(imported);
    }
  return reached.has("test/support/variants.ts");
}
