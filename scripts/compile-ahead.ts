/**
 * Runs a typical workload on a built bundle in this process, and saves V8's code cache next to the bundle (ADR 0041).
 *
 *     node scripts/compile-ahead.ts server/index|cli/etcd|cli/etcdctl[-full]|cli/etcdutl FOLDER
 */
import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { codeFile, loadBundle, sealCode } from "../src/base/io/node/compiled-code.ts";
import { restoreFlags } from "../src/cli/v8-flags.ts";
import { compare, EtcdClient, op } from "../src/client/index.ts";

const USES: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  "server/index": useLibrary,
  "cli/etcd": useServerProgram,
  "cli/etcdctl": useClientTool,
  "cli/etcdctl-full": useClientTool,
  "cli/etcdutl": useFileTool,
};

const [name = "", folder = ""] = process.argv.slice(2);
const { exit } = process;
const bundle = bundleOf(name);
const { script, run } = loadBundle(bundle);
// The other bundles also need the library, to start a server.
const library = name === "server/index" ? run() : loadBundle(bundleOf("server/index")).run();
const { startEtcd } = library as typeof import("../src/start/index.ts");
await USES[name]!(folder);
writeFileSync(codeFile(bundle), sealCode(script.createCachedData(), readFileSync(bundle)));
exit(0);

function bundleOf(name: string): URL {
  return new URL(`../dist/${name}.cjs`, import.meta.url);
}

/** Starts the embedded server twice, the second time on the data of the first. */
async function useLibrary(): Promise<void> {
  const dataDir = join(folder, "data");
  for (let start = 0; start < 2; start++) {
    const etcd = await startEtcd({ dataDir });
    await useServer(etcd.clientUrl);
    await etcd.close();
  }
}

/** Starts the server program twice, with and without existing data. */
async function useServerProgram(): Promise<void> {
  const filled = join(folder, "data");
  await (await startEtcd({ dataDir: filled })).close();
  for (const dataDir of [filled, join(folder, "new")]) {
    const [client, peer] = [`unix://${dataDir}.client`, `unix://${dataDir}.peer`];
    const flags = {
      "data-dir": dataDir,
      "log-level": "error",
      "listen-client-urls": client,
      "advertise-client-urls": client,
      "listen-peer-urls": peer,
      "initial-advertise-peer-urls": peer,
      "initial-cluster": `default=${peer}`,
    };
    process.argv = [process.execPath, "etcd", ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
    run();
    while (!(await isHealthy(`${dataDir}.client`))) await sleep(20);
    await useServer(client);
  }
  restoreFlags();
}

/** Sends the requests that Kubernetes' API server and etcdctl typically send. */
async function useServer(endpoint: string): Promise<void> {
  const client = new EtcdClient({ endpoints: endpoint });
  const lease = await client.lease(60);
  const watcher = client.watch({ prefix: "/" });
  await client.put("/a", "1");
  await client
    .txn()
    .if(compare.missing("/b"))
    .then(op.put("/b", "1", { lease: lease.id }))
    .else(op.get("/b"))
    .commit();
  for await (const _ of watcher) break;
  await client.range({ prefix: "/" });
  await client.get("/a", { serializable: true });
  await client.delete("/a");
  await lease.revoke();
  await client.close();
}

function isHealthy(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    get({ socketPath, path: "/health" }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    }).on("error", () => resolve(false));
  });
}

async function useClientTool(): Promise<void> {
  const etcd = await startEtcd();
  for (const command of [
    "put a b",
    "get a",
    "get a --prefix --keys-only",
    "get a --write-out=json",
    "del a",
    "endpoint health",
    "endpoint status --write-out=table",
    "member list",
    "lease grant 60",
    "--help",
  ])
    await runCommand(`--endpoints=${etcd.clientUrl} ${command}`);
  await runCommand(`--endpoints=${etcd.clientUrl} snapshot save`, join(folder, "snapshot"));
  await etcd.close();
}

async function useFileTool(): Promise<void> {
  const dataDir = join(folder, "data");
  await (await startEtcd({ dataDir })).close();
  const database = join(dataDir, "member/snap/db");
  await runCommand("snapshot status --write-out=table", database);
  await runCommand("hashkv", database);
  await runCommand("snapshot restore --skip-hash-check", database, `--data-dir=${dataDir}.restored`);
  await runCommand("defrag", `--data-dir=${dataDir}`);
}

/** Runs a program until it calls process.exit, or has nothing left to do. */
async function runCommand(words: string, ...paths: string[]): Promise<void> {
  process.argv = [process.execPath, name, ...words.split(" "), ...paths];
  await new Promise<void>((resolve) => {
    process.exit = (() => resolve()) as unknown as typeof process.exit;
    process.once("beforeExit", resolve);
    run();
  });
}
