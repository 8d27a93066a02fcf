/** The life of an archive on each real store: check, shipping with merging and encryption, restore and prune. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { S3 } from "@aws-sdk/client-s3";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { parseArchiveUrl, ROOT, type S3Location } from "../../src/etcd/member/config/archive-url.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { isMerged } from "../../src/recovery/backup/archive/object-names.ts";
import { AzureStore } from "../../src/recovery/backup/store/azure-store.ts";
import type { ObjectStore } from "../../src/recovery/backup/store/object-store.ts";
import { s3Agents } from "../../src/recovery/backup/store/s3-agents.ts";
import { S3Store } from "../../src/recovery/backup/store/s3-store.ts";
import { startEtcd } from "../../src/start/index.ts";
import { ACCESS_KEY, SECRET_KEY } from "../recovery/test-credentials.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { extended } from "../support/variants.ts";
import { archived, backup } from "./archived.ts";
import { startAzurite } from "./azurite.ts";
import { startMinio } from "./minio.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { absent, eventually, missing, OUR_ETCD } from "./reference.ts";
import { startRclone, startSeaweedFs } from "./s3-servers.ts";

function locationOf(url: string): S3Location {
  const parsed = parseArchiveUrl(url);
  assert.ok(parsed.ok && parsed.location.kind === "s3");
  return parsed.location;
}

/** With small pages, a short archive needs continued listings. */
function openWithSmallPages(url: string): Promise<ObjectStore> {
  const parsed = parseArchiveUrl(url);
  return parsed.ok && parsed.location.kind === "azure"
    ? AzureStore.open(parsed.location, { pageKeysMax: 4 })
    : S3Store.open(locationOf(url), { pageKeysMax: 4 });
}

/** Three members take new keys until segments have been merged, and stop. Returns the keys. */
async function shipUntilMerged(url: string, flags: readonly string[]) {
  const ours = [...OUR_ETCD, `--backup-url=${url}`, "--backup-interval=100ms", "--backup-retention=200s", ...flags];
  const cluster = await ProcessCluster.start(["ours", "ours", "ours"], { ours });
  try {
    await using client = new EtcdClient({ endpoints: cluster.endpoints });
    await archived(url, 1);
    let count = 0;
    const putAndLook = async (): Promise<true | undefined> => {
      await client.put(`/${++count}`, `value ${count}`);
      return cluster.members.some((member) => cluster.log(member).includes("merged backup segments")) || undefined;
    };
    await eventually("segments are merged", putAndLook, 120_000);
    const { kvs } = await client.range({ prefix: "/" });
    await archived(url, Math.max(...kvs.map(({ modRevision }) => modRevision)));
    for (const member of cluster.members) await cluster.stop(member, "SIGTERM");
    return kvs;
  } finally {
    await cluster.close();
  }
}

for (const [name, program, start] of [
  ["MinIO", "minio", startMinio],
  ...extended(["SeaweedFS", "weed", startSeaweedFs]),
  ["rclone", "rclone", startRclone],
  ["Azurite", "azurite-blob", startAzurite],
] as const) {
  const options = { skip: absent(program) || missing("etcdctl"), timeout: 300_000 };
  test(`${name} passes the check, and its merged and encrypted archive is restored and pruned`, options, async (t) => {
    await using server = await start();
    const { url } = server;
    const store = await openWithSmallPages(url);
    t.after(() => store.close());
    assert.doesNotMatch(await backup("check", url), /warning/);
    assert.deepEqual(await store.folders(""), []);

    const folder = scratchFolder(t);
    const key = await generateIdentity();
    writeFileSync(`${folder}/key`, key);
    const identity = `--identity=${folder}/key`;
    const kvs = await shipUntilMerged(url, [`--backup-recipient=${await identityToRecipient(key)}`]);
    const [history] = JSON.parse(await backup("list", url, "-w=json")).heads as [string];
    const segments = [];
    for await (const segment of new Archive(store).segments(history, { index: 0, timeMs: 0 })) segments.push(segment);
    const merged = segments.findLast(isMerged);
    assert.ok(merged !== undefined);
    await assert.rejects(backup("restore", url, `--output=${folder}/db`), /encrypted/);
    assert.match(await backup("verify", url, "--replay", identity), /^OK: .* replay/m);
    const { bases } = await new Archive(store).bases(history);
    const inside = Math.max(bases[0]!.revision, merged.revision - 3);
    const target = [`--history=${history}`, `--to-revision=${inside}`];
    const rewound = await backup("restore", url, identity, `--output=${folder}/db`, ...target);
    assert.match(rewound, new RegExp(`revision ${inside}\\)`));

    await backup("restore", url, identity, `--data-dir=${folder}/data`);
    {
      const config = { backupUrl: url, backupRecipients: [await identityToRecipient(key)] };
      await using etcd = await startEtcd({ dataDir: `${folder}/data`, config });
      await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
      assert.deepEqual((await client.range({ prefix: "/" })).kvs, kvs);
      const { histories } = await archived(url, 1e9);
      // At its new address the cluster could be a test copy, so its backup history replaces the old one only after
      // `backup choose`.
      await backup("choose", url, `--history=${histories.at(-1)!.id}`);
    }
    assert.match(await backup("prune", url, "--yes", `--history=${history}`), new RegExp(`^remove +${history}`, "m"));
    assert.equal((await store.folders(ROOT)).includes(history), false);
    await backup("verify", url);
  });
}

test("the check warns of a MinIO bucket with Object Lock, and leaves no version", {
  skip: absent("minio"),
}, async (t) => {
  await using minio = await startMinio();
  const location = locationOf(minio.url);
  const admin = new S3({
    endpoint: location.endpoint!,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: { accessKeyId: ACCESS_KEY, secretAccessKey: SECRET_KEY },
    requestHandler: (await s3Agents(location.caFile, {})).store,
  });
  t.after(() => admin.destroy());
  await admin.createBucket({ Bucket: "locked", ObjectLockEnabledForBucket: true });
  assert.match(
    await backup("check", minio.url.replace("bucket", "locked")),
    /warning: the bucket has versioning.*\nOK/,
  );
  const { Versions = [], DeleteMarkers = [] } = await admin.listObjectVersions({ Bucket: "locked" });
  assert.deepEqual([...Versions, ...DeleteMarkers], []);
});
