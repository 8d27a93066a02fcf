/** A cluster's history continues into its backup, and the backup's into the clusters that it was restored from. */
import assert from "node:assert/strict";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { after, test } from "node:test";
import { findOwnBackup } from "../../../src/apps/doctor/own-backup.ts";
import { listChanges } from "../../../src/apps/inspect/changes/list-changes.ts";
import { keyHistory } from "../../../src/apps/inspect/history.ts";
import { spanScope } from "../../../src/apps/inspect/selection/scope.ts";
import { type BackedOptions, BackedSource } from "../../../src/apps/inspect/source/backed-source.ts";
import { ClusterSource } from "../../../src/apps/inspect/source/cluster-source.ts";
import { historyLimit } from "../../../src/apps/inspect/source/history-limit.ts";
import { prefixSpan } from "../../../src/apps/inspect/source/key-span.ts";
import { openSource } from "../../../src/apps/inspect/source/open-source.ts";
import { readKey } from "../../../src/apps/inspect/source/scan.ts";
import type { Source } from "../../../src/apps/inspect/source/source.ts";
import { planUndelete } from "../../../src/apps/inspect/undelete/plan.ts";
import { utf8, utf8Text } from "../../../src/base/bytes.ts";
import { withClosing } from "../../../src/base/io/closing.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { hostUrl, startEtcd } from "../../../src/start/index.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { etcdutl } from "../../support/etcdutl.ts";
import { freePort } from "../../support/free-port.ts";
import { jsonValue, TERMINATING } from "../../support/kubernetes-values.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { collect } from "../../support/source-contract.ts";
import { until } from "../../support/until.ts";

const environment = { ...processContext().environment, logger: SILENT_LOGGER };
const closers: (() => Promise<void>)[] = [];
after(async () => {
  for (const close of closers) await close();
});
const folder = scratchFolder();
const url = `file://${folder}/backup`;
const peerAddress = `127.0.0.1:${await freePort()}`;
const peerUrl = `http://${peerAddress}`;
const peerUrls = [hostUrl("http", peerAddress)];

async function start(): Promise<{ client: EtcdClient; close: () => Promise<void> }> {
  const peers = { listenPeerUrls: peerUrls, advertisePeerUrls: peerUrls, initialCluster: `a=${peerUrl}` };
  const config = { name: "a", ...peers, backupUrl: url, backupIntervalMs: 100, walSegmentBytes: 1 << 20 };
  const etcd = await startEtcd({ dataDir: join(folder, "data"), config });
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  const close = async (): Promise<void> => {
    await client.close();
    await etcd.close();
  };
  closers.push(close);
  await untilArchived(url, (await client.range("a")).header.revision);
  await until(async () => (await findOwnBackup(client)) !== undefined, "the member names its backup", 200_000);
  return { client, close };
}

// Revision 3 is left behind by a restore of revision 2. The restored cluster then deletes a key, and compacts.
const first = await start();
await first.client.put("/app/kept", "1");
await first.client.put("/app/left-behind", "2");
await untilArchived(url, 3);
await first.close();
const restore = await etcdutl("backup", "restore", url, "--member=a", `--data-dir=${folder}/data`, "--to-revision=2");
assert.equal(restore.code, 0, restore.stderr);
const { client } = await start();
// The restored cluster's own history begins at its raised revision, and the one before that never existed.
const [discarded, mistyped] = await backed({}, async (source) => {
  const cluster = new ClusterSource(client);
  const plan = (key: string) => planUndelete({ source, cluster, selection: { key: utf8(key) } });
  return [await plan("/app/left-behind"), await plan("/app/left-behimd")];
});
const written = (await client.put("/app/deleted", "3")).header.revision;
await client.delete("/app/deleted");
const compacted = (await client.put("/other", "")).header.revision;
await client.compact(compacted, { physical: true });
await untilArchived(url, compacted);

function backed<T>(options: Partial<BackedOptions>, use: (source: BackedSource) => Promise<T>): Promise<T> {
  const findBackup = () => findOwnBackup(client);
  const source = new BackedSource(new ClusterSource(client), { environment, findBackup, ...options });
  return withClosing(source, () => use(source));
}

async function versions(source: Source, key: string): Promise<string[]> {
  return (await keyHistory(source, utf8(key))).versions.map(({ type, entry }) => `${type} ${entry.modRevision}`);
}

