import assert from "node:assert/strict";
import { test } from "node:test";
import { encode } from "cborg";
import { compressed, message, protobufValue } from "../../../../test/support/kubernetes-values.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Edit, editedValue } from "./edit-object.ts";
import { withOwners } from "./released.ts";
import { unbound, unmarked } from "./revival.ts";
import { withUids } from "./uids.ts";

const edited = (value: Uint8Array, edit: Edit): Uint8Array => editedValue({ key: utf8("key"), value }, edit);
const renew: Edit = (object) => withUids(object, new Map([["old", "a longer UID"]]));
const entry = (name: string, value: string): Buffer => message({ 1: name, 2: value });
const core = (kind: string, body: Buffer): Buffer => protobufValue({ apiVersion: "v1", kind }, body);

test("a UID changes in references, labels and selectors, while names and unknown fields stay", () => {
  const job = (uid: string): Buffer => {
    const labels = [entry("a", "old-0"), entry("controller-uid", uid)];
    const owners = [message({ 3: "old", 4: uid }), message({ 4: "other", 99: 1 })];
    const spec = message({ 4: message({ 1: labels }), 6: message({ 1: message({ 11: labels }) }) });
    const body = message({ 1: message({ 1: "old", 5: uid, 11: labels, 13: owners, 99: "old" }), 2: spec });
    return protobufValue({ apiVersion: "batch/v1", kind: "Job" }, body);
  };
  assert.deepEqual(edited(job("old"), renew), job("a longer UID"));
  assert.deepEqual(edited(compressed(job("old")), renew), job("a longer UID"));
});

test("a value that needs no change, or cannot be read, keeps its bytes", () => {
  const secret = core("Secret", message({ 1: message({ 1: "a" }), 2: entry("uid", "old") }));
  for (const value of [compressed(secret), utf8('{ "data": { "uid": "old" } }'), utf8("k8s:enc:kms:v2:a:old")])
    assert.equal(edited(value, renew), value);
});

test("JSON keeps its large integers, and CBOR becomes JSON", () => {
  const json = '{"metadata":{"uid":"old"},"size":9007199254740993}';
  const cbor = Buffer.concat([
    Uint8Array.of(0xd9, 0xd9, 0xf7),
    encode({ metadata: { uid: "old" }, size: 2n ** 53n + 1n }),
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
