/** Tests the validation of options that plain JavaScript programs pass to `startEtcd()`. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { DEFAULT_SERVER_CONFIG, hostUrl, type StartEtcdOptions, startEtcd } from "../../../start/index.ts";

async function startAndClose(options: object): Promise<void> {
  await (await startEtcd(options as StartEtcdOptions)).close();
}

test("startEtcd() does not treat an empty dataDir as the working directory", async (t) => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-embedded-"));
  process.chdir(folder);
  t.after(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  await assert.rejects(startAndClose({ dataDir: "" }), /^TypeError: dataDir is empty/);
  await assert.rejects(startAndClose({ config: { dataDir: "" } }), /^TypeError: dataDir is empty/);
  assert.deepEqual(readdirSync(folder), []);
});

test("startEtcd() names unknown options and options of the wrong type", async () => {
  const refusals: [object, RegExp][] = [
    [{ datadir: "data" }, /unknown option datadir$/],
    [{ config: { quotaBytes: 1 } }, /unknown option config.quotaBytes$/],
    [{ config: { clientTls: { autoTLS: true } } }, /unknown option config.clientTls.autoTLS$/],
    [{ config: { unsafeNoFsync: "false" } }, /config.unsafeNoFsync must be of type boolean, not string$/],
    [{ config: { listenClientUrls: "http://127.0.0.1:0" } }, /config.listenClientUrls must be of type array/],
    [{ config: { listenClientUrls: ["http://127.0.0.1:0"] } }, /config.listenClientUrls .* hostUrl/],
  ];
  for (const [options, message] of refusals)
    await assert.rejects(startAndClose(options), { name: "TypeError", message });
});

test("startEtcd() rejects invalid values of enumerations, and logging settings that it would ignore", async () => {
  const refusals: [object, RegExp][] = [
    [{ tlsMaxVersion: "TLSv1.2" }, /^config.tlsMaxVersion must be one of "", "TLS1.2", "TLS1.3", not "TLSv1.2"$/],
    [{ tlsMinVersion: "TLSv1.3" }, /^config.tlsMinVersion must be one of /],
    [{ initialClusterState: "exists" }, /^config.initialClusterState must be one of /],
    [{ backendFreelistType: "hashmap" }, /^config.backendFreelistType must be one of /],
    [{ autoCompaction: { mode: "revisions" } }, /^config.autoCompaction.mode must be one of /],
    [{ logging: { outputs: ["etcd.log"] } }, /^config.logging .* logger/],
    [{ logging: { level: "error" } }, /^config.logging .* logger/],
  ];
  for (const [config, message] of refusals)
    await assert.rejects(startAndClose({ config }), { name: "TypeError", message });
  await startAndClose({ config: { logging: DEFAULT_SERVER_CONFIG.logging, tlsMaxVersion: "TLS1.2" } });
});

test("startEtcd() does not advertise a port that it does not listen on", async () => {
  const config = { listenClientUrls: [hostUrl("http", "127.0.0.1:0")] };
  await assert.rejects(startAndClose({ port: 1, config }), /port and config.listenClientUrls/);
});

test("startEtcd() completes a group of settings with its defaults", async () => {
  const listenClientUrls = [hostUrl("https", "127.0.0.1:0")];
  await using etcd = await startEtcd({ config: { clientTls: { autoTls: true }, listenClientUrls } });
  assert.match(etcd.clientUrl, /^https:/);
});