test("an archive's history reaches to before a restore, and says what the restore left behind", async () => {
  const source = await openSource(environment, url);
  await withClosing(source, async () => {
    assert.deepEqual(await versions(source, "/app/left-behind"), ["created 3"]);
    assert.match(source.warnings.join(), /a restore left its changes after revision 2 behind/);
    assert.deepEqual(new Set((await source.timesOf!([2, 3, written])).keys()), new Set([2, 3, written]));
    assert.equal(await historyLimit(source), undefined);
  });
});

test("a list of changes crosses a compaction and a restore, and names the restore", async () => {
  const check = async (source: Source): Promise<void> => {
    const lines: string[] = [];
    const { gaps, warnings } = await listChanges(source, {
      sinceMs: 0,
      selection: { prefix: utf8("/app/") },
      scope: spanScope(prefixSpan("/app/")),
      onChange: ({ type, key, timeMs }) => lines.push(`${type} ${key}${timeMs === undefined ? " undated" : ""}`),
    });
    const created = ["kept", "left-behind", "deleted"].map((name) => `created /app/${name}`);
    assert.deepEqual([lines, gaps], [[...created, "deleted /app/deleted"], []]);
    assert.match(warnings[0]!, /restored to revision 2, which undid the listed changes up to revision 3$/);
  };
  await backed({}, check);
  const archive = await openSource(environment, url);
  await withClosing(archive, () => check(archive));
});

test("undelete finds a key that a restore discarded, without asking, and tells it from a mistyped one", async () => {
  const selection = { key: utf8("/app/left-behind") };
  const archive = await openSource(environment, url);
  const given = await withClosing(archive, () =>
    planUndelete({ source: archive, cluster: new ClusterSource(client), selection }),
  );
  const warning = "1 key(s) were not deleted, but discarded by a restore, such as /app/left-behind";
  for (const { outcome, revision, items, warnings } of [discarded, given])
    assert.deepEqual(
      [outcome, revision, items.map(({ action }) => action), warnings],
      ["found", 3, ["add"], [warning]],
    );
  assert.equal(mistyped.outcome, "nothing");
});

test("a cluster's compacted history is read from the backup that its member names", () =>
  backed({}, async (source) => {
    assert.equal(await source.count(prefixSpan("/app/")), 1);
    assert.deepEqual(source.warnings, []);
    const entries = await collect(source.entries(prefixSpan("/app/"), { revision: written }));
    assert.deepEqual(
      entries.map(({ value }) => utf8Text(value)),
      ["3", "1"],
    );
    assert.deepEqual(source.warnings, [`compacted history is read from the backup at ${url}`]);
    assert.equal(await source.count(prefixSpan("/app/"), { revision: 3 }), 2);
    assert.deepEqual(await versions(source, "/app/deleted"), [`created ${written}`, `deleted ${written + 1}`]);
    assert.deepEqual(await versions(source, "/app/left-behind"), ["created 3"]);
    assert.equal(await historyLimit(source), undefined);
  }));

test("the backup tells the cluster's revision at a time, also from before a restore and on an idle cluster", () =>
  backed({}, async (source) => {
    const times = await source.timesOf([3, compacted]);
    assert.equal(await source.revisionAt(times.get(3)!), 3);
    assert.equal(await source.revisionAt(Date.now()), compacted);
    await assert.rejects(source.revisionAt(Date.now() + 3_600_000), /is in the future/);
  }));

test("a backup that cannot be used is named with the reason, and the cluster stays readable", async () => {
  const reported = (at: string): Partial<BackedOptions> => ({ findBackup: async () => ({ url: at, history: "h" }) });
  for (const [options, hint] of [
    [{ findBackup: async () => undefined }, /^older revisions may still be in a snapshot or a backup/],
    [reported(`${folder}/on-another-machine`), /backup at \S+on-another-machine was not read: .* does not exist/],
    [reported(`s3://bucket?endpoint=${peerUrl}`), /backup at s3:.* only if you name it yourself/],
    [{ ...reported(url), url: folder }, /no continuous backup of this cluster\. The cluster backs up to file:\S+$/],
  ] as const) {
    await backed(options, async (source) => {
      assert.deepEqual(await versions(source, "/app/kept"), ["created 2"]);
      await assert.rejects(readKey(source, utf8("/app/deleted"), { revision: written }), { kind: "Compacted" });
      await assert.rejects(source.revisionAt(0), /a cluster records no times/);
      const limit = await historyLimit(source);
      assert.equal(limit?.message, `history before revision ${compacted} was compacted`);
      assert.match(limit.hint, hint);
    });
  }
});

