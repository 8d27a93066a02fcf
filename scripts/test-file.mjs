// Runs one test file from its source, without a type check. Bundles dist/ first if it is out of date.
// usage: test-file.mjs FILE [NODE-OPTION...]     for example --test-name-pattern=lease
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { refreshDist } from "./prepare.mjs";
import { runOrExit } from "./repository.mjs";
import { testEnvironment } from "./run-test-files.mjs";

const [name = "", ...options] = process.argv.slice(2);
const file = resolve(process.env.INIT_CWD ?? ".", name);
if (!file.endsWith(".test.ts") || !existsSync(file) || options.some((option) => !option.startsWith("--"))) {
  console.error("expected one existing file: npm run test:file -- PATH.test.ts [--test-name-pattern=REGEX]");
  process.exit(2);
}
refreshDist({ quick: true });
process.env = testEnvironment();
runOrExit(process.execPath, ["--test", "--test-reporter=spec", ...options, file]);
