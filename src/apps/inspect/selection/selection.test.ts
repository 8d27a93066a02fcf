import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { jsonValue } from "../../../../test/support/kubernetes-values.ts";
import { servedClient } from "../../../../test/support/served-client.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { diffKeys } from "../diff.ts";
import { type HistoryOptions, scopeHistory } from "../history.ts";
import { kubernetesRoots } from "../kubernetes-roots.ts";
import { applyPlan } from "../rewind/apply.ts";
import { planRevert } from "../rewind/revert.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import type { KeySpan } from "../source/key-span.ts";
import type { EntriesOptions, Entry } from "../source/source.ts";
import { resolveSelection, scanScope } from "./resolve.ts";
import { readablePart, type Scope } from "./scope.ts";
import type { ObjectFilter } from "./selection.ts";

class CountingSource extends ClusterSource {
  read = 0;

  override async *entries(span: KeySpan, options?: EntriesOptions): AsyncIterable<Entry> {
    for await (const entry of super.entries(span, options)) {
      this.read++;
      yield entry;
    }
  }
}

const { client } = await servedClient();
const source = new CountingSource(client);
const ENCRYPTED = "k8s:enc:aescbc:v1:key1:";
const DEFINITIONS = "apiextensions.k8s.io/customresourcedefinitions";
const pathOf = (key: Uint8Array): string => utf8Text(key).replace("/registry/", "");
const scopeOf = (objects: ObjectFilter): Promise<Scope> => resolveSelection({ objects }, [{ source }]);
const labelled = (app: string, replicas = 1): string => jsonValue("Deployment/d", { labels: { app } }, { replicas });
const definition = (kind: string, names: object = {}, scope = "Namespaced"): string =>
  jsonValue("CustomResourceDefinition/d", {}, { spec: { scope, names: { kind, ...names } } });

/** Writes each value in a revision of its own, deletes the keys without one, and returns the last revision. */
async function write(values: Readonly<Record<string, string | undefined>>): Promise<number> {
  let revision = 0;
  for (const [path, value] of Object.entries(values)) {
    const key = `/registry/${path}`;
    ({ revision } = (await (value === undefined ? client.delete(key) : client.put(key, value))).header);
  }
  return revision;
}

function store(paths: readonly string[]): Promise<unknown> {
  return Promise.all(paths.map((path) => client.put(`/registry/${path}`, jsonValue("Any/a"))));
}

async function selected(filter: ObjectFilter): Promise<string[]> {
  const paths: string[] = [];
  for await (const { key } of scanScope(source, await scopeOf(filter), {})) paths.push(pathOf(key));
  return paths;
}

beforeEach(async () => {
  await client.delete({ prefix: "" });
  await client.compact(await write({ "namespaces/shop": jsonValue("Namespace/shop") }));
});

test("a built-in kind is found by any name that kubectl takes, under its storage path", async () => {
  const kinds = {
    "deployments/shop/a": "deploy Deployment DEPLOYMENTS deployment.apps deployments.v1.apps deploy.app",
    "services/specs/shop/a": "svc service services services.v1. services/specs",
    "services/endpoints/shop/a": "ep Endpoints",
    "minions/a": "no node nodes minions",
    "ingress/shop/a": "ing ingress ingresses.networking.k8s.io",
    "controllers/shop/a": "rc ReplicationController",
    "networkpolicies/shop/a": "netpol NetworkPolicy",
    "persistentvolumeclaims/shop/a": "pvc",
    "persistentvolumes/a": "pv",
    "events/shop/a": "ev events events.events.k8s.io",
    [`${DEFINITIONS}/a.example.com`]: "crd crds customresourcedefinition",
  };
  await store(Object.keys(kinds));
  for (const [path, names] of Object.entries(kinds))
    for (const kind of names.split(" ")) assert.deepEqual(await selected({ kinds: [kind] }), [path], kind);
  await assert.rejects(selected({ kinds: ["deploymnet"] }), { message: /^unknown kind/, hint: /mean deployment\?/ });
  await assert.rejects(selected({ kinds: ["deployments.batch"] }), /unknown kind/);
  await assert.rejects(selected({ excludedKinds: ["secrte"] }), /unknown kind "secrte"/);
});

