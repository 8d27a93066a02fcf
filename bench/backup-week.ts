/**
 * A week of continuous backup at 30 ms a request: its objects, the commands that list it, cost, loss and takeover.
 *
 *   npm run bench -- backup-week [--writes 100] [--segment-bytes 50000] [--seconds 80]
 *
 * The week is synthetic: 604,800 segment names, grouped by the members' own merge planner. Cost, loss and takeover are
 * measured on three real members from their second minute on. They list less later, and merge every five minutes.
 */

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import type { StoredSegment } from "../src/backup/archive/archive.ts";
import { seal } from "../src/backup/archive/envelope.ts";
import { sealMerged } from "../src/backup/archive/merged-segment.ts";
import {
  mergedWriterId,
  type Point,
  parseSegmentKey,
  type SegmentName,
  segmentKey,
} from "../src/backup/archive/object-names.ts";
import { openArchive } from "../src/backup/open-archive.ts";
import { planRestore } from "../src/backup/restore/restore-plan.ts";
import { StoreWriter } from "../src/backup/writer/archive-writer.ts";
import { planMerges } from "../src/backup/writer/merge-plan.ts";
import { EMPTY_BYTES } from "../src/base/bytes.ts";
import { withTemporaryDirectory } from "../src/io/node/temporary-directory.ts";
import { BACKUP_TUNING } from "../src/server/jobs/backup/backup-tuning.ts";
import { MemoryStore } from "../test/backup/memory-store.ts";
import { type SlowBucket, slowBucket } from "../test/backup/slow-bucket.ts";
import { freePort } from "../test/support/free-port.ts";

const { values: options } = parseArgs({
  options: {
    writes: { type: "string", default: "100" },
    "segment-bytes": { type: "string", default: "50000" },
    seconds: { type: "string", default: "80" },
  },
});
const WEEK_SECONDS = 604_800;
const WRITES = Number(options.writes);
const HISTORY = "20270101T000000Z-c1-log-00000001";
const START_MS = Date.now() - 1000 * WEEK_SECONDS;
const TARGET = pointAt(WEEK_SECONDS / 2 + 77);

function pointAt(second: number): Point {
  return { index: 1 + WRITES * second, timeMs: START_MS + 1000 * second, revision: 1 + WRITES * second };
}

/** Only the merged segment with the target has contents. */
async function writeWeek(objects: Map<string, Uint8Array>): Promise<void> {
  const { baseMs, baseEntries, baseLogBytes, mergeSegments, mergeBytes } = BACKUP_TUNING;
  const bytes = Number(options["segment-bytes"]);
  const writer = new StoreWriter(new MemoryStore(objects));
  const baseSeconds = Math.ceil(Math.min(baseMs / 1000, baseEntries / WRITES, baseLogBytes / bytes));
  for (let second = 0; second < WEEK_SECONDS; second += baseSeconds) {
    await writer.beginBase(HISTORY, { ...pointAt(second), writer: "1.1", databaseBytes: 0 });
    await writer.finishBase({
      revision: pointAt(second).revision,
      anchor: "0",
      etcdVersion: "3.7.1",
      runMs: 1000 * second,
    });
  }
  const common = { startIndex: 1, anchor: "0123456789abcdef", writer: "1.1", isRestorable: true, key: "", bytes };
  const names = Array.from(
    { length: WEEK_SECONDS },
    (_, i): StoredSegment => Object.assign(pointAt(i + 1), common, { afterIndex: pointAt(i).index }),
  );
  const sealed = (name: StoredSegment) => {
    const key = segmentKey(HISTORY, name);
    return {
      ...name,
      key,
      sealed: seal({ key, etcdVersion: "3.7.1", isEncrypted: false, marks: [name] }, new Uint8Array(bytes)),
    };
  };
  const unmerged = new Set(names);
  for (const group of planMerges(names, { segmentsMax: mergeSegments, bytesMax: mergeBytes }, 2 * mergeSegments)
    .groups) {
    const last = group.at(-1)!;
    const { afterIndex } = group[0]!;
    const key = segmentKey(HISTORY, { ...last, afterIndex, writer: mergedWriterId(last, "1.1") });
    objects.set(
      key,
      afterIndex <= TARGET.index && TARGET.index < last.index ? sealMerged(key, group.map(sealed)) : EMPTY_BYTES,
    );
    for (const name of group) unmerged.delete(name);
  }
  for (const name of unmerged) objects.set(segmentKey(HISTORY, name), EMPTY_BYTES);
}

async function timed(title: string, target: string, work: () => Promise<void>): Promise<void> {
  const startMs = performance.now();
  await work();
  console.log(`${title}: ${((performance.now() - startMs) / 1000).toFixed(1)} s (target: ${target})`);
}

