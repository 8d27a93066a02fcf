/** `verify` and `restore` name every kind of damage, and a failed restore leaves nothing behind. */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { basename, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { utf8 } from "../../src/base/bytes.ts";
import { loadEncrypter } from "../../src/recovery/backup/archive/encryption.ts";
import { type SegmentHeader, seal, unseal } from "../../src/recovery/backup/archive/envelope.ts";
import { DirectoryStore } from "../../src/recovery/backup/store/directory-store.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { filesIn, writeBase, writeCompaction, writeLog } from "./sample-archive.ts";

async function sample(t: TestContext, recipients: string[] = []) {
  const folder = scratchFolder(t);
  const root = `${folder}/archive`;
  const writer = new StoreWriter(new DirectoryStore(root), await loadEncrypter(recipients));
  await writeBase(writer, 1);
  await writeLog(writer, 5);
  const [base = "", manifest = "", first = "", segment = "", , last = ""] = filesIn(root, /\.(gz|age|manifest|seg)$/);
  const backup = (verb: string, ...flags: string[]) => etcdutl("backup", verb, `file://${root}`, ...flags);
  return { folder, root, writer, base, manifest, first, segment, last, backup };
}
type Sample = Awaited<ReturnType<typeof sample>>;

async function assertNamed({ backup, folder }: Sample, expected: string, flags: string[] = []): Promise<void> {
  const before = fs.readdirSync(folder);
  for (const [verb, ...more] of [
    ["verify"],
    ["restore", `--data-dir=${folder}/data`],
    ["restore", `--output=${folder}/db`],
  ]) {
    const { code, stdout, stderr } = await backup(verb!, ...more, ...flags);
    assert.ok(code === 1 && (stdout + stderr).includes(expected), `${verb} ends with ${code}: ${stdout}${stderr}`);
  }
  // The mark keeps a member from starting empty in the directory.
  if (fs.existsSync(`${folder}/data`)) assert.deepEqual(fs.readdirSync(`${folder}/data`), ["restore.unfinished"]);
  fs.rmSync(`${folder}/data`, { recursive: true, force: true });
  assert.deepEqual(fs.readdirSync(folder), before);
}

function flip(path: string): void {
  const bytes = fs.readFileSync(path);
  bytes[bytes.length - 20]! ^= 4;
  fs.writeFileSync(path, bytes);
}

/** Changes the header and keeps the checksum valid. */
function reseal({ root, segment }: Sample, changes: Partial<SegmentHeader>): void {
  const { header, payload } = unseal(relative(root, segment), fs.readFileSync(segment));
  fs.writeFileSync(segment, seal({ ...(header as SegmentHeader), ...changes }, payload));
}

const FILE_DAMAGE: Record<string, (path: string) => void> = {
  truncated: (path) => fs.truncateSync(path, 100),
  "checksum mismatch": flip,
  "foreign object": (path) => fs.writeFileSync(path, "<html>".repeat(1000)),
};
for (const [reason, damage] of Object.entries(FILE_DAMAGE))
  for (const object of ["base", "manifest", "segment"] as const)
    test(`a damaged ${object} is named: ${reason}`, async (t) => {
      const archive = await sample(t);
      damage(archive[object]);
      await assertNamed(archive, `${basename(archive[object])}: ${reason}`);
    });

const OTHER_DAMAGE: Record<string, (archive: Sample) => void> = {
  "db.gz: missing": ({ base }) => fs.rmSync(base),
  "missing base manifest": ({ manifest }) => fs.rmSync(manifest),
  "missing log segment with entries 2 to 2": ({ first }) => fs.rmSync(first),
  "missing log segment with entries 3 to 3": ({ segment }) => fs.rmSync(segment),
  "truncated to 0 bytes": ({ last }) => fs.truncateSync(last),
  "foreign object: it was written as": ({ first, segment }) => fs.copyFileSync(first, segment),
  "seg: foreign object": (archive) => reseal(archive, { previousAnchor: "abc" }),
  "newer etcd 3.8": (archive) => reseal(archive, { etcdVersion: "3.8.0" }),
  "seg: newer format 2": ({ segment }) => fs.writeFileSync(segment, "etcd-ts-backup 2\n"),
  "format-2/: newer format 2": ({ root }) => fs.mkdirSync(`${root}/format-2`),
  "there is no backup at this URL": ({ root }) => fs.rmSync(`${root}/format-1`, { recursive: true }),
};
for (const [expected, damage] of Object.entries(OTHER_DAMAGE))
  test(`verify and restore report "${expected}"`, async (t) => {
    const archive = await sample(t);
    damage(archive);
    await assertNamed(archive, expected);
  });

test("the restore target that a refusal suggests can be restored", async (t) => {
  for (const damage of [flip, fs.rmSync]) {
    const { backup, segment, folder } = await sample(t);
    damage(segment);
    const time = /nearest before: (\S+)/.exec((await backup("restore", `--output=${folder}/db`)).stderr)![1];
    assert.match((await backup("restore", `--output=${folder}/db`, `--to-time=${time}`)).stdout, /revision 3\)/);
  }
});

