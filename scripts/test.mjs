// Builds dist/ and build/, then runs every *.test.js that needs only Node, and closes with one line "N passed, N failed".
// usage: test.mjs [PATH-PART...]     runs only test files whose path contains one of the parts
import { cpSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { root, runOrExit } from "./repository.mjs";
import { runTestFiles, testFiles } from "./run-test-files.mjs";

const parts = process.argv.slice(2);
runOrExit(process.execPath, ["scripts/build.mjs"]);
rmSync(join(root, "build"), { recursive: true, force: true });
runOrExit(process.execPath, ["node_modules/typescript/bin/tsc", "-p", "tsconfig.json"]);

// Data that tests read stands beside them: scripts of states, golden files, recorded bytes.
for (const folder of ["src", "test"]) {
  cpSync(join(root, folder), join(root, "build", folder), {
    recursive: true,
    filter: (source) => !source.endsWith(".ts") && !source.includes("node_modules"),
  });
}

const files = testFiles(root, "build", parts, join("test", "real"));
console.log(`${files.length} test files under ${relative(process.cwd(), join(root, "build")) || "build"}`);
await runTestFiles(root, files);
