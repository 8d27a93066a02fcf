import assert from "node:assert/strict";
import { test } from "node:test";
import type { StoredObject } from "./stored-object.ts";
import { wavesOf } from "./waves.ts";

const RESOURCES: Readonly<Record<string, string>> = {
  crd: "customresourcedefinitions.apiextensions.k8s.io",
  secret: "secrets",
  claim: "persistentvolumeclaims",
};

/** Each word is `name` or `name<owner`. In the result, `-name` lacks its owner references and `+name` gets them. */
function waves(words: string): string {
  const items = words.split(" ").map((word) => {
    const [uid, ...owners] = word.split("<");
    const resource = RESOURCES[uid!] ?? "others";
    return {
      object: { uid, owners: owners.map((each) => ({ uid: each })), path: { resource } } as unknown as StoredObject,
    };
  });
  return wavesOf(items)
    .map(({ creates, unowned, adopts }) =>
      [
        ...creates.map((each) => (unowned.has(each) ? "-" : "") + each.object.uid),
        ...adopts.map(({ object }) => `+${object.uid}`),
      ].join(" "),
    )
    .join(" | ");
}

test("an owner and its dependents are written together", () => {
  assert.equal(waves("namespace deployment replicaset<deployment"), "namespace deployment replicaset");
  assert.equal(waves("deployment<live replicaset<deployment"), "deployment replicaset");
  assert.equal(waves("crd db"), "crd db");
});

test("owners wait for their definition, and each further generation waits for the one before", () => {
  assert.equal(waves("crd db secret<db web<db set<web pod<set"), "crd | db secret web | set | pod");
});

test("a Secret or claim never waits, but its owner references do", () => {
  assert.equal(waves("db set<db claim<set pod<set secret<pod"), "db set -claim -secret | pod +claim | +secret");
});
