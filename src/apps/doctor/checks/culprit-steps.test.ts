import assert from "node:assert/strict";
import { test } from "node:test";
import { message, protobufValue } from "../../../../test/support/kubernetes-values.ts";
import { utf8 } from "../../../base/bytes.ts";
import { confirmedObject } from "../../kubernetes/confirmed-object.ts";
import { keyGroups, namePrefix } from "../key-groups.ts";
import { culpritSteps, groupEvidence } from "./culprit-steps.ts";

type Stored = readonly [key: string, value: Uint8Array];

const json = (apiVersion: string, kind: string, metadata: object): Uint8Array =>
  utf8(JSON.stringify({ apiVersion, kind, metadata }));
const many = (count: number, make: (i: number) => Stored): Stored[] => Array.from({ length: count }, (_, i) => make(i));

function secret(name: string, type: string): Stored {
  const body = message({ 1: message({ 1: name, 3: "shop" }), 3: type });
  return [`/registry/secrets/shop/${name}`, protobufValue({ apiVersion: "v1", kind: "Secret" }, body)];
}

function advice(name: string, stored: readonly Stored[]): Record<"evidence" | "commands", string[]> {
  const samples = stored.map(([key, value]) => ({ key, bytes: 1000, object: confirmedObject(key, value) }));
  const keys = stored.map(([key]) => key);
  const value = { groups: keyGroups(name, keys, samples), listedKeys: keys.length, isPartial: false };
  const space = { name, keys: keys.length, liveBytes: 1, historyBytes: 0, growthBytesPerSecond: 0, isRefused: true };
  const culprit = { ...space, hasGrown: true, contents: { ok: true, value } } as const;
  const commands = culpritSteps(culprit, ["etcdctl"]).flatMap(({ command }) => command?.join(" ") ?? []);
  assert.equal(commands[0], `etcdctl du ${name}`);
  return { evidence: groupEvidence(culprit), commands: commands.slice(1) };
}

test("Helm release Secrets are grouped apart from other Secrets in their namespace, and the remedy only lists them", () => {
  const history = many(20, (i) => secret(`sh.helm.release.v1.app.v${i}`, "helm.sh/release.v1"));
  assert.deepEqual(advice("/registry/secrets/", [secret("db-password", "Opaque"), ...history]), {
    evidence: [
      "about 20 kB: 20 secrets in namespace shop named sh.helm.release.v1.app.v*, type helm.sh/release.v1",
      "about 1.0 kB: 1 secrets in namespace shop, type Opaque",
    ],
    commands: ["kubectl get secrets --namespace=shop --field-selector=type=helm.sh/release.v1"],
  });
});

test("a resource's name and namespace come from its stored objects, under any key prefix", () => {
  for (const [prefix, apiVersion, kind, namespace, listed] of [
    ["/registry/persistentvolumes/", "v1", "PersistentVolume", undefined, "persistentvolumes"],
    ["/registry/prod/minions/", "v1", "Node", undefined, "nodes"],
    ["/t/ingress/", "networking.k8s.io/v1", "Ingress", "a", "ingresses.networking.k8s.io --namespace=a"],
    ["/a/b/example.com/mice/", "example.com/v1", "Mouse", "a", "mice.example.com --namespace=a"],
    [
      "/openshift.io/oauth/clients/",
      "oauth.openshift.io/v1",
      "OAuthClient",
      undefined,
      "oauthclients.oauth.openshift.io",
    ],
  ] as const) {
    const folder = namespace === undefined ? prefix : `${prefix}${namespace}/`;
    const stored = many(3, (i) => [`${folder}o-${i}`, json(apiVersion, kind, { name: `o-${i}`, namespace })]);
    assert.deepEqual(advice(prefix, stored).commands, [`kubectl get ${listed}`]);
  }
});

test("text, encrypted, misplaced or malicious values are not attributed to a Kubernetes resource", () => {
  for (const value of [
    () => utf8("text"),
    () => utf8("k8s:enc:aescbc:v1:key:..."),
    () => json("v1", "Secret", { name: "other", namespace: "shop" }),
    (name: string) => json("v1", "--all", { name, namespace: "shop" }),
  ]) {
    const stored = many(3, (i) => [`/registry/secrets/shop/s-${i}`, value(`s-${i}`)]);
    assert.deepEqual(advice("/registry/secrets/", stored), {
      evidence: ["about 3.0 kB: 3 keys under /registry/secrets/shop/s-"],
      commands: ["etcdctl get /registry/secrets/shop/s- --prefix --keys-only"],
    });
  }
});

test("namePrefix() strips the generated suffix of a name", () => {
  for (const marked of [
    "web-|5d4f8c7b9-xwkzp",
    "pvc-|0b1c2d3e-aaaa-4bcd-8123-0123456789ab",
    "w|12",
    "db-password|",
    "|17",
  ])
    assert.equal(namePrefix(marked.replace("|", "")), marked.split("|")[0]);
});

test("a key group's size is extrapolated from its sampled values", () => {
  const keys = Array.from({ length: 100 }, (_, i) => `/a/b/log-${i}`);
  assert.deepEqual(keyGroups("/a/b/", keys, [{ key: keys[7]!, bytes: 10, object: undefined }]), [
    { prefix: "/a/b/log-", keys: 100, bytes: 1000, object: undefined },
  ]);
});

test("the evidence counts the values that could not be decoded, and gives the cause", () => {
  const value = {
    groups: [],
    listedKeys: 9,
    isPartial: false,
    unreadable: { values: 2, sampled: 9, reason: "encrypted" },
  };
  const culprit = { name: "/registry/secrets/", contents: { ok: true, value } } as unknown as Parameters<
    typeof groupEvidence
  >[0];
  assert.match(groupEvidence(culprit).join(), /could not run for 2 of 9 sampled values; the first is encrypted/);
});
