import assert from "node:assert/strict";
import { test } from "node:test";
import { compressed, jsonValue, message, ownedBy, protobufValue } from "../../../test/support/kubernetes-values.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { withOwnersOf } from "./owner-references.ts";

const OWNERS = ["a", "b".repeat(200)].map((name) => message({ 1: "Db", 3: name, 4: name }));
const protobuf = (owners: Buffer[], name = "s"): Buffer =>
  protobufValue(
    { apiVersion: "v1", kind: "Secret" },
    message({ 1: message({ 1: name, 7: 3, 13: owners, 14: "keep", 99: "unknown" }), 3: "Opaque" }),
  );
const json = (isOwned: boolean, name = "s"): Buffer =>
  Buffer.from(jsonValue(`Secret/${name}`, isOwned ? ownedBy("Db/a") : {}, { type: "é" }));
const objectOf = (value: Uint8Array | undefined): unknown => decodeValue(value!).object;

test("owner references are removed and copied, and all other fields stay", () => {
  for (const [owned, bare, donor] of [
    [protobuf(OWNERS), protobuf([]), protobuf(OWNERS, "other")],
    [compressed(protobuf(OWNERS)), compressed(protobuf([])), compressed(protobuf(OWNERS, "other"))],
    [json(true), json(false), json(true, "other")],
  ] as const) {
    assert.notDeepEqual(objectOf(owned), objectOf(bare));
    assert.deepEqual(objectOf(withOwnersOf(owned)), objectOf(bare));
    assert.deepEqual(objectOf(withOwnersOf(bare, donor)), objectOf(owned));
  }
});

test("an encrypted value, or a donor of another format, gives no value", () => {
  assert.equal(withOwnersOf(Buffer.from("k8s:enc:aesgcm:v1:key:x")), undefined);
  assert.equal(withOwnersOf(protobuf([]), json(true)), undefined);
});
