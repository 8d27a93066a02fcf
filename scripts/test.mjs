// Builds, then runs tiers of tests (test-tiers.mjs).
// usage: test.mjs [--tier quick|long|real]... [--background all|none] [--no-build] [PATH-PART...]
// Path parts select files. Without --tier they select from both the quick and the long tier.
// --background runs the BACKGROUND files of all tiers, or of none, in place of those of the chosen tiers.
import { parseArgs } from "node:util";
import { buildTests, installPrograms } from "./prepare.mjs";
import { root } from "./repository.mjs";
import { runTestFiles } from "./run-test-files.mjs";
import { ALONE, BACKGROUND, testFiles, tierOf } from "./test-tiers.mjs";

const { values, positionals: parts } = parseArgs({
  options: {
    tier: { type: "string", multiple: true },
    background: { type: "string" },
    "no-build": { type: "boolean" },
  },
  allowPositionals: true,
});
if (![undefined, "all", "none"].includes(values.background)) {
  console.error(`--background takes "all" or "none", not "${values.background}"`);
  process.exit(1);
}
const tiers = values.tier ?? (parts.length > 0 ? ["quick", "long"] : ["quick"]);
const isBackground = (file) => BACKGROUND.some((prefix) => file.startsWith(prefix));
const isChosen = (file) =>
  values.background !== undefined && isBackground(file) ? values.background === "all" : tiers.includes(tierOf(file));
const files = testFiles()
  .filter(isChosen)
  .filter((file) => parts.length === 0 || parts.some((part) => file.includes(part)));
if (files.length === 0) {
  console.error(`no test file of the ${tiers.join(" or ")} tier matches "${parts.join(" ")}"`);
  process.exit(1);
}

const hasPrograms = !tiers.includes("real") || (await installPrograms());
if (!values["no-build"]) buildTests();
// The short files come last, so that all cores finish together.
const isQuick = (file) => Number(tierOf(file) === "quick");
await runTestFiles(
  root,
  files.toSorted((a, b) => isQuick(a) - isQuick(b)).map((file) => `build/${file.replace(/\.ts$/, ".js")}`),
  {
    isAlone: (built) => ALONE.some((part) => built.includes(part)),
    isBackground: (built) => isBackground(built.slice("build/".length)),
  },
);
if (!hasPrograms && process.env.CI) process.exitCode = 1;
