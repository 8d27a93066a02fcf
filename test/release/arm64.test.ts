/**
 * The arm64 tarball under qemu-user, alone and together with x86-64.
 *
 * Programs: etcd kubernetes qemu arm64-libraries
 * Runs alone: emulated members are slow enough on a machine of their own.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { must } from "../real/deploy/sandbox.ts";
import { etcdctl, eventually, type Member, reference, startMember, temporaryFolder } from "../real/reference.ts";
import { freePort } from "../support/free-port.ts";
import { notifySocket } from "../support/notify-socket.ts";
import { type Processor, unpack } from "./release-files.ts";

/** Emulation is slow. */
const PATIENT = ["--dial-timeout=1m", "--command-timeout=1m"];
const PATIENCE_MS = 120_000;
/** Spans several pages and sectors, and is long enough for the native checksum. */
const LARGE = Array.from({ length: 15_000 }, (_, index) => index).join(" ");

const folder = temporaryFolder("arm64");
process.chdir(folder.path);
after(folder.remove);
const builds = { amd64: unpack("amd64", folder.path), arm64: unpack("arm64", folder.path) };
const at = (name: string): string => join(folder.path, name);

/** Real etcdctl. */
const ask = (member: Member, ...args: string[]): string => etcdctl(member.endpoint, ...PATIENT, ...args);
const ourEtcdctl = (processor: Processor, member: Member): string[] => [
  ...builds[processor].command("etcdctl"),
  `--endpoints=${member.endpoint}`,
  ...PATIENT,
];
const contents = (member: Member): unknown =>
  (JSON.parse(ask(member, "get", "--prefix", "", "--write-out=json")) as { kvs: unknown }).kvs;

async function start(t: TestContext, options: Parameters<typeof startMember>[0]): Promise<Member> {
  const member = await startMember(options);
  t.after(() => member.stop("SIGKILL"));
  return member;
}

function fill(member: Member): void {
  const lease = /lease (\w+) granted/.exec(ask(member, "lease", "grant", "3600"))![1]!;
  ask(member, "put", "leased", "1", `--lease=${lease}`);
  ask(member, "put", "large", LARGE);
  ask(member, "put", "deleted", "1");
  ask(member, "del", "deleted");
  assert.equal(ask(member, "get", "--prefix", "l"), `large\n${LARGE}\nleased\n1\n`);
}

test("arm64 serves puts and a watch, restarts after a stop and a kill, and loads the add-ons", async (t) => {
  using systemd = await notifySocket(at("notify"));
  const command = ["env", `NOTIFY_SOCKET=${at("notify")}`, ...builds.arm64.command("etcd")];
  const options = { command, dataDir: at("single") };
  assert.match(must([...options.command, "--version"]), /linux\/arm64/);
  let member = await start(t, options);
  assert.equal(await systemd.heard, `${member.process.pid} READY=1`);
  assert.equal(must([...ourEtcdctl("arm64", member), "put", "watched", "first"]), "OK\n");

  const [program, ...args] = [...ourEtcdctl("arm64", member), "watch", "watched", "--rev=1"];
  const watcher = spawn(program!, args, { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => watcher.kill("SIGKILL"));
  let events = "";
  watcher.stdout.setEncoding("utf8").on("data", (chunk: string) => (events += chunk));
  await eventually("the past event", () => events.endsWith("first\n") || undefined, PATIENCE_MS);
  ask(member, "put", "watched", "second");
  await eventually("the live event", () => events.endsWith("second\n") || undefined, PATIENCE_MS);
  assert.equal(events, "PUT\nwatched\nfirst\nPUT\nwatched\nsecond\n");
  watcher.kill("SIGKILL");

  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    ask(member, "put", signal, LARGE);
    const before = contents(member);
    assert.equal(await member.stop(signal), signal);
    member = await start(t, options);
    assert.deepEqual(contents(member), before);
  }

  ask(member, "user", "add", "root:secret");
  ask(member, "auth", "enable");
  assert.equal(ask(member, "--user=root:secret", "put", "a", "b"), "OK\n");
  const maps = readFileSync(`/proc/${member.process.pid}/maps`, "utf8");
  for (const addon of ["bcrypt", "ffi-rs"]) assert.ok(maps.includes(`memfd:${addon}.linux-arm64`), addon);
});

