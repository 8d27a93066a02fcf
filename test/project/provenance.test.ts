/** What a release is made of: the commit that it records, and the Node.js that it embeds. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NODE_SHA256, verifyNode } from "../../scripts/release/release-node.ts";
import { ARCHITECTURES } from "../../scripts/release/target.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const { sourceCommit } = (await import(join(repository, "scripts/source-commit.mjs"))) as {
  sourceCommit: (root: string, env: NodeJS.ProcessEnv) => string;
};
const root = scratchFolder();

test("a build records its commit, a dirty tree, or why it knows neither", () => {
  const env = { PATH: process.env["PATH"] };
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: root, env, encoding: "utf8" }).trim();
  git("init", "--quiet");
  git("-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--quiet", "--allow-empty", "--message=first");
  const hash = git("rev-parse", "HEAD");
  assert.equal(sourceCommit(root, env), hash);
  writeFileSync(join(root, "new.ts"), "");
  assert.equal(sourceCommit(root, env), `${hash}-dirty`);
  assert.match(sourceCommit(root, { PATH: root }), /^Not provided \(git could not/);
  const copy = join(root, "copy");
  mkdirSync(copy);
  assert.match(sourceCommit(copy, env), /^Not provided \(not built from a git checkout/);
  assert.equal(sourceCommit(copy, { ...env, SOURCE_COMMIT: hash }), hash);
});

test("each processor's Node.js is pinned, and another file is refused", () => {
  const node = join(root, "node");
  writeFileSync(node, "another program");
  for (const arch of Object.values(ARCHITECTURES)) {
    assert.match(NODE_SHA256[arch]!, /^[0-9a-f]{64}$/);
    assert.throws(() => verifyNode({ arch, node }), new RegExp(`has the SHA-256 \\w{64}, .*${NODE_SHA256[arch]}`));
  }
  assert.throws(() => verifyNode({ arch: "s390x", node }), /pins none/);
});
