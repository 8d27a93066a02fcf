/**
 * Log lines that operators' scripts wait for and count, compared with etcd's: those of a start, a stop, a restart and
 * failed starts.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../support/free-port.ts";
import { missing, OUR_ETCD, reference, run, startMember, temporaryFolder } from "./reference.ts";

/**
 * The compared lines of a start, a stop and a restart. The lines between them describe etcd's internals, which differ
 * here.
 */
const COMPARED: ReadonlySet<string> = new Set([
  "Initialize and start etcd server",
  "server has already been initialized",
  "configuring peer listeners",
  "configuring client listeners",
  "enabled backend quota with default value",
  "starting local member",
  "restarting local member",
  "starting etcd server",
  "now serving peer/client/metrics",
  "serving peer traffic",
  "serving metrics",
  "published local member to cluster through raft",
  "ready to serve client requests",
  "grpc service status changed",
  "serving client traffic insecurely; this is strongly discouraged!",
  "setting up initial cluster version using v3 API",
  "set initial cluster version",
  "cluster version is updated",
  "set cluster version from store",
  "received signal; shutting down",
  "closing etcd server",
  "stopped serving peer traffic",
  "closed etcd server",
]);

/** Sorted: etcd writes many of them in any order. */
function linesOf(log: string, isCompared: (line: Record<string, unknown>) => boolean): string[] {
  return log
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => {
      const { ts: _ts, caller: _caller, stacktrace: _trace, ...rest } = JSON.parse(line) as Record<string, unknown>;
      return rest;
    })
    .filter(isCompared)
    .map((line) => JSON.stringify(line))
    .sort();
}

test("the list of shared messages has etcd's wording", { skip: missing("etcd", "etcdctl", "etcdutl") }, () => {
  const programs = (["etcd", "etcdctl", "etcdutl"] as const).map((name) => readFileSync(reference(name)!));
  const messages = readFileSync(new URL("../golden/etcd-log-messages.txt", import.meta.url), "utf8").match(/.+/g)!;
  assert.deepEqual(
    messages.filter((message) => !programs.some((program) => program.includes(message))),
    [],
  );
});

test("start, stop and restart log etcd's messages", { skip: missing("etcd") }, async () => {
  const ports = { clientPort: await freePort(), peerPort: await freePort() };
  const metrics = `--listen-metrics-urls=http://127.0.0.1:${await freePort()}`;
  const logs: string[][] = [];
  for (const command of [[reference("etcd")!], OUR_ETCD]) {
    const folder = temporaryFolder("log-lines");
    const dataDir = join(folder.path, "data");
    for (let start = 0; start < 2; start++) {
      const member = await startMember({ command, dataDir, ...ports, args: [metrics] });
      // etcd handles signals only once it notifies the init daemon.
      const awaited = [start === 0 ? "cluster version is updated" : "", command === OUR_ETCD ? "" : "init daemon"];
      for (let waited = 0; !awaited.every((text) => member.log().includes(text)); waited++) {
        assert.ok(waited < 500, member.log());
        await delay(20);
      }
      assert.equal(await member.stop(), "SIGTERM");
      logs.push(linesOf(member.log().replaceAll(dataDir, "DATA"), ({ msg }) => COMPARED.has(String(msg))));
    }
    folder.remove();
  }
  const [started, restarted, ourStarted, ourRestarted] = logs;
  assert.deepEqual(ourStarted, started);
  assert.deepEqual(ourRestarted, restarted);
});

test("a start that fails ends with etcd's error and status", { skip: missing("etcd") }, async () => {
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve));
  const address = taken.address();
  assert.ok(typeof address === "object" && address !== null);
  const peer = `http://127.0.0.1:${await freePort()}`;
  const flags = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  const client = `http://127.0.0.1:${await freePort()}`;
  const clientFlags = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`];
  const takenUrl = `http://127.0.0.1:${address.port}`;
  const cases: Record<string, readonly string[]> = {
    "address in use": [`--listen-client-urls=${takenUrl}`, `--advertise-client-urls=${takenUrl}`],
    "not in its cluster": [...clientFlags, `--initial-cluster=other=${peer}`],
    "member beside proxy": clientFlags,
  };
  for (const [name, args] of Object.entries(cases)) {
    const [theirs, ours] = [[reference("etcd")!], OUR_ETCD].map((command) => {
      const folder = temporaryFolder("log-lines");
      const dataDir = join(folder.path, "data");
      mkdirSync(dataDir, { mode: 0o700 });
      writeFileSync(join(dataDir, "notes.txt"), "");
      if (name === "member beside proxy") for (const dir of ["member", "proxy"]) mkdirSync(join(dataDir, dir));
      const { code, stderr } = run([
        ...command,
        `--data-dir=${dataDir}`,
        `--initial-cluster=default=${peer}`,
        ...flags,
        ...args,
      ]);
      folder.remove();
      const isCompared = ({ level, msg }: Record<string, unknown>): boolean =>
        level === "fatal" || msg === "found invalid file under data directory";
      // We add a line with the cause, and a step.
      const log = stderr.replace(/^.*"failed to start: .*$/m, "").replace(/,"next-step":"[^"]+"/, "");
      return { code, lines: linesOf(log.replaceAll(dataDir, "DATA"), isCompared) };
    });
    assert.equal(theirs!.lines.length, 2, name);
    assert.deepEqual(ours, theirs, name);
  }
  taken.close();
});
