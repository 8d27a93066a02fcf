import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import { keyHistory } from "../../../src/apps/inspect/history.ts";
import { ClusterSource } from "../../../src/apps/inspect/source/cluster-source.ts";
import { ALL_KEYS } from "../../../src/apps/inspect/source/key-span.ts";
import { type OpenOptions, openSource } from "../../../src/apps/inspect/source/open-source.ts";
import type { Source } from "../../../src/apps/inspect/source/source.ts";
import { spaceUsage } from "../../../src/apps/inspect/space-usage.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { withClosing } from "../../../src/base/io/closing.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { archivedTimes } from "../../support/archived-times.ts";
import { checkSource, collect, writeHistory } from "../../support/source-contract.ts";

const folder = mkdtempSync(join(tmpdir(), "sources-"));
const dataDir = join(folder, "data");
const backupUrl = `file://${folder}/backup`;
const etcd = await startEtcd({ dataDir, config: { backupUrl, walSegmentBytes: 1 << 20 } });
const client = new EtcdClient({ endpoints: etcd.clientUrl });
after(async () => {
  await client.close();
  await etcd.close();
  rmSync(folder, { recursive: true });
});
await untilArchived(backupUrl, 1);
const emptyDatabase = Buffer.concat(await collect(client.maintenance.snapshot())).subarray(0, -32);
const history = await writeHistory(client);
const snapshot = Buffer.concat(await collect(client.maintenance.snapshot()));

async function withSource(
  location: string,
  use: (source: Source) => Promise<unknown>,
  options?: OpenOptions,
): Promise<void> {
  const source = await openSource({ ...processContext().environment, logger: SILENT_LOGGER }, location, options);
  await withClosing(source, () => use(source));
}

function saved(name: string, bytes: Uint8Array): string {
  writeFileSync(join(folder, name), bytes);
  return join(folder, name);
}

test("a live cluster is a source", () => checkSource(new ClusterSource(client), history));

test("a snapshot is a source, also compressed", async () => {
  for (const bytes of [snapshot, gzipSync(snapshot)]) {
    await withSource(saved("snapshot", bytes), (source) => checkSource(source, history));
    assert.deepEqual(readFileSync(join(folder, "snapshot")), bytes);
  }
});

test("a snapshot that fails a checksum is read only with --salvage", async () => {
  const wrongHash = Buffer.concat([snapshot.subarray(0, -32), Buffer.alloc(32)]);
  // A copy of a member's database has no SHA-256.
  const wrongMeta = Buffer.from(snapshot.subarray(0, -32)).fill(7, 4096 + 64, 4096 + 72);
  for (const [bytes, message] of [
    [wrongHash, /does not match its checksum/],
    [gzipSync(wrongHash), /does not match its checksum/],
    [wrongMeta, /a meta page is damaged/],
  ] as const) {
    await assert.rejects(withSource(saved("damaged", bytes), spaceUsage), { message, hint: /--salvage/ });
    const isRead = async (source: Source) => assert.ok((await source.count(ALL_KEYS)) > 0);
    await withSource(saved("damaged", bytes), isRead, { salvage: { reportPath: "" } });
  }
});

test("the cluster's own archive provides the times of its revisions, and another cluster's does not", async () => {
  const { revision } = (await client.range("a")).header;
  await untilArchived(backupUrl, revision);
  const times = await archivedTimes(client, backupUrl, [2, revision, revision + 1]);
  assert.deepEqual(new Set(times.keys()), new Set([2, revision]));
  await withSource(backupUrl, async (source) => assert.deepEqual(times, await source.timesOf!([2, revision])));
  const stranger = await startEtcd({ config: { initialClusterToken: "other" } });
  await withClosing(stranger, async () => {
    const other = new EtcdClient({ endpoints: stranger.clientUrl });
    await withClosing(other, () => assert.rejects(archivedTimes(other, backupUrl, [2]), /no continuous backup/));
  });
});

test("an archive is a source that has times and the compacted history", async () => {
  const { key, revision } = history.changes[0]!;
  await untilArchived(backupUrl, history.changes.at(-1)!.revision);
  await withSource(backupUrl, async (source) => {
    await checkSource(source, { ...history, compactRevision: 0 });
    const { timeMs } = (await keyHistory(source, Buffer.from(key, "latin1"))).versions[0]!;
    assert.ok(timeMs !== undefined);
    await withSource(backupUrl, async (then) => assert.ok((await then.view(ALL_KEYS)).revision >= revision), {
      timeMs,
    });
    await withSource(backupUrl, async (then) => assert.ok((await then.view(ALL_KEYS)).revision < revision), {
      timeMs: timeMs - 1,
    });
  });
});

test("a stopped data directory is a source, with the writes that only its WAL has, and stays unchanged", async () => {
  await assert.rejects(withSource(dataDir, spaceUsage), /is in use/);
  await etcd.close();
  await withSource(dataDir, (source) => checkSource(source, history));
  const crashed = join(folder, "crashed");
  cpSync(dataDir, crashed, { recursive: true });
  writeFileSync(join(crashed, "member/snap/db"), emptyDatabase);
  const listing = (): unknown =>
    readdirSync(crashed, { recursive: true, encoding: "utf8" }).map((name) => [
      name,
      statSync(`${crashed}/${name}`).mtimeMs,
    ]);
  const before = listing();
  await withSource(crashed, (source) => checkSource(source, history));
  assert.deepEqual(listing(), before);
});

test("du stays exact with more groups than it keeps open", async () => {
  const keys = ["/0", ...Array.from({ length: 25_000 }, (_, i) => [`/g${i}/a`, `/g${i}/b`]).flat(), "/z"].sort();
  const source: Pick<Source, "view" | "sizes"> = {
    view: async (span) => ({ revision: 1, spans: [span], isPartial: false }),
    async *sizes() {
      for (const key of keys)
        yield { key: utf8(key), bytes: Number(/g(\d+)/.exec(key)?.[1] ?? 30_000) + 1, historyBytes: 0 };
    },
  };
  const { groups, others } = await spaceUsage(source as Source, { groupsMax: 2 });
  assert.deepEqual(
    groups.map(({ name, bytes }) => [name, bytes]),
    [
      ["/", 60_002],
      ["/g24999/", 50_000],
    ],
  );
  assert.equal(others.keys, keys.length - 4);
});
