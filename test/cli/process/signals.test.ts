/**
 * Signals other than SIGTERM and SIGINT: those of log rotation change nothing, and a member does not outlive the
 * terminal that it was started in.
 */

import assert from "node:assert/strict";
import { type ChildProcess, type ChildProcessByStdio, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Readable } from "node:stream";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../../support/free-port.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";

async function flags(dataDir: string): Promise<string[]> {
  const [client, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  return [
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`],
    ...[`--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`, `--data-dir=${dataDir}`],
  ];
}

/** Collects the stream's output; `until` resolves once it contains the text. */
function reader(stream: NodeJS.ReadableStream): { said: () => string; until: (text: string) => Promise<void> } {
  let said = "";
  stream.on("data", (piece: Buffer) => {
    said += piece.toString();
  });
  return {
    said: () => said,
    until: async (text) => {
      for (let waited = 0; !said.includes(text); waited += 20) {
        assert.ok(waited < 20_000, `waited for ${text}; heard: ${said.slice(-2000)}`);
        await delay(20);
      }
    },
  };
}

test("a member ignores SIGUSR1, SIGUSR2, SIGALRM and, without a terminal, SIGHUP", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), "etcd-ts-signals-"));
  const member = spawn(process.execPath, [SERVER_PROGRAM, ...(await flags(dir))], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const log = reader(member.stderr);
  try {
    await log.until("ready to serve client requests");
    assert.match(log.said(), /"etcd-version":"3\.7\.\d+"/);
    assert.match(log.said(), /raft\.node: (\w+) elected leader \1 at term 2/);
    for (const signal of ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGHUP"] as const) member.kill(signal);
    await log.until("received SIGHUP");
    await delay(200);
    assert.equal(member.exitCode ?? member.signalCode, null);
    assert.doesNotMatch(log.said(), /Debugger listening/);
  } finally {
    const ended = once(member, "exit");
    member.kill("SIGTERM");
    assert.deepEqual(await ended, [null, "SIGTERM"]);
    rmSync(dir, { recursive: true, force: true });
  }
});

const hasUnshare = spawnSync("unshare", ["-pf", "--mount-proc", "true"]).status === 0;

test("as PID 1 of a container, a member exits on a signal with status 0, even while it waits for peers, and a gateway with 2", {
  skip: SKIP_WITHOUT_PROGRAM || (hasUnshare ? false : "unshare(1) cannot make a space of processes"),
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), "etcd-ts-signals-"));
  const own = await flags(join(dir, "a"));
  const waiting = await flags(join(dir, "b"));
  waiting.push(`${waiting[4]},other=http://127.0.0.1:1`);
  const gateway = ["gateway", "start", `--listen-addr=127.0.0.1:${await freePort()}`, "--endpoints=127.0.0.1:1"];
  const cases = [
    [own, "ready to serve client requests", 0],
    [waiting, "starting local member", 0],
    [gateway, "ready to proxy client requests", 2],
  ] as const;
  for (const [args, ready, status] of cases) {
    const inside = [process.execPath, SERVER_PROGRAM, ...args];
    const outer = spawn("unshare", ["-pf", "--mount-proc", "--kill-child", ...inside], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    const ended = once(outer, "exit");
    await reader(outer.stderr).until(ready);
    const [first] = readFileSync(`/proc/${outer.pid}/task/${outer.pid}/children`, "utf8").split(" ");
    process.kill(Number(first), "SIGTERM");
    const late = setTimeout(() => outer.kill("SIGKILL"), 10_000);
    assert.deepEqual(await ended, [status, null], ready);
    clearTimeout(late);
  }
  rmSync(dir, { recursive: true, force: true });
});

test("a gateway and etcdctl keep running after a SIGHUP without a terminal, as under nohup", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), "etcd-ts-signals-"));
  const start = (program: string, ...args: string[]): ChildProcessByStdio<null, Readable, Readable> => {
    const child = spawn(process.execPath, [program, ...args], { stdio: ["ignore", "pipe", "pipe"] });
    started.push(child);
    return child;
  };
  const started: ChildProcess[] = [];
  try {
    const own = await flags(dir);
    const endpoint = own[0]!.replace(/^.*http:\/\//, "");
    await reader(start(SERVER_PROGRAM, ...own).stderr).until("ready to serve client requests");
    const address = `--listen-addr=127.0.0.1:${await freePort()}`;
    const gateway = start(SERVER_PROGRAM, "gateway", "start", address, `--endpoints=${endpoint}`);
    await reader(gateway.stderr).until("ready to proxy client requests");
    const lock = start(join(dirname(SERVER_PROGRAM), "etcdctl.js"), `--endpoints=${endpoint}`, "lock", "held");
    await reader(lock.stdout).until("held/");
    for (const child of [gateway, lock]) child.kill("SIGHUP");
    await delay(300);
    for (const child of [gateway, lock]) assert.equal(child.exitCode ?? child.signalCode, null);
  } finally {
    for (const child of started.reverse()) {
      const ended = once(child, "exit");
      if (child.kill("SIGTERM")) await ended;
    }
    rmSync(dir, { recursive: true, force: true });
  }
});

const hasScript = spawnSync("script", ["--version"], { encoding: "utf8" }).stdout?.includes("util-linux") ?? false;

test("a member shuts down cleanly when its terminal closes", {
  skip: SKIP_WITHOUT_PROGRAM || (hasScript ? false : "script(1) of util-linux, which makes a terminal, is absent"),
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), "etcd-ts-signals-"));
  const logFile = join(dir, "log");
  const command = [
    process.execPath,
    SERVER_PROGRAM,
    ...(await flags(join(dir, "data"))),
    `--log-outputs=stderr,${logFile}`,
  ];
  const terminal = spawn("script", ["-qfc", `exec ${command.join(" ")}`, "/dev/null"], {
    stdio: ["pipe", "pipe", "ignore"],
  });
  const screen = reader(terminal.stdout);
  await screen.until("ready to serve client requests");
  terminal.kill("SIGKILL");
  const log = (): string => readFileSync(logFile, "utf8");
  for (let waited = 0; !log().includes('"msg":"closed etcd server"'); waited += 50) {
    assert.ok(waited < 20_000, log().slice(-1000));
    await delay(50);
  }
  assert.match(log(), /"signal":"hangup"/);
  rmSync(dir, { recursive: true, force: true });
});
