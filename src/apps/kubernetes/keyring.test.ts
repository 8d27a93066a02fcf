import assert from "node:assert/strict";
import { test } from "node:test";
import { encryptionConfig, sealWith, secretOf, useTestKeys } from "../../../test/support/encryption.ts";
import { compressed, jsonValue } from "../../../test/support/kubernetes-values.ts";
import { latin1, utf8 } from "../../base/bytes.ts";
import { type Document, listAt, textAt } from "./document.ts";
import { keyringOf } from "./encryption-config.ts";
import { configuredFor } from "./live-encryption.ts";
import { decodeStored, haveSameContents, plainBytes, rewritten, useKeyring } from "./stored-value.ts";

const KEY = "/registry/secrets/shop/db";
const SECRET = jsonValue("Secret/db");
const stored = (value: Uint8Array, key = KEY): { key: Uint8Array; value: Uint8Array } => ({ key: utf8(key), value });
const configOf = (resources: Document[]): Document => ({ kind: "EncryptionConfiguration", resources });

for (const provider of ["aescbc", "aesgcm", "secretbox"]) {
  test(`${provider}: a value opens with the key that fits, and is rewritten with that key`, async (t) => {
    await useTestKeys(t, ["identity", "aesgcm/new", `${provider}/a:b/namesake`, `${provider}/a:b`]);
    const seal = await sealWith(`${provider}/a:b`);
    const value = stored(seal(KEY, compressed(SECRET)));
    const { object, isCompressed, decryptedWith } = decodeStored(value);
    const encryption = { provider: `${provider}:v1`, keyName: "a:b" };
    assert.deepEqual([textAt(object, "kind"), isCompressed, decryptedWith], ["Secret", true, encryption]);
    const edited = stored(rewritten(value, () => utf8(SECRET))!);
    assert.deepEqual([latin1(plainBytes(edited)), decodeStored(edited).decryptedWith], [SECRET, encryption]);
    assert.equal(haveSameContents(edited, stored(seal(KEY, SECRET))), true);
    assert.equal(decodeStored(stored(value.value, `${KEY}2`)).format, provider === "aesgcm" ? "encrypted" : "json");
  });

  test(`${provider}: a wrong secret or a cut value stays encrypted, with a note`, async (t) => {
    const { seal } = await useTestKeys(t, [`${provider}/key`]);
    const [other, whole] = [await sealWith(`${provider}/key/other`), seal(KEY, SECRET)];
    const header = `k8s:enc:${provider}:v1:key:`.length;
    // Enough for several to have valid CBC padding by chance.
    const values = Array.from({ length: 1500 }, () => other(KEY, SECRET));
    for (const value of [...values, ...[0, 1, 16, 29].map((length) => whole.subarray(0, header + length))]) {
      const { format, notes } = decodeStored(stored(value));
      assert.deepEqual([format, /does not fit/.test(notes.join())], ["encrypted", true]);
      assert.equal(rewritten(stored(value), assert.fail as () => never), undefined);
    }
  });
}

test("a value of a KMS plugin stays encrypted, and a clear value is rewritten in clear", async (t) => {
  await useTestKeys(t, ["aescbc/key", "kms"]);
  const { format, notes } = decodeStored(stored(utf8("k8s:enc:kms:v2:vault:\n")));
  assert.deepEqual([format, notes], ["encrypted", []]);
  assert.deepEqual(
    rewritten(stored(utf8("a")), (plain) => Buffer.concat([plain, plain])),
    Buffer.from("aa"),
  );
});

test("a resource has the keys of its name, else of its group's wildcard, else of *.*", async (t) => {
  const lists = { a: ["secrets", "cakes.example.com"], b: ["secrets"], c: ["*."], d: ["*.apps"], e: ["*.*"] };
  const items = Object.entries(lists).flatMap(([name, list]) =>
    listAt(encryptionConfig([`aesgcm/${name}`], list), "resources"),
  );
  useKeyring(await keyringOf(configOf(items)));
  t.after(() => useKeyring(undefined));
  const resources = ["secrets", "cakes.example.com", "configmaps", "deployments", "jobs", "pies.example.com"];
  assert.deepEqual(
    resources.map((resource) =>
      configuredFor(resource)
        .flatMap(({ keys }) => keys)
        .map((each) => each!.keyName)
        .join(""),
    ),
    ["ab", "a", "c", "d", "e", "e"],
  );
});

test("an invalid file is rejected with the place of its fault", async () => {
  const withProvider = (provider: Document): Document => configOf([{ resources: ["secrets"], providers: [provider] }]);
  const withKey = (key: Document): Document => withProvider({ secretbox: { keys: [key] } });
  for (const [config, message] of [
    [null, /kind is not EncryptionConfiguration/],
    [configOf([]), /^resources must be a list/],
    [configOf([{ resources: "secrets" }]), /^resources\[0\]\.resources must be a list/],
    [withProvider({ aes: {} }), /providers\[0\] must have exactly one of aescbc, aesgcm, secretbox, identity, kms$/],
    [withProvider({ identity: {}, aescbc: {} }), /exactly one/],
    [withKey({ secret: secretOf("a") }), /keys\[0\] has no name/],
    [withKey({ name: "a", secret: "<BASE 64 ENCODED SECRET>" }), /keys\[0\]\.secret is not base64/],
    [withKey({ name: "a", secret: btoa("x".repeat(16)) }), /has 16 bytes instead of 32/],
  ] as const)
    await assert.rejects(keyringOf(config), { message });
});
