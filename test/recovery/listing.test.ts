/** Commands list only the ranges that they need, and report encryption correctly. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { listEnds } from "../../src/recovery/backup/archive/catalog.ts";
import { loadEncrypter } from "../../src/recovery/backup/archive/encryption.ts";
import { segmentKey } from "../../src/recovery/backup/archive/object-names.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import { planRestore } from "../../src/recovery/backup/restore/restore-plan.ts";
import type { StoredObject } from "../../src/recovery/backup/store/object-store.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { startEtcd } from "../../src/start/index.ts";
import { recordingLogger } from "../support/collected-log.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { metric } from "../support/http-client.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";
import { MemoryStore } from "./memory-store.ts";
import { HISTORY, pointAt, writeBase, writeLog } from "./sample-archive.ts";

class CountingStore extends MemoryStore {
  listed = 0;

  override async *list(folder: string, after?: string): AsyncGenerator<StoredObject> {
    for await (const object of super.list(folder, after)) {
      this.listed++;
      yield object;
    }
  }
}

test("the end of a long log is found without listing it", async () => {
  for (const [entries, heartbeats] of [
    [2, 30_000],
    [1001, 0],
    [3500, 1000],
    [1002, 2500],
  ] as const) {
    const store = new CountingStore();
    await writeBase(new StoreWriter(store), 1);
    const pointOfSecond = (i: number) => ({ ...pointAt(Math.min(i, entries)), timeMs: pointAt(i).timeMs });
    for (let i = 2; i <= entries + heartbeats; i++) {
      const rest = {
        afterIndex: Math.min(i - 1, entries),
        startIndex: 1,
        anchor: "0",
        writer: "1.1",
        isRestorable: true,
      };
      store.objects.set(segmentKey(HISTORY, { ...pointOfSecond(i), ...rest }), EMPTY_BYTES);
    }
    const { histories, lineage } = await listEnds(new Archive(store));
    const end = pointOfSecond(entries + heartbeats);
    assert.deepEqual([histories[0]!.periods.at(-1)!.to, lineage.outlines[0]!.end], [end, end]);
    assert.ok(store.listed < 15_000, `${store.listed} names`);
  }
});

test("the newest state needs only the log since the newest base, and a gap there is still detected", async () => {
  const store = new CountingStore();
  const writer = new StoreWriter(store);
  for (const index of [1, 90]) await writeBase(writer, index);
  await writeLog(writer, 100);
  const { point, bases, history } = await planRestore(new Archive(store), {});
  assert.deepEqual([point, bases.map(({ index }) => index), history.objects], [pointAt(100), [1, 90], 15]);
  store.objects.delete([...store.objects.keys()].sort().at(-3)!);
  await assert.rejects(planRestore(new Archive(store), {}), /missing log segment with entries 98 to 98/);
});

test("no member, new cluster or backup job adds plaintext to an encrypted archive", async (t) => {
  const folder = scratchFolder(t);
  const config = { backupUrl: `file://${folder}/archive`, dataDir: `${folder}/data` };
  const backup = async (verb: string) => (await etcdutl("backup", verb, config.backupUrl)).stdout;
  {
    const backupRecipients = [await identityToRecipient(await generateX25519Identity())];
    await using _etcd = await startEtcd({ config: { ...config, backupRecipients } });
    await until(async () => /bases: 1, encrypted/.test(await backup("list")));
  }
  const refusals: string[] = [];
  const logger = recordingLogger((message, fields) => {
    if (message === "backup failed") refusals.push(fields?.error as string);
  });
  {
    await using _newCluster = await startEtcd({
      config: { backupUrl: config.backupUrl, backupRefuseEmptyStart: false },
      logger,
    });
    await until(() => refusals.length > 0);
  }
  assert.match(refusals[0]!, /the archive is encrypted, and gets no plaintext: set --backup-recipient/);
  await assert.rejects(writeBase(new StoreWriter(await openStore(config.backupUrl)), 1), /gets no plaintext/);
  await using etcd = await startEtcd({ config });
  await until(async () => (await metric(etcd, "etcd_ts_backup_lacks_recipient")) === 1);
  assert.doesNotMatch(await backup("list"), /plaintext|not encrypted/);
  const { stdout } = await promisify(execFile)(process.execPath, [
    `${repository}/dist/cli/etcdctl.js`,
    "doctor",
    `--endpoints=${etcd.clientUrl}`,
    `--backup-url=${config.backupUrl}`,
    "--command-timeout=60s",
  ]).catch((error: { stdout: string }) => error);
  assert.match(stdout, /has no --backup-recipient/);
});

test("list and verify report plaintext that an earlier release added to an encrypted history", async (t) => {
  const folder = scratchFolder(t);
  const encrypter = await loadEncrypter([await identityToRecipient(await generateX25519Identity())]);
  await writeBase(new StoreWriter(await openStore(`${folder}/plain`)), 2);
  await writeBase(new StoreWriter(await openStore(`${folder}/archive`), encrypter), 1);
  cpSync(`${folder}/plain`, `${folder}/archive`, { recursive: true });
  for (const verb of ["list", "verify"])
    assert.match((await etcdutl("backup", verb, `${folder}/archive`)).stdout, /partly in plaintext/);
});
