import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.ts";
import { utf8 } from "../../base/bytes.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import { version } from "../../base/text/semver.ts";
import { EtcdClient } from "../../client/etcd-client.ts";
import { startEtcd } from "../../start/index.ts";
import { BoltBackend } from "../disk/bolt/backend.ts";
import { crc32c } from "../disk/crc32c.ts";
import { decodeSnapshotFile, encodeSnapshotFile } from "../disk/snap/format/snapshot-file.ts";
import { saveClusterVersion } from "../state/membership/membership-store.ts";

/** Makes a data directory look like one of etcd 3.5 whose snapshots have two v2 keys. */
async function addV2Keys(dataDir: string): Promise<void> {
  const folder = join(dataDir, "member", "snap");
  const data = utf8(JSON.stringify({ Root: { Children: { a: { Path: "/1/a" }, b: { Path: "/1/b" } } } }));
  for (const name of readdirSync(folder).filter((each) => each.endsWith(".snap"))) {
    const snapshot = decodeSnapshotFile(readFileSync(join(folder, name)), crc32c)!;
    writeFileSync(join(folder, name), encodeSnapshotFile({ ...snapshot, data }, crc32c));
  }
  const machine = { fileSystem: new NodeFileSystem(), clock: new NodeClock(), logger: SILENT_LOGGER };
  const backend = await BoltBackend.open({ ...machine, path: join(folder, "db"), cacheBytes: 1 << 20 });
  saveClusterVersion(backend, version(3, 5));
  backend.endBatch();
  await backend.close();
}

test("every start with v2 keys is refused with the number of keys, until --v2-deprecation allows it", async (t) => {
  const dataDir = scratchFolder(t);
  const first = await startEtcd({ dataDir, config: { snapshotCount: 2 } });
  const client = new EtcdClient({ endpoints: first.clientUrl });
  for (let i = 0; i < 10; i++) await client.put("key", "value");
  await client.close();
  await first.close();
  await addV2Keys(dataDir);
  for (let i = 0; i < 2; i++) await assert.rejects(startEtcd({ dataDir }), /v2store.* 2 key\(s\) of the v2 API/);
  const warned: unknown[] = [];
  const logger = { ...SILENT_LOGGER, warn: (_: string, fields = {}) => warned.push(Reflect.get(fields, "v2-keys")) };
  await (await startEtcd({ dataDir, logger, config: { v2Deprecation: ["write-only-drop-data"] } })).close();
  assert.deepEqual(warned.filter(Boolean), [2]);
});