test("verify --replay detects a base or a revision that replaying the log does not reproduce", async (t) => {
  const archive = await sample(t);
  await writeBase(archive.writer, 4, utf8("other"));
  assert.equal((await archive.backup("verify")).code, 0);
  assert.match((await archive.backup("verify", "--replay")).stdout, /its keys differ/);
  reseal(archive, { marks: [{ index: 3, timeMs: 0, revision: 9 }] });
  assert.match((await archive.backup("verify", "--replay")).stdout, /revision 4 at entry 3, but the member had 9/);
});

test("a wrong key hash of the writer is a warning for a restore, and a problem for verify --replay", async (t) => {
  const { writer, backup, folder } = await sample(t);
  await writeCompaction(writer, { index: 6, revision: 4, hash: 123 });
  const { code, stdout, stderr } = await backup("restore", `--output=${folder}/db`);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /revision 6\)/);
  assert.match(stderr, /Warning: .*but the member had 123\. The log is intact/);
  const verified = await backup("verify", "--replay");
  assert.deepEqual([verified.code, /but the member had 123/.test(verified.stdout)], [1, true]);
});

test("stray files are listed and do no harm", async (t) => {
  const { backup, segment } = await sample(t);
  fs.copyFileSync(segment, `${segment}.bak`);
  assert.match((await backup("verify", "--replay")).stdout, /ignored foreign object: .*\.bak\nOK/);
});

test("an encrypted archive distinguishes a missing key, a wrong key and damage", async (t) => {
  const [right, wrong] = [await generateX25519Identity(), await generateX25519Identity()];
  const archive = await sample(t, [await identityToRecipient(right)]);
  const { backup, folder, base } = archive;
  const identity = `--identity=${folder}/key`;
  assert.match((await backup("verify")).stdout, /^OK.*give --identity/);
  assert.match((await backup("restore", `--output=${folder}/db`)).stderr, /encrypted.*--identity/);
  fs.writeFileSync(`${folder}/key`, wrong);
  await assertNamed(archive, `${basename(base)}: wrong key`, [identity]);
  fs.writeFileSync(`${folder}/key`, `# cut short\n${right.slice(0, -1)}`);
  assert.match((await backup("verify", identity)).stderr, /key:2: not an age private key \(AGE-SECRET-KEY-1...\)\n$/);
  for (const encoding of ["utf8", "utf16le"] as const) {
    fs.writeFileSync(`${folder}/key`, `\ufeff# keys\r\n${wrong}\r\n\r\n${right} \r\n`, encoding);
    assert.match((await backup("verify", "--replay", identity)).stdout, /^OK/m);
  }
  flip(base);
  await assertNamed(archive, `${basename(base)}: checksum mismatch`, [identity]);
});
