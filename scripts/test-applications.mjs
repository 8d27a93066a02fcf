// Runs real Patroni with PostgreSQL, behind nginx, through failures and restores (docs/internals/testing.md).
import { APPLICATION_GROUPS } from "../test/real/programs.ts";
import { installPrograms, refreshDist } from "./prepare.mjs";
import { runOrExit } from "./repository.mjs";
import { testEnvironment } from "./run-test-files.mjs";

if (process.argv.length > 2) {
  console.error("test:applications takes no arguments");
  process.exit(2);
}
if (!(await installPrograms([...APPLICATION_GROUPS]))) process.exit(1);
refreshDist({ quick: true });
process.env = testEnvironment();
// Runs without --test, which buffers a file's output.
runOrExit(process.execPath, ["--test-reporter=spec", "test/applications/patroni.test.ts"]);
