import assert from "node:assert/strict";
import { test } from "node:test";
import { EncryptionKeys, encryptionOf } from "./encryption.ts";

/** `start` is what the ciphertext happens to begin with. */
function encrypted(provider: string, name: string, start = ""): Buffer {
  const ciphertext = Buffer.alloc(64, 0xff);
  ciphertext.write(start, "latin1");
  return Buffer.concat([Buffer.from(`k8s:enc:${provider}:${name}:`), ciphertext]);
}

const K3S = ["key-2026-12-10T22:04:38Z", "key-2026-12-10T22:04:38+01:00"];

test("encryptionOf() reads a whole key name with colons, and none of the ciphertext", () => {
  const cases = [
    ...["key1", "clé:été", "a:b", "a:", ...K3S].flatMap((name) => [
      ["aescbc:v1", name, ""],
      ["aescbc:v1", name, "2026:"],
      ["kms:v1", name, "\0:"],
    ]),
    ...["key1", "key:old", "key:v2", ...K3S].flatMap((name) => [
      ["secretbox:v1", name, ""],
      ["aesgcm:v1", name, "#:"],
    ]),
  ];
  for (const [provider, keyName, start] of cases)
    assert.deepEqual(encryptionOf(encrypted(provider!, keyName!, start)), { provider, keyName });
  assert.equal(encryptionOf(Buffer.from("k8s:enc:aescbc:v1:name")), undefined);
});

test("EncryptionKeys tells keys apart that differ after a colon, but not values whose nonces look like a name", () => {
  const has = (deleted: readonly string[], ...live: (readonly string[])[]): boolean => {
    const keys = new EncryptionKeys();
    for (const [name, start] of live) keys.add("secrets", encrypted("aesgcm:v1", name!, start));
    assert.equal(keys.has("configmaps", encrypted("aesgcm:v1", live[0]![0]!)), false);
    return keys.has("secrets", encrypted("aesgcm:v1", deleted[0]!, deleted[1]));
  };
  for (const name of ["key", "key:1", ...K3S]) {
    assert.equal(has([name], [name]), true);
    assert.equal(has([name, "#:"], [name]), name !== "key:1");
  }
  assert.equal(has(["key"], ["key", "x:"]), true);
  assert.equal(has(["key:1"], ["key:2"]), false);
  assert.equal(has(["key:old"], ["key"]), false);
  assert.equal(has(["key"], ["key:2"], ["key:2"]), false);
  assert.equal(has(["key-2026-12-10T22:04:38Z"], ["key-2026-12-10T22:04:39Z"]), false);
});