/** Whatever the exit code: doctor's is not 0, because the week is of another cluster. */
async function outputOf(program: string, args: readonly string[]): Promise<string> {
  const run = promisify(execFile)(process.execPath, [`dist/cli/${program}.js`, ...args]);
  return (await run.catch((error: { stdout: string }) => error)).stdout;
}

async function measureWeek(url: string, endpoint: string): Promise<void> {
  await timed("list", "under 5", async () =>
    assert.match(await outputOf("etcdutl", ["backup", "list", url]), /restorable .*\)\n$/),
  );
  await timed("doctor", "under 5", async () =>
    assert.match(
      await outputOf("etcdctl", ["doctor", `--endpoints=${endpoint}`, `--backup-url=${url}`]),
      /no backup has succeeded/,
    ),
  );
  for (const [title, target, point] of [
    ["the newest state", {}, pointAt(WEEK_SECONDS)],
    ["a time", { timeMs: TARGET.timeMs + 1 }, TARGET],
  ] as const)
    await timed(`planning a restore of ${title}`, "under 5", async () => {
      const archive = await openArchive(url);
      assert.deepEqual((await planRestore(archive, target).finally(() => archive.close())).point, point);
    });
}

function lastUploaded(objects: Map<string, Uint8Array>): SegmentName {
  const key = [...objects.keys()].findLast((each) => each.endsWith(".seg"))!;
  return parseSegmentKey(key.split("/")[1]!, key)!;
}

async function measureCost({ objects, requests }: SlowBucket): Promise<void> {
  const seconds = Number(options.seconds);
  requests.length = 0;
  let lagMs = 0;
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; await sleep(10))
    lagMs = Math.max(lagMs, Date.now() - lastUploaded(objects).timeMs);
  const [puts = 0, lists = 0] = [/PUT|POST/, /LIST/].map((kind) => requests.filter((each) => kind.test(each)).length);
  const dollars = ((puts + lists) / seconds) * 30 * 86_400 * 5e-6;
  console.log(
    `${puts} PUTs and ${lists} LISTs in ${seconds} s: $${dollars.toFixed(2)} in 30 days (target: at most 16)`,
  );
  console.log(`most that a disaster would have lost: ${(lagMs / 1000).toFixed(1)} s (target: at most 2)`);
}

await using week = await slowBucket();
await using live = await slowBucket();
await writeWeek(week.objects);
console.log(`objects of a week: ${week.objects.size} (target: at most 10000)`);
const urls: { client: string; peer: string }[] = [];
while (urls.length < 3)
  urls.push({ client: `http://127.0.0.1:${await freePort()}`, peer: `http://127.0.0.1:${await freePort()}` });
await withTemporaryDirectory(async (directory) => {
  const members = urls.map(({ client, peer }, i) =>
    spawn(
      process.execPath,
      [
        "dist/cli/etcd.js",
        ...[`--name=m${i}`, `--data-dir=${directory}/m${i}`, "--log-level=error", `--backup-url=${live.url}`],
        ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`],
        `--initial-advertise-peer-urls=${peer}`,
        `--initial-cluster=${urls.map((each, n) => `m${n}=${each.peer}`).join()}`,
      ],
      { stdio: ["ignore", "ignore", "inherit"] },
    ),
  );
  const exits = members.map((member) => once(member, "exit"));
  let puts = 0;
  const load = setInterval(() => {
    const put = fetch(`${urls[puts++ % 3]!.client}/v3/kv/put`, { method: "POST", body: '{"key":"aw=="}' });
    // Puts fail while members start, and on the frozen one.
    put.then((response) => response.text()).catch(() => undefined);
  }, 50);
  try {
    await Promise.all([sleep(60_000), sleep(20_000).then(() => measureWeek(week.url, urls[0]!.client))]);
    await measureCost(live);
    const metrics = await Promise.all(urls.map(async ({ client }) => await (await fetch(`${client}/metrics`)).text()));
    const { writer } = lastUploaded(live.objects);
    // Its connections stay open, as after a power cut, which takes longer to notice than a kill.
    members[metrics.findIndex((text) => /^etcd_ts_backup_is_shipping 1/m.test(text))]!.kill("SIGSTOP");
    await timed("takeover from a frozen shipper", "at most 10", async () => {
      for (let i = 0; lastUploaded(live.objects).writer === writer; i++, await sleep(10))
        assert.ok(i < 6000, "no takeover");
    });
  } finally {
    clearInterval(load);
    for (const member of members) member.kill("SIGKILL");
    await Promise.all(exits);
  }
});
