/**
 * `etcdctl snapshot save` on a file system that fails as network file systems do, and from a server whose bytes arrive
 * corrupted.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { SnapshotResponse } from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { repository } from "../support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";

const OPTIONS = { skip: SKIP_WITHOUT_PROGRAM };

/**
 * Saves a snapshot with a program in which `fault` has changed `fs`; `stale` rejects as NFS does. Asserts that it fails
 * with this text.
 */
async function assertRefused(
  t: TestContext,
  fault: string,
  reason: (path: string) => string,
  megabytes = 0,
): Promise<void> {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  for (let i = 0; i < megabytes; i++) await client.put(`key${i}`, new Uint8Array(1 << 20));
  await client.close();
  const path = join(etcd.dataDir, "saved.db");
  const source = `
    import fs from "node:fs/promises";
    import { syncBuiltinESMExports } from "node:module";
    const stale = () => Promise.reject(Object.assign(new Error("stale"), { code: "ESTALE" }));
    ${fault}
    syncBuiltinESMExports();
  `;
  const program = [
    "--import",
    `data:text/javascript,${encodeURIComponent(source)}`,
    join(repository, "dist/cli/etcdctl.js"),
  ];
  const args = [...program, `--endpoints=127.0.0.1:${etcd.port}`, "snapshot", "save", path];
  await assert.rejects(promisify(execFile)(process.execPath, args, { timeout: 15_000 }), {
    code: 5,
    stderr: `Error: ${reason(path)}\n`,
  });
}

/** A fault that makes these `methods` of files fail. */
function failing(methods: string): string {
  return `const { open } = fs; fs.open = async (...args) => Object.assign(await open(...args), { ${methods} });`;
}

test("snapshot save fails with the error if its file name cannot be looked up", OPTIONS, (t) =>
  assertRefused(t, "fs.stat = stale;", (path) => `could not open ${path}.part (open ${path}.part: stale file handle)`),
);

test("snapshot save names the file that it cannot close", OPTIONS, (t) =>
  assertRefused(
    t,
    failing("close: stale"),
    (path) => `could not close file descriptor: close ${path}: stale file handle`,
  ),
);

test("snapshot save reports the original failure even if closing its file also fails", OPTIONS, (t) =>
  assertRefused(t, failing("sync: stale, close: stale"), () => "could not fsync snapshot: stale file handle"),
);

for (const megabytes of [9, 30]) {
  test(
    `snapshot save of ${megabytes} MiB syncs while it writes, and fails if that sync fails even though the final one would succeed`,
    OPTIONS,
    (t) => assertRefused(t, failing("datasync: stale"), () => "could not fsync snapshot: stale file handle", megabytes),
  );
}

test("snapshot save to FUSE syncs only at the end", OPTIONS, (t) =>
  assertRefused(
    t,
    `fs.statfs = async () => ({ type: 0x65735546 }); ${failing("datasync: () => process.exit(99), sync: stale")}`,
    () => "could not fsync snapshot: stale file handle",
    9,
  ),
);

test("snapshot save fails on a checksum mismatch, and keeps the previous file", OPTIONS, async (t) => {
  const database = Buffer.alloc(4096);
  const blob = Buffer.concat([database, createHash("sha256").update(database).digest()]);
  blob[1000] = 1;
  const message = SnapshotResponse.encode(SnapshotResponse.create({ blob }));
  const envelope = Buffer.alloc(5);
  envelope.writeUInt32BE(message.length, 1);
  const server = createServer((_request, response) => {
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    response.end(Buffer.concat([envelope, message]));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-backup-"));
  t.after(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  const path = join(folder, "saved.db");
  writeFileSync(path, "yesterday");
  const endpoints = `--endpoints=127.0.0.1:${(server.address() as AddressInfo).port}`;
  const args = [join(repository, "dist/cli/etcdctl.js"), endpoints, "snapshot", "save", path];
  await assert.rejects(promisify(execFile)(process.execPath, args, { timeout: 15_000 }), {
    code: 5,
    stderr: "Error: sha256 checksum does not match the received data\n",
  });
  assert.deepEqual([readdirSync(folder), readFileSync(path, "utf8")], [["saved.db"], "yesterday"]);
});