test("a custom kind is found by its definition, also a deleted one, or by its keys", async () => {
  const mice = `${DEFINITIONS}/mice.zoo.example`;
  await store(["zoo.example/mice/shop/a", "knative.dev/services/shop/a", "services/specs/shop/a"]);
  await store(["a.example/issuers/shop/a", "b.example/issuers/a", "wardle.example/policies/shop/a", "routes/shop/a"]);
  await write({
    [`${DEFINITIONS}/services.knative.dev`]: definition("Service", { shortNames: ["ksvc"], categories: ["all"] }),
    [`${DEFINITIONS}/issuers.a.example`]: definition("Issuer"),
    [`${DEFINITIONS}/issuers.b.example`]: definition("Issuer", {}, "Cluster"),
    [mice]: definition("Mouse", { shortNames: ["mo"] }),
  });
  await client.compact(await write({ other: "" }));
  await write({ [mice]: undefined });
  for (const [kind, ...paths] of [
    ...["Mouse", "mo", "mice", "mouse.zoo.example", "mice.v1beta1.zoo"].map((name) => [
      name,
      "zoo.example/mice/shop/a",
    ]),
    ["service", "services/specs/shop/a"],
    ["ksvc", "knative.dev/services/shop/a"],
    ["service.knative.dev", "knative.dev/services/shop/a"],
    ["all", "knative.dev/services/shop/a", "services/specs/shop/a"],
    ["issuer.b.example", "b.example/issuers/a"],
    ["Policy", "wardle.example/policies/shop/a"],
    ["route", "routes/shop/a"],
  ])
    assert.deepEqual(await selected({ kinds: [kind!] }), paths, kind);
  await assert.rejects(
    selected({ kinds: ["issuer"] }),
    /ambiguous; write one of: issuers.a.example, issuers.b.example/,
  );
  await assert.rejects(
    selected({ kinds: ["issuer.b"], namespaces: ["shop"] }),
    /issuers.b.example are not in a namespace/,
  );
});

test("a namespace selects itself and its objects of any type, and exclusions win", async () => {
  const inShop = [
    "a.example/things/shop/web",
    "namespaces/shop",
    "novelties/shop/web-1",
    "pods/shop/db",
    "pods/shop/web",
  ];
  const others = ["clusterroles/shop", "namespaces/shop2", "pods/other/shop", "pods/shop2/web"];
  await store([...inShop, ...others, "ranges/serviceips", "masterleases/10.0.0.1"]);
  assert.deepEqual(await selected({ namespaces: ["shop"] }), inShop);
  assert.deepEqual(await selected({}), [...inShop, ...others].sort());
  assert.deepEqual(await selected({ namespaces: ["*"], kinds: ["*"] }), await selected({}));
  assert.deepEqual(await selected({ namespaces: ["shop"], kinds: ["ns"] }), ["namespaces/shop"]);
  assert.deepEqual(await selected({ namespaces: ["sh*"], kinds: ["po"], names: ["web"] }), [
    "pods/shop/web",
    others[3],
  ]);
  assert.deepEqual(await selected({ names: ["shop"] }), ["clusterroles/shop", "namespaces/shop", "pods/other/shop"]);
  assert.deepEqual(await selected({ names: ["w*b*1", "d*db"] }), ["novelties/shop/web-1"]);
  assert.deepEqual(await selected({ excludedNamespaces: ["shop*"] }), ["clusterroles/shop", "pods/other/shop"]);
  assert.deepEqual(await selected({ excludedNamespaces: ["shop"], kinds: ["clusterrole"] }), ["clusterroles/shop"]);
  assert.deepEqual(await selected({ namespaces: ["shop"], excludedKinds: ["ns", "thing"], excludedNames: ["web*"] }), [
    "pods/shop/db",
  ]);
  await assert.rejects(selected({ namespaces: ["shop"], kinds: ["deploy", "pv"] }), /persistentvolumes are not in a/);
  await assert.rejects(selected({ namespaces: ["Shop"] }), /"Shop" is not the name of a namespace/);
  await assert.rejects(selected({ names: ["pods/web"] }), /is not the name of an object/);
});

test("the keys of other namespaces are not read, and hiding them does not make the result partial", async () => {
  await write({ [`${DEFINITIONS}/things.a.example`]: definition("Thing") });
  await store(["pods/shop/a", "pods/other/a", "a.example/things/shop/a", "a.example/things/other/a", "minions/a"]);
  const scope = await scopeOf({ namespaces: ["shop"] });
  source.read = 0;
  for await (const _ of scanScope(source, scope, {}));
  assert.equal(source.read, 3);
  const two = await scopeOf({ namespaces: ["shop"], kinds: ["pod", "cm"] });
  const isPartial = (spans: readonly KeySpan[]): boolean =>
    readablePart(two, { revision: 1, spans, isPartial: true }).isPartial;
  assert.deepEqual([isPartial(two.spans), isPartial(two.spans.slice(1))], [false, true]);
});

test("a second Kubernetes cluster is noticed without reading all keys, and must be chosen or left out", async () => {
  for (let batch = 0; batch < 20; batch++) await store(Array.from({ length: 100 }, (_, i) => `pods/big/${batch}-${i}`));
  await store(["tenant/namespaces/default", "tenant/namespaces/kube-system", "tenant/pods/shop/a"]);
  source.read = 0;
  const roots = await kubernetesRoots(source);
  assert.deepEqual([roots.slice(0, 2), source.read], [["/registry/tenant/", "/registry/"], 1003]);
  await assert.rejects(selected({ kinds: ["pod"] }), /choose one with --kubernetes-prefix/);
  const scope = await resolveSelection({ objects: { kinds: ["pod"] } }, [{ source }], { roots: roots.slice(0, 1) });
  assert.deepEqual(["/registry/tenant/pods/shop/a", "/registry/pods/shop/a"].map(scope.includes), [true, false]);
});

