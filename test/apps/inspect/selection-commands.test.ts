/** The Kubernetes selection and the spellings of a moment, in the built etcdctl, on a member that ships a backup. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { after, test } from "node:test";
import { findOwnBackup } from "../../../src/apps/doctor/own-backup.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { archivedTimes } from "../../support/archived-times.ts";
import { etcdutl } from "../../support/etcdutl.ts";
import { jsonValue } from "../../support/kubernetes-values.ts";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { until } from "../../support/until.ts";

after(async () => {
  await client.close();
  await etcd.close();
});
const folder = scratchFolder();
const url = `file://${folder}/backup`;
const config = { backupUrl: url, backupIntervalMs: 100, walSegmentBytes: 1 << 20 };
const etcd = await startEtcd({ dataDir: join(folder, "data"), config });
const client = new EtcdClient({ endpoints: etcd.clientUrl });
const PATHS = ["configmaps/shop/web", "deployments/shop/web", "deployments/shop2/web"];

/** Resolves to stdout and stderr, and expects this exit code. */
async function etcdctl(line: string, code = 0): Promise<string> {
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`, "--command-timeout=60s"];
  const [status, output] = await new Promise<[unknown, string]>((resolve) => {
    const args = [...program, ...line.split(" ")];
    execFile(process.execPath, args, (error, stdout, stderr) => resolve([error?.code ?? 0, stdout + stderr]));
  });
  assert.equal(status, code, `${line}: ${output}`);
  return output;
}

async function writeAll(state: string): Promise<number> {
  for (const path of PATHS)
    await client.put(`/registry/${path}`, jsonValue("Any/web", { labels: { app: "web" } }, { state }));
  const { revision } = (await client.put("/registry/secrets/shop/web", `k8s:enc:aescbc:v1:key1:${state}`)).header;
  await untilArchived(url, revision);
  return revision;
}

await untilArchived(url, (await client.put("/registry/namespaces/shop", jsonValue("Namespace/shop"))).header.revision);
await until(async () => (await findOwnBackup(client)) !== undefined, "the member names its backup", 200_000);
const good = await writeAll("good");
const goodMs = (await archivedTimes(client, url, [good])).get(good)!;
await until(() => Date.now() > goodMs + 1, "later writes have a later time");
const at = `--at ${new Date(goodMs).toISOString()}`;
await client.compact(await writeAll("bad"), { physical: true });

test("diff and history take the selection and a time, and fail if labels cannot be read", async () => {
  assert.match(
    await etcdctl(`diff -n shop -l app=web --keys-only ${at}`, 1),
    /^changed \S+configmaps\/shop\/web\nchanged \S+deployments\/shop\/web\n0 added, 2 changed.*secrets\/shop\/web is left out: .* encrypted\nError: the labels of 1 object/s,
  );
  const history = await etcdctl(`history -A -l app=web --exclude-kind secret,cm --exclude-namespace shop2 ${at}`);
  assert.deepEqual(history.match(/(?<=^revision \d+: )\w+ \S+/gm), ["created /registry/deployments/shop/web"]);
});

test("a selection that is empty, mixed or matches nothing fails, and a listed name without a match is named", async () => {
  for (const [line, code, message] of [
    [`revert -n shpo ${at} --yes`, 1, /no object matches namespace shpo at revision/],
    [`diff --kind deploy -l app=wbe --rev ${good}`, 1, /no object matches kind deploy, labels app=wbe/],
    [
      `diff -n shop,shpo,shop2 --kind deploy --rev ${good}`,
      0,
      /^(?!.*matches namespace shop).*matches namespace shpo/s,
    ],
    ["history --name gone", 1, /no object matches name gone in the retained history/],
    [`revert --namespace= --kind deploy --rev ${good} --yes`, 128, /--namespace is empty/],
    [`revert /registry/ --prefix --kind deploy --rev ${good}`, 128, /--kind takes no key and no --prefix/],
    [`revert -l app=web -l tier=db --rev ${good}`, 1, /-l is given twice with different values/],
    [`revert -n shop ${at} --rev ${good}`, 128, /give --at or a revision, not both/],
  ] as const)
    assert.match(await etcdctl(line, code), message);
});

test("revert needs no storage path and no --from, and touches nothing else", async () => {
  assert.match(await etcdctl(`revert --namespace shop --kind deployment ${at} --yes`), /Wrote 1 key/);
  const states = await Promise.all(
    PATHS.map(async (path) => JSON.parse((await client.get(`/registry/${path}`))!.value).state),
  );
  assert.deepEqual(states, ["bad", "good", "bad"]);
  assert.match(await etcdctl(`get /registry/${PATHS[0]} ${at}`), /"state":"good"/);
});

test("backup restore takes --at and --rev, and refuses spellings that disagree", async () => {
  const restore = (flags: string) =>
    etcdutl("backup", "restore", url, `--output=${scratchFolder()}/db`, ...flags.split(" "));
  for (const flags of [at, `--rev=${good} --to-revision=${good}`])
    assert.match((await restore(flags)).stdout, new RegExp(`\\(revision ${good}\\)`));
  assert.match(
    (await restore("--rev=2 --to-revision=3")).stderr,
    /--rev and --to-revision mean the same, but have different/,
  );
  assert.match((await restore(`${at} --rev=2`)).stderr, /cannot be combined/);
});
