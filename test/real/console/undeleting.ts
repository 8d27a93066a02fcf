/** Steps of the every-day scenario that bring a whole deletion back, from history and from the member's backup. */
import assert from "node:assert/strict";
import type { EtcdClient } from "../../../src/client/etcd-client.ts";
import { jsonValue, ownedBy, TERMINATING } from "../../support/kubernetes-values.ts";
import type { Steps } from "./every-day.ts";

export const UNDELETES: readonly ((steps: Steps) => Promise<void>)[] = [
  wholeNamespace,
  missingKey,
  severalReadings,
  fromBackup,
  folderByFolder,
  cancelDeletion,
  withoutElection,
];

const OWN_KEY = "/registry/namespaces/shop";
const POD = "/registry/pods/shop/web-1-a";
const SECRET = "/registry/secrets/shop/db";
const namespace = "shop";
/** In the order of their deletion. The Pod is not restored, because its ReplicaSet recreates it. */
const OBJECTS: Readonly<Record<string, string>> = {
  "/registry/configmaps/shop/settings": jsonValue("ConfigMap/settings", { namespace }),
  [SECRET]: jsonValue("Secret/db", { namespace }, { data: { pin: "MQ==" } }),
  [POD]: jsonValue("Pod/web-1-a", { namespace, ...ownedBy("ReplicaSet/web-1") }),
  "/registry/replicasets/shop/web-1": jsonValue("ReplicaSet/web-1", { namespace }),
  [OWN_KEY]: jsonValue("Namespace/shop"),
};

/** Creates the namespace, and deletes it as Kubernetes does. Returns the last revision. */
async function loseNamespace(root: EtcdClient): Promise<number> {
  for (const [key, value] of Object.entries(OBJECTS).reverse()) await root.put(key, value);
  await root.put(OWN_KEY, jsonValue("Namespace/shop", TERMINATING));
  for (const key of Object.keys(OBJECTS)) await root.delete(key);
  return (await root.put("/later", "")).header.revision;
}

async function openUndelete({ ui }: Steps, key: string): Promise<void> {
  await ui.page.getByRole("option", { name: key }).click();
  await ui.sees(key, "Selected key");
  await ui.button("Undelete").click();
}

async function listDeleted({ ui }: Steps, search: string): Promise<void> {
  await ui.view("Access");
  await ui.go(`keys?show=deleted&search=${search}`);
}