test("revert and diff select by the labels of either version, and report those that cannot be read", async () => {
  const revision = await write({
    "deployments/shop/gained": labelled("db"),
    "configmaps/shop/gone": labelled("web"),
    "deployments/shop/lost": labelled("web"),
    "deployments/shop/other": labelled("db"),
    "deployments/shop/same": labelled("web"),
    "secrets/shop/changed": `${ENCRYPTED}1`,
    "secrets/shop/same": `${ENCRYPTED}1`,
  });
  await write({
    "deployments/shop/gained": labelled("web"),
    "configmaps/shop/gone": undefined,
    "deployments/shop/lost": labelled("broken"),
    "deployments/shop/new": labelled("web"),
    "deployments/shop/other": labelled("db", 2),
    "secrets/shop/changed": `${ENCRYPTED}2`,
  });
  const plan = async (filter: ObjectFilter) =>
    planRevert({ source, cluster: source, revision, span: await scopeOf(filter) });
  const actions = async (filter: ObjectFilter): Promise<string[]> =>
    (await plan(filter)).items.map(({ action, key }) => `${action} ${pathOf(key).split("/")[2]}`).sort();
  assert.deepEqual(await actions({ labels: "app=web" }), [
    "add gone",
    "change gained",
    "change lost",
    "refuse changed",
    "skip new",
  ]);
  assert.deepEqual(await actions({ excludedLabels: "app in (db,broken)" }), ["add gone", "refuse changed", "skip new"]);
  assert.deepEqual(await actions({ kinds: ["secret"] }), ["change changed"]);
  const { differences } = await diffKeys(
    { before: { source, revision }, after: { source } },
    await scopeOf({ labels: "app=db" }),
  );
  const found: string[] = [];
  for await (const { key, undecided } of differences) found.push(`${pathOf(key)} ${undecided?.reason ?? "selected"}`);
  assert.deepEqual(found, [
    "deployments/shop/gained selected",
    "deployments/shop/other selected",
    "secrets/shop/changed its labels cannot be read, as the value is encrypted",
  ]);
  const planned = await plan({ labels: "app=web" });
  assert.equal(planned.unchanged, 1);
  assert.equal((await applyPlan(client, planned, { skipRefused: true })).written, 3);
  assert.deepEqual(await actions({}), ["change changed", "change other", "skip new"]);
});

test("history lists the matching versions of several objects, and the change that follows each", async () => {
  await write({ "deployments/shop/a": labelled("web"), "deployments/shop/b": labelled("web") });
  await client.compact(await write({ "deployments/shop/c": labelled("db") }));
  await write({ "deployments/shop/a": labelled("db"), "deployments/shop/b": undefined, "secrets/shop/s": ENCRYPTED });
  await write({ "deployments/shop/a": labelled("db", 2), "deployments/shop/c": undefined });
  await write({ "deployments/shop/a": labelled("web", 3) });
  const shown = (entry: Entry | undefined): string => {
    const object = entry?.version ? JSON.parse(utf8Text(entry.value)) : undefined;
    return object === undefined ? "-" : object.metadata.labels.app + object.replicas;
  };
  const history = async (filter: ObjectFilter, options?: HistoryOptions) => {
    const { versions, hasMore, undecided } = await scopeHistory(source, await scopeOf(filter), options);
    const lines = versions.map(
      ({ entry, previous }) => `${pathOf(entry.key).at(-1)} ${shown(previous)} ${shown(entry)}`,
    );
    return { lines, hasMore, undecided: undecided.map(({ key }) => pathOf(key)) };
  };
  const lines = ["a - web1", "b - web1", "a web1 db1", "b web1 -", "a db2 web3"];
  const undecided = ["secrets/shop/s"];
  assert.deepEqual(await history({ labels: "app=web" }), { lines, hasMore: false, undecided });
  assert.deepEqual(await history({ labels: "app=web" }, { limit: 2 }), {
    lines: lines.slice(3),
    hasMore: true,
    undecided,
  });
  assert.deepEqual(await history({ kinds: ["deploy"] }, { limit: 2 }), {
    lines: ["c db1 -", "a db2 web3"],
    hasMore: true,
    undecided: [],
  });
  const byPrefix = await resolveSelection({ prefix: utf8("/registry/deployments/") }, [{ source }]);
  assert.equal((await scopeHistory(source, byPrefix)).versions.length, 8);
});