for (const [writer, reader] of [
  ["arm64", "amd64"],
  ["amd64", "arm64"],
] as const) {
  test(`${reader} opens the data directory, snapshot and backup that ${writer} wrote`, async (t) => {
    const [dataDir, snapshot] = [at(`${writer}-data`), at(`${writer}.db`)];
    const archive = `file://${at(`${writer}-backup`)}`;
    const options = { command: builds[writer].command("etcd"), dataDir };
    let source = await start(t, { ...options, args: [`--backup-url=${archive}`] });
    const isBackedUp = async (): Promise<true | undefined> => {
      const metrics = await (await fetch(`http://${source.endpoint}/metrics`)).text();
      return /^etcd_ts_backup_restorable_timestamp_seconds [1-9]/m.test(metrics) || undefined;
    };
    await eventually("the first backup", isBackedUp, PATIENCE_MS);
    fill(source);
    ask(source, "user", "add", "root:secret");
    const saved = contents(source);
    must([...ourEtcdctl(writer, source), "snapshot", "save", snapshot]);
    assert.equal(await source.stop(), "SIGTERM");

    const command = builds[reader].command("etcd");
    for (const [kind, from] of Object.entries({ snapshot, backup: archive })) {
      const restored = at(`${writer}-restored-${kind}`);
      must([...builds[reader].command("etcdutl"), kind, "restore", from, `--data-dir=${restored}`]);
      const member = await start(t, { command, dataDir: restored });
      assert.deepEqual(contents(member), saved, kind);
      await member.stop();
    }

    // The kill leaves a log to replay.
    source = await start(t, options);
    ask(source, "put", "last", LARGE);
    const written = contents(source);
    await source.stop("SIGKILL");
    const member = await start(t, { command, dataDir });
    assert.deepEqual(contents(member), written);
    ask(member, "auth", "enable");
    assert.equal(ask(member, "--user=root:secret", "put", "a", "b"), "OK\n");
  });
}

test("arm64, x86-64 and etcd share a cluster, lead it in turn and have the same hash", async (t) => {
  const commands = {
    arm64: builds.arm64.command("etcd"),
    amd64: builds.amd64.command("etcd"),
    etcd: [reference("etcd")!],
  };
  const plans = [];
  for (const [name, command] of Object.entries(commands)) plans.push({ name, command, peerPort: await freePort() });
  const cluster = plans.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(",");
  const flags = [`--initial-cluster=${cluster}`, "--heartbeat-interval=500", "--election-timeout=5000"];
  const started = await Promise.allSettled(
    plans.map(({ name, ...plan }) =>
      start(t, { ...plan, dataDir: at(`mixed-${name}`), args: [`--name=${name}`, ...flags] }),
    ),
  );
  const members = started.map((each) => (each.status === "fulfilled" ? each.value : assert.fail(each.reason as Error)));
  const endpoints = members.map(({ endpoint }) => endpoint).join(",");
  const status = (member: Member, field: string): string =>
    new RegExp(`"${field}" : (\\d+)`).exec(ask(member, "endpoint", "status", "--write-out=fields"))![1]!;

  for (const [turn, leader] of members.entries()) {
    const id = status(leader, "MemberID");
    etcdctl(endpoints, ...PATIENT, "move-leader", BigInt(id).toString(16));
    await eventually("all know the leader", () => members.every((each) => status(each, "Leader") === id) || undefined);
    for (const [index, member] of members.entries()) ask(member, "put", `${turn}/${index}`, LARGE);
  }
  const expected = contents(members[2]!) as unknown[];
  assert.equal(expected.length, 9);
  for (const member of members) assert.deepEqual(contents(member), expected);
  const hashes = etcdctl(endpoints, ...PATIENT, "endpoint", "hashkv", "--write-out=json").match(/"hash":\d+/g)!;
  assert.deepEqual(hashes, [hashes[0], hashes[0], hashes[0]]);
});
