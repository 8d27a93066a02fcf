/** Backup locations that are relative, or that do not exist. */

import assert from "node:assert/strict";
import { cpSync, existsSync, realpathSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { absoluteValue } from "../../src/cli/absolute-paths.ts";
import { surveyBackup } from "../../src/cli/etcdctl/commands/doctor/archive-age.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { absoluteArchiveUrl, isArchiveUrl, parseArchiveUrl } from "../../src/etcd/member/config/archive-url.ts";
import { startEtcd } from "../../src/start/index.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";
import { MockBucket } from "./mock-bucket.ts";
import { useTestCredentials } from "./test-credentials.ts";

useTestCredentials();

function enterScratchFolder(t: TestContext): string {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  const folder = realpathSync(scratchFolder(t));
  process.chdir(folder);
  return folder;
}

test("a relative location is the same archive, and is printed as an absolute one", async (t) => {
  const folder = enterScratchFolder(t);
  cpSync(`${repository}/test/golden/backup`, "My Backup", { recursive: true });
  const expected = await etcdutl("backup", "list", `${folder}/My Backup`);
  assert.match(expected.stdout, /restorable/);
  for (const url of ["My Backup", "./My Backup/", "file:My Backup", "file:My%20Backup", "file://./x/../My Backup"]) {
    assert.deepEqual(await etcdutl("backup", "list", url), expected, url);
    assert.ok(isArchiveUrl(url), url);
    assert.equal(absoluteValue("from", url), `${folder}/My Backup`);
  }
  assert.equal(absoluteArchiveUrl("file://../x"), folder.replace(/[^/]+$/, "x"));
  assert.equal(absoluteArchiveUrl("backup-2027-01-01T10:00"), `${folder}/backup-2027-01-01T10:00`);
  assert.equal(absoluteArchiveUrl("s3://b/p?ca-file=ca.pem&region=r"), `s3://b/p?ca-file=${folder}/ca.pem&region=r`);
  for (const url of ["file:///x", "file:/x", "file://localhost/x", "/x"])
    assert.deepEqual(parseArchiveUrl(url), { ok: true, location: { kind: "file", path: "/x" } });
  const { stdout } = await etcdutl("backup", "restore", "My Backup", "--data-dir=data");
  assert.ok(stdout.includes(`--data-dir=${folder}/data`), stdout);
});

test("a mistyped URL is not mistaken for a directory", () => {
  for (const url of ["", "s3:/b", "s3:b", "s3//b", "gs://b", "nfs:/x", '"s3://b"', "b/p?region=r", "~/x", "file://"])
    assert.equal(parseArchiveUrl(url).ok, false, url);
  for (const url of ["file://mnt/backup", "file://backup", "file://.hidden/x"])
    assert.match(JSON.stringify(parseArchiveUrl(url)), /needs three slashes/, url);
});

test("every command that reads fails on a directory that does not exist, and creates none", async (t) => {
  const folder = enterScratchFolder(t);
  for (const [command, ...flags] of [["list"], ["verify"], ["restore"], ["prune"], ["choose", "--history=a"]]) {
    const { code, stderr } = await etcdutl("backup", command!, "typo", ...flags);
    assert.equal(code, 1, command);
    assert.ok(stderr.includes(`${folder}/typo does not exist`), stderr);
  }
  assert.equal((await surveyBackup("typo", undefined, 1000)).isMissing, true);
  assert.equal(existsSync("typo"), false);
});

test("every command that reads fails on a bucket that does not exist", async (t) => {
  // A restore writes to ./default.etcd, which `npm start` leaves in the checkout.
  enterScratchFolder(t);
  const url = await new MockBucket({ intercept: () => [404, "NoSuchBucket"] }).serve(t);
  for (const command of ["list", "verify", "restore", "prune"]) {
    const { code, stderr } = await etcdutl("backup", command, url);
    assert.equal(code, 1, command);
    assert.match(stderr, /NoSuchBucket/);
  }
  assert.equal((await surveyBackup(url, undefined, 30_000)).isMissing, true);
});

test("listing a prefix without objects fails", async (t) => {
  const { code, stderr } = await etcdutl("backup", "list", await new MockBucket().serve(t));
  assert.equal(code, 1);
  assert.match(stderr, /no backup at this URL: nothing is stored under its prefix/);
});

test("a first start creates a relative archive, also one that it would restore from", async (t) => {
  enterScratchFolder(t);
  const warnings: string[] = [];
  const logger = { ...SILENT_LOGGER, warn: (message: string) => void warnings.push(message) };
  await using etcd = await startEtcd({ logger, config: { backupUrl: "new/backup", backupRefuseEmptyStart: true } });
  assert.match(warnings.join("\n"), /the backup directory does not exist, so the cluster starts empty/);
  await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  await client.put("a", "1");
  await until(async () => /restorable {2}/.test((await etcdutl("backup", "list", "new/backup")).stdout));
});
