/** A member that has backed up is restarted without its backup settings. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { loadOrigin, saveOrigin } from "../../src/recovery/backup/lineage/origin.ts";
import { hostUrl, type PartialServerConfig, startEtcd } from "../../src/start/index.ts";
import { recordingLogger } from "../support/collected-log.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

const fileSystem = new NodeFileSystem();

const ALARM = /has backed up before, but now has no --backup-url/;

async function backupSeries({ clientUrl }: { readonly clientUrl: string }): Promise<string[]> {
  return (await (await fetch(`${clientUrl}/metrics`)).text()).match(/^etcd_ts_backup_.*/gm) ?? [];
}

/** The member reads its record in the background. A stop waits for that, so the log is complete afterwards. */
async function assertQuiet(dataDir: string, config: PartialServerConfig = {}): Promise<void> {
  const log: string[] = [];
  {
    await using etcd = await startEtcd({ dataDir, config, logger: recordingLogger((line) => void log.push(line)) });
    assert.deepEqual(await backupSeries(etcd), []);
  }
  assert.doesNotMatch(log.join("\n"), ALARM);
}

async function assertAlarm(dataDir: string): Promise<void> {
  const log: string[] = [];
  await using etcd = await startEtcd({ dataDir, logger: recordingLogger((line) => void log.push(line)) });
  await until(() => log.some((line) => ALARM.test(line)));
  assert.deepEqual(await backupSeries(etcd), [
    "etcd_ts_backup_ended 1",
    "etcd_ts_backup_restorable_timestamp_seconds 0",
  ]);
  const doctor = [`${repository}/dist/cli/etcdctl.js`, `--endpoints=${etcd.clientUrl}`, "doctor"];
  await assert.rejects(promisify(execFile)(process.execPath, doctor), { stdout: /\[backup-ended\].*--backup-ended/s });
}

test("a backup whose settings have vanished alarms until it is resumed or ended on purpose", { skip }, async (t) => {
  const folder = scratchFolder(t);
  const dataDir = `${folder}/data`;
  const backUp = async (): Promise<void> => {
    await using _etcd = await startEtcd({ dataDir, config: { backupUrl: `${folder}/archive` } });
    await until(async () => {
      const origin = await loadOrigin(fileSystem, dataDir);
      return origin?.kind === "history" && origin.isEnded !== true;
    });
  };
  await assertQuiet(dataDir);
  await backUp();
  await assertAlarm(dataDir);

  cpSync(dataDir, `${folder}/clone`, { recursive: true });
  const peerUrls = [hostUrl("http", `127.0.0.1:${await freePort()}`)];
  const clone = { name: "clone", listenPeerUrls: peerUrls, advertisePeerUrls: peerUrls };
  for (let start = 0; start < 2; start++) await assertQuiet(`${folder}/clone`, clone);

  await assertQuiet(dataDir, { backupEnded: true });
  await assertQuiet(dataDir);
  await backUp();
  await assertAlarm(dataDir);

  await saveOrigin(fileSystem, dataDir, { kind: "snapshot" });
  await assertQuiet(dataDir);
});
