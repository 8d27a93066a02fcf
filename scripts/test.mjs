// Builds, then runs one tier of tests (test-tiers.mjs).
// usage: test.mjs [--tier quick|long|real] [--no-build] [PATH-PART...]
// Path parts select files. Without --tier they select from both the quick and the long tier.
import { parseArgs } from "node:util";
import { buildTests, installPrograms } from "./prepare.mjs";
import { root } from "./repository.mjs";
import { runTestFiles } from "./run-test-files.mjs";
import { ALONE, testFiles, tierOf } from "./test-tiers.mjs";

const { values, positionals: parts } = parseArgs({
  options: { tier: { type: "string" }, "no-build": { type: "boolean" } },
  allowPositionals: true,
});
const defaultTiers = parts.length > 0 ? ["quick", "long"] : ["quick"];
const tiers = values.tier === undefined ? defaultTiers : [values.tier];
const files = testFiles()
  .filter((file) => tiers.includes(tierOf(file)))
  .filter((file) => parts.length === 0 || parts.some((part) => file.includes(part)));
if (files.length === 0) {
  console.error(`no test file of the ${tiers.join(" or ")} tier matches "${parts.join(" ")}"`);
  process.exit(1);
}

const hasPrograms = values.tier !== "real" || (await installPrograms());
if (!values["no-build"]) buildTests();
await runTestFiles(
  root,
  files.map((file) => `build/${file.replace(/\.ts$/, ".js")}`),
  ALONE,
);
if (!hasPrograms && process.env.CI) process.exitCode = 1;
