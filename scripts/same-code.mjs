// Checks that the source files that differ from a commit compile to the same code: only comments and types changed.
// usage: same-code.mjs [COMMIT [LATER-COMMIT]]     by default HEAD and the working tree; tests are left out
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { root } from "./repository.mjs";

const [before = "HEAD", after] = process.argv.slice(2);
const git = (...args) => execFileSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 1 << 28 });

function compiled(text, path) {
  const loader = path.endsWith(".tsx") ? "tsx" : "ts";
  const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
  return transformSync(text, { loader, tsconfigRaw, minifyWhitespace: true, legalComments: "none" }).code;
}

function isSame([status, path]) {
  if (status !== "M") return false;
  const text = after === undefined ? readFileSync(join(root, path), "utf8") : git("show", `${after}:${path}`);
  return compiled(git("show", `${before}:${path}`), path) === compiled(text, path);
}

const changes = git("diff", "--name-status", "--no-renames", before, ...(after === undefined ? [] : [after]))
  .split("\n")
  .map((line) => line.split("\t"))
  .filter(([, path = ""]) => /^src\/.*(?<!\.test)\.tsx?$/.test(path));
const different = changes.filter((change) => !isSame(change));
for (const [, path] of different) console.log(`the code differs: ${path}`);
console.log(`${changes.length - different.length} of ${changes.length} changed source files compile to the same code`);
process.exitCode = different.length === 0 ? 0 : 1;
