/** Undelete, revert and import keep encrypted objects encrypted, with a key that the API server has. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { sealWith, useTestKeys } from "../../../../test/support/encryption.ts";
import { jsonValue, ownedBy } from "../../../../test/support/kubernetes-values.ts";
import { servedClient } from "../../../../test/support/served-client.ts";
import { utf8 } from "../../../base/bytes.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { textAt } from "../../kubernetes/document.ts";
import { keyringOf } from "../../kubernetes/encryption-config.ts";
import { decodeStored, useKeyring } from "../../kubernetes/stored-value.ts";
import { isSecret } from "../masking.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { prefixSpan } from "../source/key-span.ts";
import { ImportFile, type ImportFileOptions } from "../transfer/import-file.ts";
import { planUndelete } from "../undelete/plan.ts";
import { applyPlan } from "./apply.ts";
import { applyImport, planImport } from "./import.ts";
import { planRevert } from "./revert.ts";

const { client } = await servedClient();
const cluster = new ClusterSource(client);
const [KEY, OTHER] = ["/registry/secrets/shop/db", "/registry/secrets/shop/other"];
const [OLD, NEW] = ["aescbc/old", "aesgcm/new"];

/** A Secret as the API server stores it with the key of this label. */
async function secretValue(label: string, text: string, { key = KEY, metadata = {} } = {}): Promise<Uint8Array> {
  const value = jsonValue(`Secret/${key.split("/").at(-1)}`, { namespace: "shop", ...metadata }, { data: { text } });
  return label === "identity" ? utf8(value) : (await sealWith(label))(key, value);
}

async function put(label: string, text: string, key = KEY): Promise<number> {
  return (await client.put(key, await secretValue(label, text, { key }))).header.revision;
}

/** The stored Secret's text, and the name of the key that encrypts it. */
async function stored(key = KEY): Promise<string> {
  const { object, decryptedWith } = decodeStored({ key: utf8(key), value: (await client.get(key))!.valueBytes });
  return `${textAt(object, "data", "text")} ${decryptedWith?.keyName ?? "in clear"}`;
}

async function importValue(value: Uint8Array, options: ImportFileOptions = {}): Promise<number> {
  const kvs = [{ key: btoa(KEY), value: value.toBase64() }];
  const file = await ImportFile.read([utf8(JSON.stringify({ header: { revision: 1 }, kvs, count: 1 }))], options);
  return await withClosing(file, async () => (await applyImport(client, await planImport(cluster, file))).written);
}

beforeEach(async () => {
  await client.delete({ prefix: "" });
  await client.compact((await client.put("/registry/namespaces/shop", jsonValue("Namespace/shop"))).header.revision);
});

const UNDELETES: Record<
  string,
  [deleted: string, live: string | undefined, file: string[], expected: string | RegExp]
> = {
  "moves off a retired key": [OLD, NEW, [OLD, NEW], "a new"],
  "does not use a key that no API server has used yet": [OLD, OLD, [NEW, OLD], "a old"],
  "trusts the file if the resource has no other value": [OLD, undefined, [NEW, OLD], "a new"],
  "keeps it encrypted while the cluster is being decrypted": [OLD, OLD, ["identity", OLD], "a old"],
  "encrypts what is from before the encryption": ["identity", NEW, [NEW], "a new"],
  "leaves in clear what the API server writes in clear": ["identity", "identity", ["identity", OLD], "a in clear"],
  "encrypts if no live value shows that clear ones are read": ["identity", OLD, ["identity", OLD], "a old"],
  "refuses a clear value among encrypted ones without their key": ["identity", NEW, [OLD], /stored in clear/],
  "refuses with a file from before the rotation": [OLD, NEW, [OLD], /no live value of secrets uses/],
  "refuses with the earlier secret of a key's name": [OLD, `${OLD}/2`, [OLD], /no live value of secrets uses/],
  "refuses a value from another key of the same name": [`${OLD}/2`, OLD, [OLD], /does not fit/],
};
for (const [name, [deleted, live, file, expected]] of Object.entries(UNDELETES)) {
  test(`undelete ${name}`, async (t) => {
    await useTestKeys(t, file);
    if (live !== undefined) await put(live, "b", OTHER);
    await put(deleted, "a");
    await client.delete(KEY);
    const plan = await planUndelete({ source: cluster, cluster, selection: { key: utf8(KEY) } });
    if (typeof expected !== "string") {
      assert.equal(plan.items[0]!.action, "refuse");
      return assert.match(plan.items[0]!.reason!, expected);
    }
    await applyPlan(client, plan);
    assert.equal(await stored(), expected);
  });
}