test("undelete searches the backup for a listed namespace, and for one that was created again", async () => {
  const lose = async (name: string): Promise<void> => {
    const [own, inside] = [`/registry/namespaces/${name}`, `/registry/configmaps/${name}/old`];
    await client.put(own, jsonValue(`Namespace/${name}`));
    await client.put(inside, jsonValue("ConfigMap/old"));
    await client.put(own, jsonValue(`Namespace/${name}`, TERMINATING));
    for (const key of [inside, own]) await client.delete(key);
  };
  const readings = (...namespaces: string[]): Promise<string[]> =>
    backed({}, async (source) => {
      const plan = await planUndelete({
        source,
        cluster: new ClusterSource(client),
        selection: { objects: { namespaces } },
      });
      return plan.readings.map(({ examples }) => examples.find((key) => key.includes("configmaps"))!.slice(21));
    });
  await lose("shop");
  const { revision } = (await client.put("/other", "")).header;
  await untilArchived(url, revision);
  await client.compact(revision);
  await lose("late");
  assert.deepEqual((await readings("shop", "late")).slice(0, 2), ["late/old", "shop/old"]);
  await client.put("/registry/namespaces/shop", jsonValue("Namespace/shop", { uid: "new" }));
  await client.put("/registry/configmaps/shop/new", jsonValue("ConfigMap/new"));
  await client.delete("/registry/configmaps/shop/new");
  assert.deepEqual(await readings("shop"), ["shop/new", "shop/old"]);
});

test("undelete finds in the backup what a namespace lost before the compaction", async () => {
  const keys = ["configmaps/cafe/a", "configmaps/cafe/b", "secrets/cafe/a", "namespaces/cafe"];
  for (const key of keys) await client.put(`/registry/${key}`, jsonValue(`Object/${key.replaceAll("/", "-")}`));
  for (const folder of ["configmaps", "secrets"]) await client.delete({ prefix: `/registry/${folder}/cafe/` });
  for (const _ of keys) await client.put("/other", "");
  const { revision } = (await client.delete("/registry/namespaces/cafe")).header;
  const selection = { objects: { namespaces: ["cafe"] } };
  const readings = (): Promise<number[]> =>
    backed({}, async (source) =>
      (await planUndelete({ source, cluster: new ClusterSource(client), selection })).readings.map(
        ({ count }) => count,
      ),
    );
  await untilArchived(url, revision);
  assert.deepEqual(await readings(), [1, 4]);
  await client.compact(revision - 2);
  assert.deepEqual(await readings(), [1, 4]);
});

test("undelete asks before it restores from a backup that ends before the deletion", async () => {
  await untilArchived(url, (await client.put("/stale/a", "old")).header.revision);
  await cp(`${folder}/backup`, `${folder}/stalled`, { recursive: true });
  await client.put("/stale/a", "new");
  await client.delete("/stale/a");
  await client.compact((await client.put("/other", "")).header.revision);
  const plan = await backed({ url: `file://${folder}/stalled` }, (source) =>
    planUndelete({ source, cluster: new ClusterSource(client), selection: { prefix: utf8("/stale/") } }),
  );
  assert.equal(plan.outcome, "ambiguous");
  assert.match(plan.warnings.join(), /no history covers the revisions between .* may be outdated/);
});

test("a revision that was compacted before its upload is waited for", async () => {
  const { revision } = (await client.put("/app/brief", "4")).header;
  await client.compact((await client.delete("/app/brief")).header.revision, { physical: true });
  // This clock never reaches the end of the wait, so a slow upload cannot fail the test.
  const clock = new Proxy(environment.clock, {
    get: (real, name) => (name === "now" ? () => 0 : Reflect.get(real, name).bind(real)),
  });
  const entry = await backed({ environment: { ...environment, clock } }, (source) =>
    readKey(source, utf8("/app/brief"), { revision }),
  );
  assert.equal(utf8Text(entry!.value), "4");
});

test("after a restore that keeps the revision, the backup history with the discarded changes is named", async () => {
  const earlier = (await findOwnBackup(client))!.history;
  await closers.at(-1)!();
  const flags = ["--member=a", `--data-dir=${folder}/data`, `--to-revision=${written}`, "--bump-revision=0"];
  assert.equal((await etcdutl("backup", "restore", url, ...flags)).code, 0);
  const { client: again } = await start();
  const source = new BackedSource(new ClusterSource(again), { environment, findBackup: () => findOwnBackup(again) });
  const limit = await withClosing(source, () => source.otherHistories());
  assert.match(limit!.hint, new RegExp(`--from and --history: .*${earlier}`));
});
