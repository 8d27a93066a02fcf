/** The GitHub workflows call scripts that exist. actionlint checks their syntax, outside CI. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../support/repository.ts";

const read = (path: string): string => readFileSync(join(repository, path), "utf8");

test("the npm scripts and files that the workflows name exist", () => {
  const { scripts } = JSON.parse(read("package.json")) as { scripts: object };
  const workflows = readdirSync(join(repository, ".github/workflows")).map((name) => `.github/workflows/${name}`);
  const text = workflows.map(read).join("\n");
  const missing = [
    ...text.match(/(?<=npm run )[\w:-]+/g)!.filter((name) => !Object.hasOwn(scripts, name)),
    ...text.match(/(\.ci|\.github|scripts)\/[\w./-]+/g)!.filter((path) => !existsSync(join(repository, path))),
  ];
  assert.deepEqual(missing, []);
});