test("the keys decide whether a Secret that went after an owner was its dependent", async (t) => {
  const owner = "/registry/configmaps/shop/a";
  await client.put(owner, jsonValue("ConfigMap/a"));
  await client.put(KEY, await secretValue(NEW, "a", { metadata: ownedBy("ConfigMap/a") }));
  await put(NEW, "b", OTHER);
  for (const key of [owner, OTHER, KEY]) {
    await client.delete(key);
    await client.put("/elsewhere", "");
  }
  const actions = async (): Promise<string[]> => {
    const { items } = await planUndelete({ source: cluster, cluster, selection: { key: utf8(owner) } });
    return items.map(({ action, wanted }) => `${action} ${wanted.object.path!.name}`).sort();
  };
  assert.deepEqual(
    (await actions()).filter((each) => !each.endsWith(" a")),
    ["refuse db", "refuse other"],
  );
  await useTestKeys(t, [NEW]);
  assert.deepEqual(await actions(), ["add a", "add db"]);
});

test("a revert to a clear value is refused without the keys, and encrypted with them", async (t) => {
  const revision = await put("identity", "a");
  await put(NEW, "b");
  const plan = (): ReturnType<typeof planRevert> =>
    planRevert({ source: cluster, cluster, span: prefixSpan(KEY), revision });
  assert.match((await plan()).items[0]!.reason!, /would be stored in clear/);
  await assert.rejects(applyPlan(client, await plan()), /refused/);
  await useTestKeys(t, ["identity", NEW]);
  await applyPlan(client, await plan());
  assert.equal(await stored(), "a new");
  assert.equal((await plan()).unchanged, 1);
});

test("an import over an encrypted value fails without the keys, and is encrypted with them", async (t) => {
  await put(NEW, "a");
  const clear = await secretValue("identity", "b");
  await assert.rejects(importValue(clear), /1 key\(s\) are refused/);
  await useTestKeys(t, [NEW, OLD]);
  assert.deepEqual([await importValue(clear), await importValue(clear), await stored()], [1, 0, "b new"]);
  await importValue(await secretValue(OLD, "c"));
  assert.equal(await stored(), "c new");
  await client.delete(KEY);
  await importValue(clear);
  assert.equal(await stored(), "b new");
});

test("an import moves a deleted Secret off a retired key, and refuses it without the keys", async (t) => {
  await put(NEW, "b", OTHER);
  await assert.rejects(importValue(await secretValue(OLD, "a")), /1 key\(s\) are refused/);
  await useTestKeys(t, [NEW, OLD]);
  await importValue(await secretValue(OLD, "a"));
  assert.equal(await stored(), "a new");
});

test("a KMS is not taken for identity, even if the resource has no live value", async (t) => {
  await put("identity", "a");
  await client.delete(KEY);
  const refusal = async (): Promise<string | undefined> =>
    (await planUndelete({ source: cluster, cluster, selection: { key: utf8(KEY) } })).items[0]!.reason;
  assert.equal(await refusal(), undefined);
  // This is the kind's name that Talos uses.
  useKeyring(
    await keyringOf({ kind: "EncryptionConfig", resources: [{ resources: ["secrets"], providers: [{ kms: {} }] }] }),
  );
  t.after(() => useKeyring(undefined));
  assert.match((await refusal())!, /stored in clear/);
});

test("an import moves an aesgcm value to another key only with the keys", async (t) => {
  const move = { fromPrefix: utf8("/registry/"), toPrefix: utf8("/second/") };
  await assert.rejects(importValue(await secretValue(NEW, "a"), move), /ties it to its key/);
  await useTestKeys(t, [NEW]);
  await importValue(await secretValue(NEW, "a"), move);
  assert.equal(await stored("/second/secrets/shop/db"), "a new");
});

test("a decrypted Secret is masked, and so is a decrypted value that is no object", async (t) => {
  const { seal } = await useTestKeys(t);
  for (const value of [jsonValue("Secret/a"), "text"])
    assert.equal(isSecret("/a", decodeStored({ key: utf8("/a"), value: seal("/a", value) })), true);
});
