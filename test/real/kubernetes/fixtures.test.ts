/** The decoder against the fixtures in the Go module k8s.io/api: every built-in kind, with every field set. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { kubernetesTables } from "../../../scripts/kubernetes/tables.ts";
import { decodeValue, toJson } from "../../../src/kubernetes/index.ts";
import { Prng } from "../../support/prng.ts";
import { checkMutations } from "../../support/value-mutations.ts";
import { goModuleDirectory } from "../programs.ts";
import { absent, repository } from "../reference.ts";

const skip = absent("go");

function fixtures(): string[] {
  const folder = join(goModuleDirectory("k8s.io/api"), "testdata", "HEAD");
  return readdirSync(folder)
    .filter((name) => name.endsWith(".pb"))
    .map((name) => join(folder, name));
}

test("every built-in kind decodes to its JSON", { skip }, () => {
  const paths = fixtures();
  assert.ok(paths.length >= 184, `${paths.length} fixtures`);
  for (const path of paths) {
    const { object, notes } = decodeValue(readFileSync(path));
    assert.deepEqual(notes, [], path);
    assert.deepEqual(JSON.parse(toJson(object!)), JSON.parse(readFileSync(path.replace(/pb$/, "json"), "utf8")));
  }
});

const seed = Number(process.env["SEED"] ?? 1);
test(`mutated fixtures decode or get a note (SEED=${seed})`, { skip }, () => {
  checkMutations(
    new Prng(seed),
    fixtures().map((path) => readFileSync(path)),
    1000,
  );
});

test("the tables are what the pinned modules generate", { skip }, () => {
  const tables = kubernetesTables({
    api: goModuleDirectory("k8s.io/api"),
    apimachinery: goModuleDirectory("k8s.io/apimachinery"),
  });
  assert.ok(
    tables === readFileSync(join(repository, "src/kubernetes/generated/tables.ts"), "utf8"),
    "run `npm run generate:kubernetes`",
  );
});
