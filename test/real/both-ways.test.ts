/**
 * Drop-in both ways: data directories and snapshots go from real etcd to ours and back, and every real tool reads ours.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../support/free-port.ts";
import { missing, mustRun, OUR_ETCD, reference, run, startMember, temporaryFolder } from "./reference.ts";

const NEEDED = ["etcd", "etcdctl", "etcdutl", "bbolt", "etcd-dump-db", "etcd-dump-logs"] as const;

interface State {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: string;
  readonly leases: string;
  readonly alarms: string;
}

function ctl(endpoint: string, ...args: string[]): string {
  return mustRun("etcdctl", `--endpoints=${endpoint}`, ...args);
}

/** What must be equal before and after a hand-over. */
function stateOf(endpoint: string): State {
  const hash = JSON.parse(ctl(endpoint, "endpoint", "hashkv", "-w", "json"))[0].HashKV;
  return {
    hash: hash.hash,
    revision: hash.hash_revision ?? hash.header.revision,
    compactRevision: hash.compact_revision,
    keys: ctl(endpoint, "get", "", "--prefix", "-w", "fields").replace(/"(ClusterID|MemberID|RaftTerm)" : \d+\n/g, ""),
    // Leases are listed by expiry time, which a restart renews in no fixed order, so they are compared as a set.
    leases: ctl(endpoint, "lease", "list").split("\n").sort().join("\n"),
    alarms: ctl(endpoint, "alarm", "list"),
  };
}

function fill(endpoint: string, prefix: string): void {
  for (let i = 0; i < 40; i++)
    ctl(endpoint, "put", `/${prefix}/key-${i % 15}`, `${prefix} value ${i} ${"x".repeat(i * 20)}`);
  ctl(endpoint, "del", `/${prefix}/key-3`);
  ctl(endpoint, "del", `/${prefix}/key-1`, `/${prefix}/key-12`);
  const lease = /lease ([0-9a-f]+) granted/.exec(ctl(endpoint, "lease", "grant", "3600"))![1]!;
  ctl(endpoint, "put", `/${prefix}/leased`, "with a lease", `--lease=${lease}`);
  const txn = run([reference("etcdctl")!, `--endpoints=${endpoint}`, "txn"], {
    input: `version("/${prefix}/key-0") > "0"\n\nput /${prefix}/txn-a 1\nput /${prefix}/txn-b 2\ndel /${prefix}/key-14\n\n\n`,
  });
  assert.equal(txn.code, 0, txn.stderr);
  const revision = JSON.parse(ctl(endpoint, "get", "nothing", "-w", "json")).header.revision as number;
  ctl(endpoint, "compaction", String(revision - 10));
  ctl(endpoint, "put", `/${prefix}/after-compaction`, "yes");
}

/** Restores with etcd's etcdutl, and returns the member's peer port. */
async function restore(file: string, dataDir: string): Promise<number> {
  const peerPort = await freePort();
  const url = `http://127.0.0.1:${peerPort}`;
  const member = [`--initial-cluster=default=${url}`, `--initial-advertise-peer-urls=${url}`];
  mustRun("etcdutl", "snapshot", "restore", file, "--data-dir", dataDir, ...member);
  return peerPort;
}

function checkFiles(dataDir: string): void {
  const db = join(dataDir, "member/snap/db");
  assert.match(mustRun("bbolt", "check", db), /OK/);
  assert.match(mustRun("etcd-dump-db", "list-bucket", dataDir), /members/);
  mustRun("etcd-dump-db", "iterate-bucket", "--decode", dataDir, "key");
  // etcd-dump-logs 3.7.1 panics at the first normal entry, also on what etcd itself wrote: raft leaves out the type of
  // such entries and the tool follows the missing field. It reads the whole log before it lists the entries, so its
  // head proves that it could.
  const dumped = run([reference("etcd-dump-logs")!, dataDir]);
  assert.match(dumped.stdout, /WAL entries: [1-9]\d*\n/);
  assert.match(mustRun("etcdutl", "snapshot", "status", db, "-w", "json"), /"hash"/);
  assert.match(mustRun("etcdutl", "hashkv", db, "-w", "json"), /"hash"/);
}

test("a data directory goes from real etcd to ours and back without a difference", {
  skip: missing(...NEEDED),
}, async () => {
  const folder = temporaryFolder("both-ways");
  try {
    const dataDir = join(folder.path, "data");
    const theirs = { command: [reference("etcd")!], dataDir };
    const ours = { command: OUR_ETCD, dataDir };

    let member = await startMember(theirs);
    fill(member.endpoint, "theirs");
    ctl(member.endpoint, "alarm", "list");
    const before = stateOf(member.endpoint);
    await member.stop();

    member = await startMember(ours);
    assert.deepEqual(stateOf(member.endpoint), before, "ours serves what real etcd wrote");
    fill(member.endpoint, "ours");
    ctl(member.endpoint, "defrag");
    fill(member.endpoint, "ours-again");
    const after = stateOf(member.endpoint);
    assert.equal(await member.stop(), "SIGTERM");
    checkFiles(dataDir);

    member = await startMember(theirs);
    assert.deepEqual(stateOf(member.endpoint), after, "real etcd serves what ours wrote");
    fill(member.endpoint, "theirs-again");
    const last = stateOf(member.endpoint);
    await member.stop();

    member = await startMember(ours);
    assert.deepEqual(stateOf(member.endpoint), last, "ours serves it again");
    await member.stop();
  } finally {
    folder.remove();
  }
});

