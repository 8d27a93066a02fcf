import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repository } from "../../../../test/support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../../../test/support/server-program.ts";
import { codeFile, loadBundle, sealCode } from "./compiled-code.ts";

const TEXT = "(function (require, bundleUrl, module) { module.exports = bundleUrl + 1; })";

test("a code cache is used only if it is intact and matches its bundle, and a bundle also runs without one", () => {
  const folder = mkdtempSync(join(tmpdir(), "compiled-code-"));
  try {
    const bundle = pathToFileURL(join(folder, "bundle.cjs"));
    const load = (): [isPrepared: boolean, exported: unknown] => {
      const { isPrepared, run } = loadBundle(bundle);
      return [isPrepared, run()];
    };
    writeFileSync(bundle, TEXT);
    assert.deepEqual(load(), [false, `${bundle.href}1`], "there is none");

    const sealed = sealCode(loadBundle(bundle).script.createCachedData(), readFileSync(bundle));
    writeFileSync(codeFile(bundle), sealed);
    assert.deepEqual(load(), [true, `${bundle.href}1`]);

    // V8 itself compares only the length of the source.
    writeFileSync(bundle, TEXT.replace("+ 1", "+ 2"));
    assert.deepEqual(load(), [false, `${bundle.href}2`], "of another text");

    writeFileSync(bundle, TEXT);
    for (const damaged of [
      sealed.subarray(0, sealed.length - 1),
      sealed.with(sealed.length - 9, 255),
      sealed.subarray(0, 7),
    ]) {
      writeFileSync(codeFile(bundle), damaged);
      assert.deepEqual(load(), [false, `${bundle.href}1`], "damaged");
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test("V8 accepts the build's code caches for the etcd executable and for the server library", {
  skip: SKIP_WITHOUT_PROGRAM,
}, () => {
  for (const path of ["cli/etcd.cjs", "server/index.cjs"]) {
    const bundle = pathToFileURL(join(repository, "dist", path));
    assert.ok(existsSync(codeFile(bundle)), "made by scripts/build.mjs with this Node");
    assert.equal(loadBundle(bundle).isPrepared, true, path);
  }
});
