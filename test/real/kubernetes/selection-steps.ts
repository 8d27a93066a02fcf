/** Steps that compare the selection of Kubernetes objects with kubectl's, for a test that has a control plane. */
import assert from "node:assert/strict";
import { resolveSelection, scanScope } from "../../../src/apps/inspect/selection/resolve.ts";
import type { ObjectFilter } from "../../../src/apps/inspect/selection/selection.ts";
import { ClusterSource } from "../../../src/apps/inspect/source/cluster-source.ts";
import { BUILT_IN_TYPES, typesNamed } from "../../../src/apps/kubernetes/resource-types.ts";
import { rawText } from "../../../src/base/text/raw-text.ts";
import type { EtcdClient } from "../../../src/client/etcd-client.ts";
import type { ControlPlane } from "./control-plane.ts";

interface Setup {
  readonly plane: ControlPlane;
  readonly client: EtcdClient;
  readonly etcdctl: (line: string) => string;
}

const SELECTORS = ["n=1", "n!=1", "n", "!n", "n in (1,3),m", "n notin (1, 2)", "n>1", "n<2", "m=", "m in ()"];
const PAUSED_DEPLOYMENT = `---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: app, namespace: labels}, spec: {paused: true,
  selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: good}]}}}}`;

export async function selectLikeKubectl({ plane, client, etcdctl }: Setup): Promise<void> {
  for (const line of plane.must(["api-resources", "--verbs=watch", "--no-headers"]).trim().split("\n")) {
    const [plural, ...columns] = line.split(/\s+/);
    const [apiVersion, isNamespaced, kind] = columns.splice(-3);
    const group = apiVersion!.split("/").at(-2) ?? "";
    if (group === "example.com") continue;
    for (const name of [plural, kind, ...(columns[0]?.split(",") ?? [])]) {
      const found = typesNamed(`${name}.${group}`, BUILT_IN_TYPES).map((type) => `${type.plural} ${type.isNamespaced}`);
      assert.deepEqual(found, [`${plural} ${isNamespaced}`], line);
    }
  }

  plane.must(["create", "namespace", "labels"]);
  for (const [name, labels] of Object.entries({ a: { n: "1", m: "" }, b: { n: "2" }, c: { n: "x" }, d: {} })) {
    const object = { apiVersion: "v1", kind: "LimitRange", metadata: { name, namespace: "labels", labels } };
    plane.must(["create", "-f", "-"], JSON.stringify(object));
  }
  for (const labels of SELECTORS) {
    const listed = plane.must(["get", "limits", "-n", "labels", "-l", labels, "-o", "name"]).match(/(?<=\/)\w+/g);
    assert.deepEqual(await names(client, { namespaces: ["labels"], kinds: ["limits"], labels }), listed ?? [], labels);
  }

  // For a paused Deployment, the controller's last write is the observed generation.
  const observed = ["get", "deployment/app", "-n", "labels", "-o", "jsonpath={.status.observedGeneration}"];
  plane.must(["create", "-f", "-"], PAUSED_DEPLOYMENT);
  await plane.until("the Deployment is observed", observed, (text) => text === "1");
  const { revision } = (await client.range("a")).header;
  plane.must(["set", "image", "deployment/app", "-n", "labels", "*=bad"]);
  plane.must(["label", "limits", "d", "-n", "labels", "kept=yes"]);
  await plane.until("the change is observed", observed, (text) => text === "2");
  etcdctl(`revert --namespace labels --kind deployment --rev ${revision} --yes`);
  assert.equal(plane.must(["get", "deployment/app", "-n", "labels", "-o", "jsonpath={..image}"]), "good");
  assert.deepEqual(await names(client, { namespaces: ["labels"], kinds: ["limits"], labels: "kept" }), ["d"]);
}

async function names(client: EtcdClient, objects: ObjectFilter): Promise<string[]> {
  const source = new ClusterSource(client);
  const scope = await resolveSelection({ objects }, [{ source }]);
  const found: string[] = [];
  for await (const entry of scanScope(source, scope, {}))
    if (scope.matches(entry) === true) found.push(rawText(entry.key).split("/").at(-1)!);
  return found;
}
