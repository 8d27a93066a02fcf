/** The GitHub workflows call scripts that exist. actionlint checks their syntax, outside CI. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readRepositoryFile, repository } from "../support/repository.ts";

test("the npm scripts and files that the workflows name exist", () => {
  const { scripts } = JSON.parse(readRepositoryFile("package.json")) as { scripts: object };
  const workflows = readdirSync(join(repository, ".github/workflows")).map((name) => `.github/workflows/${name}`);
  const text = workflows.map(readRepositoryFile).join("\n");
  const missing = [
    ...text.match(/(?<=npm run )[\w:-]+/g)!.filter((name) => !Object.hasOwn(scripts, name)),
    ...text.match(/(\.ci|\.github|scripts)\/[\w./-]+/g)!.filter((path) => !existsSync(join(repository, path))),
  ];
  assert.deepEqual(missing, []);
});
