/** The Helm chart with real helm and a real API server. image.test.ts runs its pods. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../support/until.ts";
import { ControlPlane } from "../kubernetes/control-plane.ts";
import { absent, OUR_ETCD, repository, run, startMember, temporaryFolder } from "../reference.ts";
import { helm, mustHelm, OFFLINE, RELEASE, renderedSpec } from "./chart.ts";
import { must } from "./sandbox.ts";

const skip = absent("helm", "kube-apiserver", "kubectl", "promtool");
const ON = { enabled: true, labels: { release: "prometheus" } };
const CONTAINER = { image: "x", securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } } };
const EVERYTHING = {
  replicas: 5,
  image: { pullSecrets: ["registry"], digest: `sha256:${"0".repeat(64)}` },
  persistence: { storageClass: "fast", size: "1.5Gi" },
  tls: { certManager: { issuerRef: { name: "ca", kind: "Issuer" }, extraDnsNames: ["etcd.example.com"] } },
  auth: { enabled: true, rootPasswordSecret: "root" },
  scaleDown: { admissionPolicy: true },
  snapshot: { existingClaim: "old", file: "a $(B): c.db" },
  service: { type: "LoadBalancer", annotations: { port: "1" }, loadBalancerSourceRanges: ["10.0.0.0/8"] },
  networkPolicy: {
    enabled: true,
    clients: [{ podSelector: { matchLabels: { app: "shop" } } }, { ipBlock: { cidr: "10.0.0.0/8" } }],
  },
  serviceAccount: { create: true, annotations: { role: "a:b" } },
  affinity: {
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [
        { weight: 1, podAffinityTerm: { topologyKey: "rack", labelSelector: {} } },
      ],
    },
  },
  extraContainers: [{ name: "sidecar", ...CONTAINER }],
  initContainers: [{ name: "init", ...CONTAINER }],
  autoCompactionRetention: 1_000_000,
  podSecurityContext: { runAsUser: 1_000_680_000 },
  resources: { requests: { memory: 2_000_000_000 } },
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
  assert.ok(mustHelm(["template"], OFFLINE).includes(`image: "localhost/etcd-ts:${version}"`));
});

test("values that cannot work are refused by name", { skip }, () => {
  for (const [values, reason] of [
    [{ replicaCount: 3 }, /replicaCount/],
    [{}, /without access to the cluster.*tls.existingSecret, or tls.enabled=false/],
    [{ tls: { enabled: false, existingSecret: "tls" } }, /contradicts/],
    [{ backup: { url: "s3://b", retention: null } }, /retention/],
    [{ auth: { enabled: true } }, /needs auth.rootPasswordSecret/],
    [{ image: { digest: "abc" } }, /digest/],
    [{ snapshot: { file: "a.db" } }, /snapshot.existingClaim/],
    [{ service: { loadBalancerSourceRanges: ["10.0.0.0/8"] } }, /needs service.type/],
    [{ backup: { url: "/backup/../tmp", existingClaim: "a" } }, /under .backup/],
    [{ backup: { url: "/backup/a" } }, /backup.existingClaim/],
    [{ auth: null }, /missing property 'auth'/],
    [{ replicas: 0 }, /replicas/],
    [{ fullnameOverride: "a.b" }, /fullnameOverride/],
    [{ tls: { ...EVERYTHING.tls, existingSecret: "tls" } }, /only one of/],
    [{ tls: { existingSecret: "tls" }, networkPolicy: { clients: [{ podSelector: {} }] } }, /networkPolicy.enabled/],
    [{ tls: { enabled: false }, networkPolicy: { metrics: [{ podSelector: {} }] } }, /networkPolicy.enabled/],
    [{ service: { externalTrafficPolicy: "Local" } }, /externalTrafficPolicy needs service.type/],
    [{ ...EVERYTHING, networkPolicy: { enabled: true } }, /LoadBalancer Service.*add an ipBlock/],
    [{ ...EVERYTHING, networkPolicy: { enabled: true, clients: [{ podSelector: {} }] } }, /add an ipBlock/],
    [{ backup: { restore: true } }, /need backup.url/],
    [{ backup: { url: "file:///tmp/lost" } }, /backup.existingClaim/],
    [{ backup: { url: "s3://b", restore: true, recipients: ["age1a"] } }, /backup.identitySecret/],
  ] as const) {
    const { code, stderr } = helm(["template"], values);
    assert.equal(code, 1);
    assert.match(stderr, reason);
  }
});

test("numbers and texts reach the pods as they were given", { skip }, () => {
  const text = mustHelm(["template"], EVERYTHING);
  assert.doesNotMatch(text.replace(/kind: PrometheusRule.*?\n---/s, ""), /\de\+\d/);
  for (const part of ["retention=1000000\n", "etcd-ts@sha256:000", "/snapshot/a $$(B): c.db", "--client-cert-auth"])
    assert.ok(text.includes(part), part);
  assert.match(text, /"rack".*"kubernetes.io.hostname"/);
});

test("a NetworkPolicy sees the addresses of clients from outside, unless the values say otherwise", { skip }, () => {
  const policy = (service: object, networkPolicy: object = EVERYTHING.networkPolicy): string | undefined =>
    /externalTrafficPolicy: (\w+)/.exec(mustHelm(["template"], { ...OFFLINE, service, networkPolicy }))?.[1];
  assert.equal(policy({ type: "LoadBalancer" }), "Local");
  assert.equal(policy({ type: "NodePort" }), "Local");
  assert.equal(policy({ type: "NodePort", externalTrafficPolicy: "Cluster" }), "Cluster");
  assert.equal(policy({ type: "LoadBalancer" }, { enabled: false }), undefined);
  assert.equal(policy({ type: "ClusterIP" }), undefined);
});

test("a backup in Azure can use a workload identity", { skip }, () => {
  const text = mustHelm(["template"], {
    ...OFFLINE,
    backup: { url: "azblob://backups/etcd?account=mystorage" },
    serviceAccount: { create: true, annotations: { "azure.workload.identity/client-id": "id" } },
    podLabels: { "azure.workload.identity/use": "true" },
  });
  for (const part of ["azblob://backups/etcd?account=mystorage", "identity/client-id", 'identity/use":"true"'])
    assert.ok(text.includes(part), part);
});

test("peers still need certificates when clients do not", { skip }, () => {
  const text = mustHelm(["template"], { tls: { existingSecret: "tls", clientCertAuth: false } });
  assert.doesNotMatch(text, /--client-cert-auth|--trusted-ca-file/);
  assert.match(text, /--join-cacert.*--peer-client-cert-auth/s);
});

test("values that an older release lacks may be absent, as after --reuse-values", { skip }, () => {
  const added = [
    "scaleDown",
    "snapshot",
    "service",
    "networkPolicy",
    "serviceAccount",
    "affinity",
    "readinessDelaySeconds",
    "extraContainers",
    "initContainers",
  ];
  const tls = { existingSecret: "tls" };
  const older = {
    ...Object.fromEntries(added.map((key) => [key, null])),
    image: { digest: null },
    auth: { enabled: null },
    tls: { ...tls, clientCertAuth: null, extraDnsNames: null },
  };
  assert.equal(mustHelm(["template"], older), mustHelm(["template"], { tls }));
});

test("the alert rules are valid, and select only this release", { skip }, () => {
  const rules = renderedSpec("PrometheusRule", EVERYTHING) as { groups: { rules: { expr: string }[] }[] };
  must(["sh", "-c", "cat | promtool check rules /dev/stdin"], { input: JSON.stringify(rules) });
  for (const { expr } of rules.groups.flatMap((group) => group.rules))
    assert.match(expr, /job="demo-etcd-members",namespace="store"/);
});

function checkDefaults(plane: ControlPlane): void {
  const upgrade = ["upgrade", "--install", ...plane.helmFlags(), "closed"];
  const get = (object: string, path: string): string =>
    plane.must(["-n", "store", "get", object, `-o=jsonpath={${path}}`]);
  const certificates = (): X509Certificate[] =>
    ["ca", "member", "client"].map(
      (holder) =>
        new X509Certificate(Buffer.from(get(`secret/closed-etcd-${holder}-tls`, ".data.tls\\.crt"), "base64")),
    );
  const serials = (): string[] => certificates().map(({ serialNumber }) => serialNumber);

  const example = /<<EOF\n(.*)\nEOF/s.exec(mustHelm(upgrade, {}))![1]!;
  plane.must(["-n", "store", "create", "serviceaccount", "default"]);
  plane.must(["-n", "store", "create", "--dry-run=server", "--warnings-as-errors", "-f", "-"], example);
  assert.match(get("statefulset/closed-etcd", "..args"), /"--client-cert-auth".*"--peer-client-cert-auth"/);
  assert.equal(get("networkpolicy/closed-etcd", ".spec.ingress[*].ports[*].port"), "2379");
  const [ca, member, client] = certificates();
  const peer = "closed-etcd-0.closed-etcd-members.store.svc.cluster.local";
  assert.ok(member!.verify(ca!.publicKey) && client!.verify(ca!.publicKey));
  assert.ok(member!.checkHost(peer) && member!.checkHost("closed-etcd.store.svc") && !client!.checkHost(peer));

  const first = serials();
  mustHelm(upgrade, {});
  assert.equal(run(["helm", "uninstall", ...plane.helmFlags(), "--namespace=store", "closed"]).code, 0);
  mustHelm(upgrade, {});
  assert.deepEqual(serials(), first);
  plane.must(["-n", "store", "delete", "secret/closed-etcd-client-tls"]);
  mustHelm(upgrade, { tls: { extraDnsNames: ["etcd.example.com"] } });
  assert.deepEqual(
    serials().map((serial) => first.includes(serial)),
    [true, false, false],
  );
  assert.ok(certificates()[1]!.checkHost("etcd.example.com"));
  plane.must(["-n", "store", "delete", "secret/closed-etcd-ca-tls"]);
  assert.match(helm([...upgrade, "--reset-values"], {}).stderr, /closed-etcd-ca-tls is gone/);

  assert.match(helm(upgrade, { monitoring: { serviceMonitor: ON } }).stderr, /networkPolicy.metrics/);
  assert.match(helm(upgrade, { service: { type: "NodePort" } }).stderr, /networkPolicy.clients/);
}

function checkOpenRelease(plane: ControlPlane): void {
  const upgrade = ["upgrade", "--install", ...plane.helmFlags(), "open"];
  const plain = { tls: { enabled: false } };
  assert.match(mustHelm(upgrade, plain), /TLS is off/);
  assert.match(helm([...upgrade, "--reset-values"], {}).stderr, /Set tls.enabled=false/);
  assert.doesNotMatch(plane.must(["-n", "store", "get", "secrets,networkpolicies"]), /open-etcd/);
  mustHelm(upgrade, plain);

  // The release's volumes outlive the uninstall.
  assert.equal(run(["helm", "uninstall", ...plane.helmFlags(), "--namespace=store", "open"]).code, 0);
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "data-open-etcd-0" }, spec };
  plane.must(["-n", "store", "create", "-f", "-"], JSON.stringify(claim));
  assert.match(helm(upgrade, {}).stderr, /data-open-etcd-0.*tls.enabled=false.*is empty, set tls.enabled=true/);
  mustHelm(upgrade, { tls: { enabled: true } });
}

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
  for (const values of [{ tls: { enabled: false } }, EVERYTHING]) plane.must(strictly, mustHelm(["template"], values));
  const asRoot = mustHelm(["template"], { ...OFFLINE, podSecurityContext: { runAsUser: 0 } });
  assert.match(plane.kubectl(strictly, asRoot).stderr, /violate PodSecurity/);

  await t.test("a default installation is closed to strangers", () => checkDefaults(plane));
  await t.test("a release without TLS stays as it is until its values say so", () => checkOpenRelease(plane));

  const upgrade = ["upgrade", "--install", ...plane.helmFlags(), RELEASE];
  assert.match(mustHelm(upgrade, EVERYTHING), /https:\/\/demo-etcd.store.svc:2379/);
  assert.match(helm(upgrade, { ...EVERYTHING, replicas: 2, scaleDown: { hook: false } }).stderr, /one at a time/);
  assert.match(helm(upgrade, { ...EVERYTHING, tls: { enabled: false } }).stderr, /changes the peer URLs/);
  assert.match(helm(upgrade, { ...EVERYTHING, tls: {} }).stderr, /does not use the chart's own certificates/);
  assert.match(helm(upgrade, { ...EVERYTHING, persistence: { storageClass: "fast" } }).stderr, /Enlarge the volumes/);

  // No pod runs here: a hook never succeeds, and an upgrade that does not shrink must need none.
  assert.match(mustHelm(upgrade, { ...EVERYTHING, auth: {} }), /WARNING.*open to every certificate.*LoadBalancer/);
  assert.match(helm([...upgrade, "--timeout=1s"], { ...EVERYTHING, replicas: 3 }).stderr, /pre-upgrade hooks failed/);
  const set = ["-n", "store", "statefulset/demo-etcd"];
  assert.equal(plane.must(["get", ...set, "-o=jsonpath={.spec.replicas}"]), "5");
  assert.doesNotMatch(plane.must(["get", "-n", "store", "job/demo-etcd-shrink", "-o=yaml"]), /--size-file/);

  const setReady = (readyReplicas: number): string =>
    plane.must([
      "patch",
      ...set,
      "--subresource=status",
      "-p",
      JSON.stringify({ status: { replicas: 5, readyReplicas } }),
    ]);
  const scale = (replicas: number, ...flags: string[]): string =>
    plane.kubectl(["scale", ...set, `--replicas=${replicas}`, ...flags]).stderr;
  const isRefused = (): boolean => scale(5) === "" && scale(3).includes("members must leave");
  await until(isRefused, "the policy refuses kubectl scale", 60_000);
  setReady(5);
  assert.equal(scale(3, "--dry-run=server"), "");
  plane.must(["patch", ...set, "--dry-run=server", "-p", JSON.stringify({ spec: { replicas: 3 } })]);
  assert.deepEqual([scale(7), scale(0), scale(5)], ["", "", ""]);
  // kubectl now owns the number of replicas.
  const withoutHooks = [...upgrade, "--no-hooks", "--force-conflicts"];
  const smaller = { ...EVERYTHING, replicas: 4, tls: { existingSecret: "tls" } };
  setReady(5);
  assert.match(helm(withoutHooks, smaller).stderr, /members must leave/);
  setReady(4);
  mustHelm(withoutHooks, smaller);
  assert.match(plane.must(["-n", "store", "get", "statefulset", "demo-etcd", "-o", "yaml"]), /secretName: tls$/m);
});
