import assert from "node:assert/strict";
import { test } from "node:test";
import { message, protobufValue } from "../../../../test/support/kubernetes-values.ts";
import { utf8 } from "../../../base/bytes.ts";
import { type Document, textAt, valueAt } from "../../kubernetes/document.ts";
import { type StoredObject, storedObject } from "../rewind/stored-object.ts";
import { manifestsOf } from "./manifests.ts";
import type { UndeletePlan } from "./plan.ts";

type Fields = Record<string, unknown> & { readonly metadata?: object };

function stored(key: string, value: Uint8Array): StoredObject {
  const entry = { key: utf8(`/registry/${key}`), value, createRevision: 1, modRevision: 1, version: 1, lease: 0n };
  return storedObject(entry, ["/registry/"]);
}

/** The object's name is the end of its key, and is its UID too. */
function object(key: string, type: string, fields: Fields = {}, owner?: string): StoredObject {
  const [apiVersion, kind] = type.split(" ");
  const name = key.split("/").at(-1)!;
  const ownerReferences = owner && [{ kind: "Owner", name: owner, uid: owner, controller: true }];
  const metadata = { name, uid: name, ownerReferences, ...fields.metadata };
  return stored(key, utf8(JSON.stringify({ apiVersion, kind, ...fields, metadata })));
}

function exported(objects: StoredObject[], volumes: StoredObject[] = []) {
  const items = objects.map((each) => ({ action: "add", wanted: { object: each } }));
  const plan = { items, warnings: [], live: new Map(volumes.map((each) => [each.key, each])) };
  const manifests = manifestsOf(plan as unknown as UndeletePlan);
  const documents = [...manifests.objects];
  const names = documents.map((each: Document) => textAt(each, "metadata", "name"));
  return { documents, names, warnings: manifests.warnings.join("\n"), failures: manifests.failures };
}

test("owned objects are exported without their references, before the owners that would replace them", () => {
  const { documents, names, warnings } = exported([
    object(
      "apiextensions.k8s.io/customresourcedefinitions/dbs.example.com",
      "apiextensions.k8s.io/v1 CustomResourceDefinition",
    ),
    object("namespaces/shop", "v1 Namespace"),
    object("resourcequotas/shop/quota", "v1 ResourceQuota"),
    object("example.com/dbs/shop/db", "example.com/v1 Db"),
    object("secrets/shop/password", "v1 Secret", {}, "db"),
    object("persistentvolumeclaims/shop/data", "v1 PersistentVolumeClaim", {}, "db"),
    object("deployments/shop/web", "apps/v1 Deployment", {}, "db"),
    object("replicasets/shop/web-1", "apps/v1 ReplicaSet", {}, "web"),
  ]);
  assert.deepEqual(names, ["dbs.example.com", "shop", "password", "data", "web-1", "web", "db", "quota"]);
  assert.doesNotMatch(JSON.stringify(documents), /ownerReferences|uid/);
  assert.match(warnings, /apply the export twice.*\n4 object\(s\) are exported without their owner references/);
});

test("a retained volume is exported before its claim, with the old claim's UID cleared", () => {
  const claimRef = { namespace: "shop", name: "data", uid: "data", resourceVersion: "7" };
  const annotations = { "pv.kubernetes.io/bind-completed": "yes" };
  const { documents, names, warnings } = exported(
    [
      object("persistentvolumeclaims/shop/data", "v1 PersistentVolumeClaim", {
        metadata: { annotations },
        spec: { volumeName: "released" },
      }),
    ],
    [
      object("persistentvolumes/released", "v1 PersistentVolume", { spec: { claimRef, nfs: { path: "/a" } } }),
      object("persistentvolumes/available", "v1 PersistentVolume", { spec: {} }),
    ],
  );
  assert.deepEqual(names, ["released", "data"]);
  assert.deepEqual(valueAt(documents[0], "spec"), {
    claimRef: { ...claimRef, uid: "", resourceVersion: "" },
    nfs: { path: "/a" },
  });
  assert.deepEqual(valueAt(documents[1], "metadata", "annotations"), {});
  assert.equal(textAt(documents[0], "metadata", "resourceVersion"), "1");
  assert.match(warnings, /released exists.*claimRef.*claim shop\/data binds/);
});

test("a volume that is bound to an existing claim again is left alone", () => {
  const spec = { claimRef: { namespace: "shop", name: "data", uid: "new" } };
  assert.deepEqual(exported([], [object("persistentvolumes/bound", "v1 PersistentVolume", { spec })]).names, []);
});

test("a token Secret keeps its token only if its ServiceAccount keeps its UID", () => {
  const token = object("secrets/shop/token", "v1 Secret", {
    type: "kubernetes.io/service-account-token",
    metadata: { annotations: { "kubernetes.io/service-account.uid": "robot" } },
    data: { token: "YQ==", namespace: "Yg==" },
  });
  assert.deepEqual(valueAt(exported([token]).documents[0], "data"), { token: "YQ==", namespace: "Yg==" });
  const { documents, warnings } = exported([object("serviceaccounts/shop/robot", "v1 ServiceAccount"), token]);
  assert.deepEqual(valueAt(documents[1], "data"), { namespace: "Yg==" });
  assert.deepEqual(valueAt(documents[1], "metadata", "annotations"), {});
  assert.match(warnings, /gets a new token/);
});

test("a finished Job does not run again, and a manual selector stays", () => {
  const selector = { matchLabels: { "controller-uid": "x" } };
  const job = (name: string, spec: object, type: string): StoredObject =>
    object(`jobs/shop/${name}`, "batch/v1 Job", { spec, status: { conditions: [{ type, status: "True" }] } });
  const { documents } = exported([
    job("a", { selector }, "Complete"),
    job("b", { selector, manualSelector: true }, "X"),
  ]);
  assert.deepEqual(
    documents.map((each) => valueAt(each, "spec")),
    [
      { selector: { matchLabels: {} }, suspend: true },
      { selector, manualSelector: true },
    ],
  );
});

test("fields of a newer Kubernetes are left out, which is a failure unless they are empty", () => {
  const configMap = (name: string, value: string): StoredObject =>
    stored(
      `configmaps/shop/${name}`,
      protobufValue({ apiVersion: "v1", kind: "ConfigMap" }, message({ 1: message({ 1: name }), 99: value })),
    );
  const { documents, failures } = exported([configMap("a", ""), configMap("b", "set")]);
  assert.doesNotMatch(JSON.stringify(documents), /#/);
  assert.deepEqual(failures, [
    { key: "/registry/configmaps/shop/b", reason: "it has fields that this release does not know, such as #99" },
  ]);
});

test("an export names server-side apply if kubectl's copy of an object would not fit into its annotations", () => {
  const warningsAt = (text: string): string =>
    exported([object("configmaps/shop/a", "v1 ConfigMap", { data: { text } })]).warnings;
  assert.equal(warningsAt("x".repeat(250_000)), "");
  assert.match(warningsAt("x".repeat(262_100)), /configmaps\/shop\/a is too large.*--server-side/);
  // Go writes this character as six.
  assert.match(warningsAt("<".repeat(50_000)), /--server-side/);
});