test("an alarm raised by real etcd is raised in ours, and disarmed there it is gone in real etcd", {
  skip: missing(...NEEDED),
}, async () => {
  const folder = temporaryFolder("alarm");
  try {
    const dataDir = join(folder.path, "data");
    const quota = ["--quota-backend-bytes=200000"];
    let member = await startMember({ command: [reference("etcd")!], dataDir, args: quota });
    for (let i = 0; i < 20; i++)
      run([reference("etcdctl")!, `--endpoints=${member.endpoint}`, "put", `k${i}`, "x".repeat(20_000)]);
    assert.match(ctl(member.endpoint, "alarm", "list"), /NOSPACE/);
    await member.stop();

    // Health is false with the alarm, so start with the quota lifted and look at the alarm itself.
    const port = await startUnhealthy(OUR_ETCD, dataDir);
    assert.match(ctl(port.endpoint, "alarm", "list"), /NOSPACE/);
    const refused = run([reference("etcdctl")!, `--endpoints=${port.endpoint}`, "put", "a", "b"]);
    assert.match(refused.stderr, /database space exceeded/);
    ctl(port.endpoint, "alarm", "disarm");
    ctl(port.endpoint, "put", "a", "b");
    await port.stop();

    member = await startMember({ command: [reference("etcd")!], dataDir });
    assert.equal(ctl(member.endpoint, "alarm", "list"), "");
    assert.match(ctl(member.endpoint, "get", "a"), /b/);
    await member.stop();
  } finally {
    folder.remove();
  }
});

async function startUnhealthy(
  command: readonly string[],
  dataDir: string,
): Promise<{ endpoint: string; stop: () => Promise<unknown> }> {
  const { spawn } = await import("node:child_process");
  const client = `http://127.0.0.1:${await freePort()}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  const child = spawn(
    command[0]!,
    [
      ...command.slice(1),
      ...[
        "--data-dir",
        dataDir,
        "--listen-client-urls",
        client,
        "--advertise-client-urls",
        client,
        "--listen-peer-urls",
        peer,
      ],
    ],
    { stdio: "ignore" },
  );
  const endpoint = client.slice("http://".length);
  for (let i = 0; i < 500; i++) {
    const answered = await fetch(`${client}/health`)
      .then((response) => response.status)
      .catch(() => 0);
    if (answered !== 0 && run([reference("etcdctl")!, `--endpoints=${endpoint}`, "alarm", "list"]).code === 0) break;
    await delay(20);
  }
  return {
    endpoint,
    stop: () =>
      new Promise((resolve) => {
        child.once("exit", resolve);
        child.kill("SIGTERM");
      }),
  };
}

test("a snapshot of ours is restored by the real etcdutl and served by real etcd", {
  skip: missing(...NEEDED),
}, async () => {
  const folder = temporaryFolder("snapshot-ours");
  try {
    const ours = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "ours") });
    fill(ours.endpoint, "ours");
    const file = join(folder.path, "backup.db");
    ctl(ours.endpoint, "snapshot", "save", file);
    const before = stateOf(ours.endpoint);
    await ours.stop();
    const status = JSON.parse(mustRun("etcdutl", "snapshot", "status", file, "-w", "json"));
    assert.equal(status.revision, before.revision);
    assert.equal(status.version, "3.7.0");
    const restored = join(folder.path, "restored");
    const peerPort = await restore(file, restored);
    const theirs = await startMember({ command: [reference("etcd")!], dataDir: restored, peerPort });
    const after = stateOf(theirs.endpoint);
    await theirs.stop();
    assert.deepEqual({ ...after, keys: undefined }, { ...before, keys: undefined });
    assert.equal(after.keys, before.keys);
  } finally {
    folder.remove();
  }
});

test("a snapshot of real etcd, restored by the real etcdutl, is served by ours", {
  skip: missing(...NEEDED),
}, async () => {
  const folder = temporaryFolder("snapshot-theirs");
  try {
    const theirs = await startMember({ command: [reference("etcd")!], dataDir: join(folder.path, "theirs") });
    fill(theirs.endpoint, "theirs");
    const file = join(folder.path, "backup.db");
    ctl(theirs.endpoint, "snapshot", "save", file);
    const before = stateOf(theirs.endpoint);
    await theirs.stop();
    const restored = join(folder.path, "restored");
    const peerPort = await restore(file, restored);
    const ours = await startMember({ command: OUR_ETCD, dataDir: restored, peerPort });
    assert.deepEqual(stateOf(ours.endpoint), before);
    fill(ours.endpoint, "ours");
    await ours.stop();
    checkFiles(restored);
    assert.ok(existsSync(join(restored, "member/wal")) && readdirSync(join(restored, "member/wal")).length > 0);
  } finally {
    folder.remove();
  }
});
