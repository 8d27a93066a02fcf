/**
 * A small tmpfs fills up while a member runs. Writes are refused with NOSPACE, reads and watches continue, and writes
 * resume once there is free space. No acknowledged write is lost. `test/sim/disk-faults.test.ts` tests every operation
 * on the simulated disk.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { existsSync, rmSync, statfsSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { SEGMENT_BYTES } from "../../../src/etcd/disk/wal/wal-options.ts";
import { type Etcd, startEtcd } from "../../../src/start/index.ts";
import { text64 } from "../../support/gateway-client.ts";
import { http1 } from "../../support/http-client.ts";
import { repository } from "../../support/repository.ts";
import { fill, smallFileSystem } from "../../support/small-file-system.ts";
import { until } from "../../support/until.ts";

interface Answer {
  readonly status: number;
  readonly message?: string;
  readonly count?: string;
}

async function call(etcd: Etcd, path: string, body: object): Promise<Answer> {
  const answer = await http1(etcd.clientUrl + path, { body: JSON.stringify(body) });
  return { status: answer.status, ...(JSON.parse(answer.body) as object) };
}

const put = (etcd: Etcd, key: number): Promise<Answer> =>
  call(etcd, "/v3/kv/put", { key: text64(`k${key}`), value: text64("v".repeat(20_000)) });

async function count(etcd: Etcd, serializable: boolean): Promise<number> {
  const request = { key: text64("k"), range_end: text64("l"), count_only: true, serializable };
  const answer = await call(etcd, "/v3/kv/range", request);
  assert.equal(answer.status, 200, answer.message);
  // JSON leaves out a zero.
  return Number(answer.count ?? 0);
}

/** What operators look at: /health, the alarms in the responses of Status and Alarm, and the metric. */
async function told(etcd: Etcd): Promise<unknown> {
  const health = await http1(`${etcd.clientUrl}/health`);
  const excluded = await http1(`${etcd.clientUrl}/health?exclude=NOSPACE`);
  const status = (await call(etcd, "/v3/maintenance/status", {})) as { errors?: readonly string[] };
  const { alarms } = (await call(etcd, "/v3/maintenance/alarm", {})) as { alarms?: readonly { alarm: string }[] };
  const { body } = await http1(`${etcd.clientUrl}/metrics`);
  return {
    health: [health.status, health.body.trim(), excluded.status],
    errors: status.errors?.map((error) => error.replace(/^memberID:\d+ /, "")),
    alarms: alarms?.map(({ alarm }) => alarm),
    metric: /^etcd_debugging_server_alarms\{alarm_type="(\w+)"/m.exec(body)?.[1],
  };
}

function isNextSegmentReserved({ dataDir }: Etcd): boolean {
  return statSync(join(dataDir, "member/wal/0.tmp"), { throwIfNoEntry: false })?.size === SEGMENT_BYTES;
}

// Two segments of the log are reserved, 64 MB each.
const disk = smallFileSystem(160);
const SKIP = typeof disk === "string" ? disk : false;

test("a disk that fills while running refuses writes with NOSPACE, reads go on, and it recovers", {
  skip: SKIP,
  timeout: 120_000,
}, async () => {
  assert.ok(typeof disk === "object");
  const options = { dataDir: join(disk.path, "data") };
  const ballast = join(disk.path, "ballast");
  try {
    let etcd = await startEtcd(options);
    let written = 0;
    try {
      for (; written < 60; written++) assert.equal((await put(etcd, written)).status, 200);
      // A reservation that runs into the ballast fails and frees what it had taken: the disk would not stay full.
      await until(() => isNextSegmentReserved(etcd), "the next segment of the log is reserved");
      fill(ballast);
      assert.ok(statfsSync(disk.path).bavail * 4096 < 65536, "the disk is full");
      let refusal: Answer | undefined;
      for (let i = 0; i < 2000 && refusal === undefined; i++) {
        const answer = await put(etcd, written);
        if (answer.status === 200) written++;
        else refusal = answer;
      }
      assert.deepEqual([refusal?.status, refusal?.message], [429, "etcdserver: mvcc: database space exceeded"]);
      assert.equal((await call(etcd, "/v3/lease/grant", { TTL: 60 })).status, 429);
      for (let i = 0; i < 5; i++) {
        assert.notEqual((await put(etcd, written)).status, 200);
        assert.equal(await count(etcd, true), written);
        assert.equal(await count(etcd, false), written);
      }
      // Lists beyond 1 MiB are read from a pinned transaction, and nothing can be committed.
      const list = { key: text64("k"), range_end: text64("l") };
      assert.equal((await call(etcd, "/v3/kv/range", list)).count, String(written));
      assert.equal((await call(etcd, "/v3/maintenance/hashkv", {})).status, 200);
      assert.equal((await call(etcd, "/v3/maintenance/hash", {})).status, 200);
      const saved = await http1(`${etcd.clientUrl}/v3/maintenance/snapshot`, { body: "{}" });
      assert.match(saved.body, /^\{"result":\{/);
      // A full disk rejects neither deletions, which free space, nor reads.
      assert.equal((await call(etcd, "/v3/maintenance/status", {})).status, 200);
      assert.deepEqual(await told(etcd), {
        health: [503, '{"health":"false","reason":"ALARM NOSPACE"}', 200],
        errors: ["alarm:NOSPACE"],
        alarms: ["NOSPACE"],
        metric: "NOSPACE",
      });
      rmSync(ballast);
      let accepted = false;
      for (let i = 0; i < 100 && !accepted; i++) {
        accepted = (await put(etcd, written)).status === 200;
        if (!accepted) await delay(100);
      }
      assert.ok(accepted, "writes are accepted again");
      written++;
      const well = {
        health: [200, '{"health":"true","reason":""}', 200],
        errors: undefined,
        alarms: undefined,
        metric: undefined,
      };
      assert.deepEqual(await told(etcd), well);
      for (let i = 0; i < 20; i++, written++) assert.equal((await put(etcd, written)).status, 200);
      assert.equal(await count(etcd, false), written);
    } finally {
      await etcd.close();
    }
    etcd = await startEtcd(options);
    try {
      assert.equal(await count(etcd, false), written);
    } finally {
      await etcd.close();
    }
  } finally {
    disk.remove();
  }
});

test("a member whose disk is full stops and starts", { skip: SKIP, timeout: 60_000 }, async (t) => {
  // Only one WAL segment fits. A preallocated second one would free its space for the database when the WAL is closed.
  const small = smallFileSystem(70);
  assert.ok(typeof small === "object");
  t.after(small.remove);
  const options = { dataDir: join(small.path, "data") };
  let written = 0;
  {
    await using first = await startEtcd(options);
    // The next put may be refused already, if a commit meets the full disk before it.
    assert.equal((await put(first, written++)).status, 200);
    fill(join(small.path, "ballast"));
    while ((await put(first, written)).status === 200) written++;
  }
  await using etcd = await startEtcd(options);
  assert.equal(await count(etcd, false), written);
});

test("a member starts where no file can be created, as on a full XFS", { timeout: 60_000 }, async (t) => {
  const small = smallFileSystem(160);
  if (typeof small === "string") return t.skip(small);
  t.after(small.remove);
  const options = { dataDir: join(small.path, "data") };
  const first = await startEtcd(options);
  await put(first, 0);
  await first.close();
  const { files, ffree } = statfsSync(small.path);
  execFileSync("mount", ["-o", `remount,nr_inodes=${files - ffree}`, small.path]);
  await using etcd = await startEtcd(options);
  assert.equal(await count(etcd, false), 1);
});

test("a snapshot that does not fit on the disk fails with the name of its file", {
  skip: existsSync("/dev/full") ? false : "this system has no /dev/full",
}, async () => {
  await using etcd = await startEtcd();
  const path = join(etcd.dataDir, "saved.db");
  symlinkSync("/dev/full", `${path}.part`);
  const args = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`, "snapshot", "save", path];
  const etcdctl = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "pipe"] });
  const stderr = await text(etcdctl.stderr);
  assert.ok(stderr.includes(`could not write snapshot: write ${path}.part: no space left on device`), stderr);
  assert.equal(existsSync(path), false);
});
