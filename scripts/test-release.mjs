// Tests the files that `npm run release -- --all` built, the arm64 tarball under qemu-user
// (docs/internals/executable.md).
// usage: test-release.mjs [DIRECTORY]     default: release
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { RELEASE_GROUPS } from "../test/real/programs.ts";
import { releaseFiles } from "../test/release/release-files.ts";
import { installPrograms } from "./prepare.mjs";
import { runOrExit } from "./repository.mjs";
import { testEnvironment } from "./run-test-files.mjs";

function refuse(message) {
  console.error(message);
  process.exit(2);
}

const [directory = "release", extra] = process.argv.slice(2);
if (extra !== undefined || directory.startsWith("-")) refuse("usage: npm run test:release -- [DIRECTORY]");
process.env.ETCD_TS_RELEASE = resolve(directory);
const absent = Object.values(releaseFiles()).find((path) => !existsSync(path));
if (absent !== undefined) refuse(`${absent} does not exist. Build it with: npm run release -- --all`);
if (process.platform !== "linux" || process.arch !== "x64") refuse("test:release needs Linux on x86-64");
if (!(await installPrograms(["etcd", "kubernetes", ...RELEASE_GROUPS]))) process.exit(1);
process.env = testEnvironment();
const files = ["test/release/artifacts.test.ts", "test/release/arm64.test.ts"];
runOrExit(process.execPath, ["--test", "--test-concurrency=1", "--test-reporter=spec", ...files]);