async function restoreNamespace({ ui, root }: Steps): Promise<void> {
  await ui.sees("the plan restores the namespace shop", "Undelete");
  await ui.sees("Skipped: 1 Pod(s)", "Undelete");
  await ui.confirm("Restore 4 keys");
  const { kvs } = await root.range({ prefix: "/registry/" });
  const { [POD]: _, ...expected } = OBJECTS;
  const withoutUid = ([key, value]: readonly [string, string]) => [key, value.replace(/"uid":"[^"]*"/, "")];
  assert.deepEqual(
    Object.fromEntries(kvs.map(({ key, value }) => withoutUid([key, value]))),
    Object.fromEntries(Object.entries(expected).map(withoutUid)),
  );
}

async function wholeNamespace(steps: Steps): Promise<void> {
  for (const key of [OWN_KEY, POD]) {
    await loseNamespace(steps.root);
    await listDeleted(steps, "shop");
    await openUndelete(steps, key);
    await restoreNamespace(steps);
  }
}

async function missingKey(steps: Steps): Promise<void> {
  const { ui, root } = steps;
  await loseNamespace(root);
  await root.put(OWN_KEY, jsonValue("Namespace/shop", { uid: "new" }));
  await root.put(SECRET, jsonValue("Secret/db", { namespace, uid: "new" }, { data: { pin: "Mg==" } }));
  await listDeleted(steps, "shop");
  await openUndelete(steps, POD);
  await ui.sees(new RegExp(`would stay missing.*refuse${SECRET}`), "Undelete");
  assert.equal(await ui.button(/^Restore/).isDisabled(), true);
  await ui.confirm("Cancel");
}

async function severalReadings(steps: Steps): Promise<void> {
  const { ui, root, audit } = steps;
  const keys = ["/jobs/b", "/jobs/a"];
  for (const key of keys) await root.put(key, "");
  for (const key of keys) {
    await root.delete(key);
    await root.put("/later", "");
  }
  await ui.go("keys?prefix=/jobs/");
  await ui.button("Undelete").click();
  await ui.sees(/1 key of the prefix \/jobs\/.*2 keys of the prefix \/jobs\//, "Readings");
  assert.equal(await ui.button("Restore").isDisabled(), true);
  await audit("undelete-readings");
  await ui.button("Choose").last().click();
  await ui.confirm("Restore 2 keys");
  assert.equal(await root.count({ prefix: "/jobs/" }), 2);
}

async function folderByFolder(steps: Steps): Promise<void> {
  const { ui, root, audit } = steps;
  const keys = ["secrets/cafe/a", "configmaps/cafe/a", "namespaces/cafe"].map((key) => `/registry/${key}`);
  for (const [i, kind] of ["Secret/a", "ConfigMap/a", "Namespace/cafe"].entries())
    await root.put(keys[i]!, jsonValue(kind));
  for (const key of keys) {
    await root.delete(key);
    await root.put("/later", "");
  }
  await listDeleted(steps, "cafe");
  await openUndelete(steps, keys[2]!);
  await ui.sees(/1 key of the namespace cafe.*3 keys of the namespace cafe/, "Readings");
  await ui.button("Choose").first().click();
  await ui.sees("2 key(s) of namespace cafe were deleted earlier and are left out", "Undelete");
  await audit("undelete-left-out");
  await ui.button("Show that plan").click();
  await ui.confirm("Restore 3 keys");
}

async function cancelDeletion({ ui, root }: Steps): Promise<void> {
  const key = "/registry/configmaps/cafe/held";
  for (const metadata of [{}, TERMINATING]) await root.put(key, jsonValue("ConfigMap/held", metadata));
  await ui.go(`keys?key=${key}`);
  await ui.button("Undelete").click();
  await ui.sees(`restore${key}its deletion is cancelled`, "Undelete");
  await ui.confirm("Restore 1 key");
  assert.doesNotMatch((await root.get(key))!.value, /deletionTimestamp/);
}

async function withoutElection({ ui, root }: Steps): Promise<void> {
  const [own, system] = ["/registry/namespaces/vault", "/registry/namespaces/kube-system"];
  // A control plane without leader election.
  await root.put(system, jsonValue("Namespace/kube-system"));
  await root.put(own, jsonValue("Namespace/vault"));
  await root.put("/registry/deployments/vault/web", jsonValue("Deployment/web"));
  for (const place of ["cafe", "vault"]) await root.put(`/registry/secrets/${place}/kms`, "k8s:enc:kms:v2:key:x");
  for (const key of ["/registry/deployments/vault/web", "/registry/secrets/vault/kms", own]) await root.delete(key);
  await ui.go(`keys?key=${own}`);
  await ui.button("Undelete").click();
  await ui.sees(/without leader election.*--controllers-restarted/, "Undelete");
  await ui.page.getByLabel("I have stopped kube-controller-manager").check();
  await ui.confirm("Restore 3 keys");
  await root.delete(system);
}

async function fromBackup(steps: Steps): Promise<void> {
  const { ui, root, untilBackedUp } = steps;
  const revision = await loseNamespace(root);
  await untilBackedUp(revision);
  await root.compact(revision);
  await listDeleted(steps, "shop");
  await ui.sees(`No deleted keysHistory before revision ${revision} was compacted`);
  await ui.button("Search the backup").click();
  await openUndelete(steps, POD);
  await ui.sees("compacted history is read from the backup", "Undelete");
  await restoreNamespace(steps);
}
