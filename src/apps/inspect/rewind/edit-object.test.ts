import assert from "node:assert/strict";
import { test } from "node:test";
import { encode } from "cborg";
import { compressed, message, protobufValue } from "../../../../test/support/kubernetes-values.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Edit, editedValue, uidsOf } from "./edit-object.ts";
import { withPresent } from "./present.ts";
import { inNextGeneration, unbound, unmarked, marked as withMark, withNewOwners, withOwners } from "./revival.ts";

const edited = (value: Uint8Array, edit: Edit): Uint8Array => editedValue({ key: utf8("key"), value }, edit);
const renew: Edit = (object) => withNewOwners(object, new Map([["old", "a longer UID"]]));
const entry = (name: string, value: string): Buffer => message({ 1: name, 2: value });
const core = (kind: string, body: Buffer): Buffer => protobufValue({ apiVersion: "v1", kind }, body);

test("an owner's UID changes, while names and unknown fields stay", () => {
  const job = (uid: string): Buffer => {
    const owners = [message({ 3: "old", 4: uid }), message({ 4: "other", 99: 1 })];
    const body = message({ 1: message({ 1: "old", 5: "own", 11: entry("a", "old"), 13: owners, 99: "old" }) });
    return protobufValue({ apiVersion: "batch/v1", kind: "Job" }, body);
  };
  for (const value of [job("old"), compressed(job("old"))]) {
    assert.deepEqual(edited(value, renew), job("a longer UID"));
    assert.deepEqual(uidsOf({ key: utf8("key"), value }), ["own", "old", "other"]);
  }
});

test("an earlier claim takes the live one's status and binding as bytes, or as JSON from another format", () => {
  const claim = (annotations: Buffer[], spec: Buffer, status: Buffer): Buffer =>
    core("PersistentVolumeClaim", message({ 1: message({ 7: 4, 12: annotations }), 2: spec, 3: status }));
  const [bound, status] = [entry("pv.kubernetes.io/bind-completed", "yes"), message({ 1: "Bound", 99: 7 })];
  const earlier = claim([entry("a", "b")], message({ 5: "fast" }), message({ 1: "Pending" }));
  const update = (live: Uint8Array): Uint8Array =>
    editedValue(
      { key: utf8("key"), value: earlier },
      (object, donor) => withPresent(object, { live: donor, resource: "persistentvolumeclaims" }),
      { key: utf8("key"), value: live },
    );
  const live = claim([bound], message({ 3: "disk", 5: "slow" }), status);
  assert.deepEqual(update(live), claim([entry("a", "b"), bound], message({ 3: "disk", 5: "fast" }), status));
  assert.deepEqual(
    decodeValue(update(utf8(JSON.stringify(decodeValue(live).object)))).object,
    decodeValue(update(live)).object,
  );
});

test("an object in protobuf is marked as the API server marks it", () => {
  const value = edited(core("ConfigMap", message({ 1: message({ 7: 300, 14: "keep" }) })), (old) =>
    inNextGeneration(withMark(old, 1_800_000_000_500)!),
  );
  const metadata = message({ 7: 301, 9: message({ 1: 1_800_000_000, 2: 0 }), 10: 0, 14: "keep" });
  assert.deepEqual(value, core("ConfigMap", message({ 1: metadata })));
});

test("a value that needs no change, or cannot be read, keeps its bytes", () => {
  const secret = core("Secret", message({ 1: message({ 1: "a" }), 2: entry("uid", "old") }));
  for (const value of [compressed(secret), utf8('{ "data": { "uid": "old" } }'), utf8("k8s:enc:kms:v2:a:old")])
    assert.equal(edited(value, renew), value);
});

test("JSON keeps its large integers, and CBOR becomes JSON", () => {
  const json = '{"metadata":{"ownerReferences":[{"uid":"old"}]},"size":9007199254740993}';
  const cbor = Buffer.concat([
    Uint8Array.of(0xd9, 0xd9, 0xf7),
    encode({ metadata: { ownerReferences: [{ uid: "old" }] }, size: 2n ** 53n + 1n }),
  ]);
  assert.equal(utf8Text(edited(utf8(json), renew)), json.replace("old", "a longer UID"));
  assert.deepEqual(decodeValue(edited(cbor, renew)), decodeValue(utf8(json.replace("old", "a longer UID"))));
});

test("a Namespace in protobuf loses its mark and its conditions, and gets its finalizer back", () => {
  const metadata = message({ 1: "shop", 9: message({ 1: 1_800_000_000 }), 10: 0, 14: ["foregroundDeletion", "keep"] });
  const marked = message({ 1: metadata, 2: "", 3: message({ 1: "Terminating", 2: message({ 1: "Remaining" }) }) });
  const active = message({
    1: message({ 1: "shop", 14: "keep" }),
    2: message({ 1: "kubernetes" }),
    3: message({ 1: "Active" }),
  });
  assert.deepEqual(edited(core("Namespace", marked), unmarked), core("Namespace", active));
});

test("a claim in protobuf loses its binding", () => {
  const claim = (annotations: Buffer[], spec: Buffer, status: Buffer): Buffer =>
    core(
      "PersistentVolumeClaim",
      message({ 1: message({ 12: [entry("a", "b"), ...annotations] }), 2: spec, 3: status }),
    );
  const bound = claim(
    [entry("pv.kubernetes.io/bind-completed", "yes")],
    message({ 3: "disk", 5: "fast" }),
    message({ 1: "Bound", 2: "ReadWriteOnce", 3: message({ 1: "storage", 2: message({ 1: "1Gi" }) }) }),
  );
  assert.deepEqual(edited(bound, unbound), claim([], message({ 5: "fast" }), message({ 1: "Pending" })));
});

test("an object in protobuf gets a further owner", () => {
  const owner = { apiVersion: "v1", kind: "Pod", name: "a", uid: "u", controller: true, blockOwnerDeletion: false };
  const owned = (...owners: Buffer[]): Buffer => core("ConfigMap", message({ 1: message({ 1: "c", 13: owners }) }));
  const added = message({ 1: "Pod", 3: "a", 4: "u", 5: "v1", 6: 1, 7: 0 });
  for (const others of [[], [message({ 4: "other", 99: 1 })]])
    assert.deepEqual(
      edited(owned(...others), (object) => withOwners(object, [owner])),
      owned(...others, added),
    );
});
