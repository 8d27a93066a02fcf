/** The Helm chart with real helm and a real API server. image.test.ts runs its pods. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ControlPlane } from "../kubernetes/control-plane.ts";
import { absent, OUR_ETCD, repository, startMember, temporaryFolder } from "../reference.ts";
import { helm, mustHelm, RELEASE, renderedSpec } from "./chart.ts";
import { must } from "./sandbox.ts";

const skip = absent("helm", "kube-apiserver", "kubectl", "promtool");
const ON = { enabled: true, labels: { release: "prometheus" } };
const EVERYTHING = {
  replicas: 5,
  image: { pullSecrets: ["registry"] },
  persistence: { storageClass: "fast" },
  tls: { certManager: { issuerRef: { name: "ca", kind: "Issuer" }, extraDnsNames: ["etcd.example.com"] } },
  auth: { rootPasswordSecret: "root" },
  backup: { url: "s3://b/p?region=r&path-style=true", credentialsSecret: "s3", restore: true, retention: 0 },
  monitoring: { serviceMonitor: ON, rules: ON, dashboard: ON },
  nodeSpreading: "preferred",
  nodeSelector: { disk: "ssd" },
  tolerations: [{ key: "storage", operator: "Exists" }],
  podAnnotations: { note: 'a: "b" # c' },
  podLabels: { team: "1" },
  extraArgs: ["--log-level=warn"],
  extraEnv: [{ name: "TZ", value: "UTC" }],
  extraVolumes: [{ name: "audit", emptyDir: {} }],
  extraVolumeMounts: [{ name: "audit", mountPath: "/audit" }],
};

/** Stands in for an operator's definition, without its schema. */
function customResource({ group, kind }: Record<"group" | "kind", string>): string {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  return JSON.stringify({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind, plural },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
}

test("helm lint passes, and the default image has the package's version", { skip }, () => {
  for (const values of [{}, EVERYTHING, { tls: { existingSecret: "tls" } }]) mustHelm(["lint", "--strict"], values);
  const { version } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as { version: string };
  assert.ok(mustHelm(["template"], {}).includes(`image: "localhost/etcd-ts:${version}"`));
});

test("values that cannot work are refused by name", { skip }, () => {
  for (const [values, reason] of [
    [{ replicaCount: 3 }, /replicaCount/],
    [{ backup: { url: "s3://b", retention: null } }, /retention/],
    [{ replicas: 0 }, /replicas/],
    [{ fullnameOverride: "a.b" }, /fullnameOverride/],
    [{ tls: { ...EVERYTHING.tls, existingSecret: "tls" } }, /only one of/],
    [{ backup: { restore: true } }, /need backup.url/],
    [{ backup: { url: "file:///tmp/lost" } }, /backup.existingClaim/],
    [{ backup: { url: "s3://b", restore: true, recipients: ["age1a"] } }, /backup.identitySecret/],
  ] as const) {
    const { code, stderr } = helm(["template"], values);
    assert.equal(code, 1);
    assert.match(stderr, reason);
  }
});

test("the alert rules are valid, and select only this release", { skip }, () => {
  const rules = renderedSpec("PrometheusRule", EVERYTHING) as { groups: { rules: { expr: string }[] }[] };
  must(["sh", "-c", "cat | promtool check rules /dev/stdin"], { input: JSON.stringify(rules) });
  for (const { expr } of rules.groups.flatMap((group) => group.rules))
    assert.match(expr, /job="demo-etcd-members",namespace="store"/);
});

test("an API server accepts the chart under the restricted policy; unsafe upgrades are refused", {
  skip,
}, async (t) => {
  const folder = temporaryFolder("chart");
  const member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "data") });
  let plane: ControlPlane | undefined;
  t.after(async () => {
    await plane?.close();
    await member.stop("SIGKILL");
    folder.remove();
  });
  plane = await ControlPlane.start({
    folder: folder.path,
    etcdServers: [`http://${member.endpoint}`],
    withoutControllers: true,
  });
  const definitions = [
    { group: "cert-manager.io", kind: "Certificate" },
    ...["ServiceMonitor", "PrometheusRule"].map((kind) => ({ group: "monitoring.coreos.com", kind })),
  ];
  plane.must(["create", "-f", "-"], definitions.map(customResource).join("\n"));
  plane.must(["create", "namespace", "store"]);
  plane.must(["label", "namespace", "store", "pod-security.kubernetes.io/warn=restricted"]);
  await plane.until("the definitions are served", ["get", "certificates,servicemonitors,prometheusrules"], () => true);
  const strictly = ["create", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f", "-"];
  for (const values of [{}, EVERYTHING]) plane.must(strictly, mustHelm(["template"], values));
  const asRoot = mustHelm(["template"], { podSecurityContext: { runAsUser: 0 } });
  assert.match(plane.kubectl(strictly, asRoot).stderr, /violate PodSecurity/);

  const upgrade = ["upgrade", "--install", ...plane.helmFlags(), RELEASE];
  assert.match(mustHelm(upgrade, EVERYTHING), /https:\/\/demo-etcd.store.svc:2379/);
  assert.match(helm(upgrade, { ...EVERYTHING, replicas: 2 }).stderr, /one at a time/);
  assert.match(helm(upgrade, { ...EVERYTHING, tls: {} }).stderr, /changes the peer URLs/);
  mustHelm(upgrade, { ...EVERYTHING, replicas: 4, tls: { existingSecret: "tls" } });
  assert.match(plane.must(["-n", "store", "get", "statefulset", "demo-etcd", "-o", "yaml"]), /secretName: tls$/m);
});
