/** The decoder against the fixtures in the Go module k8s.io/api: every built-in kind, with every field set. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pinnedReleases } from "../../../scripts/kubernetes/releases.ts";
import { kubernetesTables } from "../../../scripts/kubernetes/tables.ts";
import { decodeValue, toJson } from "../../../src/apps/kubernetes/index.ts";
import { Prng } from "../../support/prng.ts";
import { checkMutations } from "../../support/value-mutations.ts";
import { goModuleDirectory } from "../programs.ts";
import { absent, repository } from "../reference.ts";

const skip = absent("go");

function fixtures(release = "HEAD", module = "tools/kubernetes"): string[] {
  const folder = join(goModuleDirectory("k8s.io/api", module), "testdata", release);
  return readdirSync(folder)
    .filter((name) => name.endsWith(".pb") && !name.includes("after_roundtrip"))
    .map((name) => join(folder, name));
}

for (const [release, module] of [
  ["1.38", "tools/kubernetes"],
  ["1.37", "tools/kubernetes-1.37"],
  ["1.36", "tools/kubernetes-1.36"],
]) {
  test(`every built-in kind of ${release} decodes to its JSON`, { skip }, () => {
    const paths = fixtures("HEAD", module);
    assert.ok(paths.length >= 184, `${paths.length} fixtures`);
    for (const path of paths) {
      const { object, notes } = decodeValue(readFileSync(path));
      assert.deepEqual(notes, [], path);
      const expected = JSON.parse(readFileSync(path.replace(/pb$/, "json"), "utf8"));
      // 1.37 added this struct, which Go always prints.
      if (release === "1.36" && expected.kind === "CSINode") expected.status = {};
      assert.deepEqual(JSON.parse(toJson(object!)), expected);
    }
  });
}

test("the stable kinds of 1.33 to 1.35 decode by name", { skip }, () => {
  for (const release of ["v1.33.0", "v1.34.0", "v1.35.0"]) {
    const paths = fixtures(release, "tools/kubernetes-1.37").filter((path) => /\.v\d\.\w+\.pb$/.test(path));
    assert.ok(paths.length >= 80, `${paths.length} fixtures of ${release}`);
    const noted = paths.filter((path) => decodeValue(readFileSync(path)).notes.length > 0);
    assert.deepEqual(noted, []);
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
  const tables = kubernetesTables(pinnedReleases());
  assert.ok(
    tables === readFileSync(join(repository, "src/apps/kubernetes/generated/tables.ts"), "utf8"),
    "run `npm run generate:kubernetes`",
  );
});
