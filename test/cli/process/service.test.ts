/** The program as a service: systemd's readiness message, logrotate, and a run as root on a service user's files. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePort } from "../../support/free-port.ts";
import { notifySocket } from "../../support/notify-socket.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";
import { poller } from "../../support/until.ts";

const skip = SKIP_WITHOUT_PROGRAM || (process.platform !== "linux" && "needs Linux");
const withoutPython = spawnSync("python3", ["-V"]).status !== 0 && "python3 is not installed";
const withoutRoot = process.geteuid?.() !== 0 && "needs root";
const SERVICE = 65534;

function folder(t: TestContext): string {
  const dir = fs.mkdtempSync(join(tmpdir(), "etcd-ts-service-"));
  t.after(() => fs.rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
  return dir;
}

async function memberFlags(peerScheme = "http"): Promise<{ url: string; flags: string[] }> {
  const [url, peer] = [`http://127.0.0.1:${await freePort()}`, `${peerScheme}://127.0.0.1:${await freePort()}`];
  const flags = [
    ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peer}`],
    ...[`--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`, "--data-dir=data"],
  ];
  return { url, flags };
}

function start(cwd: string, args: readonly string[], env: object = {}): AsyncDisposable & { readonly pid: number } {
  const child = spawn(process.execPath, [SERVER_PROGRAM, ...args], {
    cwd,
    stdio: "ignore",
    env: { ...process.env, ...env },
  });
  const ended = once(child, "exit");
  return {
    pid: child.pid!,
    [Symbol.asyncDispose]: async () => {
      child.kill();
      await ended;
    },
  };
}

const until = poller({ limitMs: 60_000, intervalMs: 20 });

function logged(path: string, text: string): Promise<void> {
  return until(`${text} in ${path}`, () => fs.existsSync(path) && fs.readFileSync(path, "utf8").includes(text));
}

async function post(url: string, path: string, body: object = {}): Promise<void> {
  const response = await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  assert.equal(response.status, 200, await response.text());
}

test("a member, a gateway and a gRPC proxy send READY=1 from their main process", {
  skip: skip || withoutPython,
  timeout: 120_000,
}, async (t) => {
  const dir = folder(t);
  const { url, flags } = await memberFlags();
  const proxy = async (name: string): Promise<string[]> => [
    name,
    "start",
    `--endpoints=${url}`,
    `--listen-addr=127.0.0.1:${await freePort()}`,
  ];
  const ready = async (args: readonly string[], address: string): Promise<AsyncDisposable> => {
    using socket = await notifySocket(address);
    const program = start(dir, args, { NOTIFY_SOCKET: address });
    t.after(() => program[Symbol.asyncDispose]());
    assert.equal(await socket.heard, `${program.pid} READY=1`);
    return program;
  };
  await using _member = await ready(flags, join(dir, "notify"));
  await using _gateway = await ready(await proxy("gateway"), `@${dir}/gateway`);
  await using _proxy = await ready(await proxy("grpc-proxy"), `@${dir}/proxy`);
});

test("SIGHUP moves the log and the audit log to new files", { skip }, async (t) => {
  const dir = folder(t);
  const { url, flags } = await memberFlags();
  const [log, audit] = [join(dir, "etcd.log"), join(dir, "audit.log")];
  await using member = start(dir, [...flags, `--log-outputs=${log}`, `--audit-log-path=${audit}`]);
  await logged(log, "ready to serve client requests");
  for (const path of [log, audit]) fs.renameSync(path, `${path}.1`);
  process.kill(member.pid, "SIGHUP");
  await logged(log, "received SIGHUP");
  await post(url, "kv/put", { key: btoa("after-rotation") });
  await logged(audit, "after-rotation");
});

test("a run as root leaves no root-owned file in the service's directories", {
  skip: skip || withoutRoot,
}, async (t) => {
  const dir = folder(t);
  for (const name of ["data", "wal", "logs", "backup"]) {
    fs.mkdirSync(join(dir, name), { mode: 0o700 });
    fs.chownSync(join(dir, name), SERVICE, SERVICE);
  }
  const names = (): string[] => fs.readdirSync(dir, { recursive: true, encoding: "utf8" });
  const { url, flags } = await memberFlags("https");
  const own = [
    "--wal-dir=wal",
    "--log-outputs=logs/etcd.log",
    "--audit-log-path=logs/audit/audit.log",
    `--backup-url=file://${dir}/backup`,
  ];
  {
    await using _member = start(dir, [...flags, ...own, "--peer-auto-tls", "--snapshot-count=2"]);
    await logged(join(dir, "logs/etcd.log"), "ready to serve client requests");
    for (const key of ["a", "b", "c"]) await post(url, "kv/put", { key: btoa(key) });
    await post(url, "maintenance/defragment");
    await until("a backup", () => names().some((name) => /^backup.*base.*\/./.test(name)));
  }
  for (const kind of [/\.wal$/, /\.snap$/, /wal-mark$/, /key\.pem$/, /audit\.log$/])
    assert.ok(
      names().some((name) => kind.test(name)),
      String(kind),
    );
  assert.deepEqual(
    names().filter((name) => fs.statSync(join(dir, name)).uid !== SERVICE),
    [],
  );
});
