/** A custom resource runs away under a kube-apiserver and a controller manager, on three members with backups. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { parseMetrics } from "../../../src/apps/doctor/metrics.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { poller } from "../../support/until.ts";
import { archived, backup } from "../archived.ts";
import { ProcessCluster } from "../process-cluster.ts";
import { absent, repository, run } from "../reference.ts";
import { ControlPlane } from "./control-plane.ts";

const skip = absent("kube-apiserver", "kube-controller-manager", "kubectl");
const QUOTA_BYTES = 12_000_000;
const OBJECT_BYTES = 100_000;
const BATCH = 20;
const LIMIT_MS = 240_000;
const NAMED = /database space exceeded: \/registry\/example\.com\/widgets\/ holds \d+% of the data/;

const CRD = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "widgets.example.com" },
  spec: {
    group: "example.com",
    scope: "Namespaced",
    names: { plural: "widgets", kind: "Widget" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
      },
    ],
  },
};

function widget(name: string, round: number): object {
  const metadata = { name, finalizers: ["example.com/a", "example.com/b"] };
  return { apiVersion: "example.com/v1", kind: "Widget", metadata, spec: String(round).padEnd(OBJECT_BYTES, "x") };
}

function finalizers(names: string[] | null): string {
  return `--patch=${JSON.stringify({ metadata: { finalizers: names } })}`;
}

const eventually = poller({ limitMs: LIMIT_MS, intervalMs: 1000 });

test("a resource that grows, and then one object that churns, stop nothing else", { skip }, async (t) => {
  // The default retention of five minutes is tested in the simulator.
  const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`, "--election-timeout=5000", "--rescue-compaction-retention=8s"];
  const cluster = ProcessCluster.empty({ flags });
  let started: ControlPlane | undefined;
  t.after(async () => {
    await started?.close();
    await cluster.close();
  });
  const archive = `file://${cluster.folder}/archive`;
  flags.push(`--backup-url=${archive}`);
  for (let i = 0; i < 3; i++) await cluster.plan("ours");
  for (const member of cluster.members) cluster.spawn(member, "new");
  await cluster.ready(LIMIT_MS);
  await using client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  // The API server would write it after five minutes. A shorter interval would compact the churn away.
  await client.put("compact_rev_key", "0");
  started = await ControlPlane.start({ folder: join(cluster.folder, "plane"), etcdServers: cluster.endpoints });
  const plane = started;
  const lease = ["-n", "kube-system", "get", "lease", "kube-controller-manager", "-o"];
  const leadership = [...lease, "jsonpath={.spec.holderIdentity} {.spec.acquireTime}"];
  const leader = await plane.until("the controller manager leads", leadership, (text) => text.length > 1);
  plane.must(["create", "-f", "-"], JSON.stringify(CRD));
  plane.must(["wait", "--for=condition=Established", "--timeout=120s", "crd/widgets.example.com"]);

  const send = (verb: string, items: object[]): string =>
    plane.kubectl([verb, "--validate=false", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }))
      .stderr;
  const doctor = (): string =>
    run([
      process.execPath,
      join(repository, "dist/cli/etcdctl.js"),
      `--endpoints=${cluster.endpoints.join()}`,
      "doctor",
    ]).stdout;
  const restricted = async (): Promise<number> => {
    const pages = await Promise.all(cluster.endpoints.map(async (url) => (await fetch(`${url}/metrics`)).text()));
    return pages.filter((page) => parseMetrics(page).get("etcd_ts_quota_restricted")![0]!.value > 0).length;
  };
  let rounds = 0;
  const runAway = (write: (round: number) => string): void => {
    let errors = "";
    for (let tries = 0; tries < 100 && !errors.includes("space exceeded"); tries++) errors = write(rounds++);
    assert.match(errors, NAMED);
  };
  const assertClusterWorks = async (name: string): Promise<void> => {
    const renewal = [...lease, "jsonpath={.spec.renewTime}"];
    const before = plane.must(renewal);
    plane.must(["create", "deployment", name, "--image=example.com/web"]);
    await plane.until("it has a pod", ["get", "pods", `--selector=app=${name}`, "-o=name"], (text) => text !== "");
    await plane.until("the controller manager renews its lease", renewal, (text) => text !== before);
    await archived(archive, (await client.maintenance.status()).header!.revision);
  };
  const assertAdmitted = async (): Promise<void> => {
    await eventually("no member refuses", async () => (await restricted()) === 0);
    const event = { apiVersion: "v1", kind: "Event", metadata: { generateName: "e-" }, involvedObject: {} };
    assert.equal(send("create", [event]), "");
  };

  await t.test("objects with finalizers are created without end, listed by doctor, and deleted", async () => {
    const batch = (round: number) => Array.from({ length: BATCH }, (_, i) => widget(`w-${round}-${i}`, round));
    runAway((round) => send("create", batch(round)));
    const report = doctor();
    assert.match(report, /quota is reached: writes to \/registry\/example\.com\/widgets\//);
    assert.match(report, /kubectl get widgets\.example\.com --namespace=default\n/);
    await assertClusterWorks("beside-growth");
    assert.doesNotMatch(cluster.members.map((member) => cluster.log(member)).join(), /all resources are admitted/);
    plane.must(["delete", "widget", "w-0-0", "--wait=false"]);
    plane.must(["patch", "widget", "w-0-0", "--type=merge", finalizers(["example.com/a"])]);
    await eventually("the widgets are gone", () => {
      plane.kubectl(["delete", "widgets.example.com", "--namespace=default", "--all", "--wait=false"]);
      const rows = plane.must([
        "get",
        "widgets",
        "--no-headers",
        "-o=custom-columns=:.metadata.name,:.metadata.deletionTimestamp",
      ]);
      const marked = [...rows.matchAll(/^(\S+) +\d/gm)].map((match) => match[1]!);
      if (marked.length > 0) plane.kubectl(["patch", "widgets", ...marked, "--type=merge", finalizers(null)]);
      return rows === "";
    });
    await assertAdmitted();
  });

  await t.test("one large object is rewritten without end, and its CRD is deleted", async () => {
    // If the deletions took long, the restriction has ended just below the quota, and their history is still there.
    // Only the next restriction compacts it.
    await eventually("a large object is admitted", () => {
      const errors = send("create", [widget("large", 0)]);
      if (errors !== "") assert.match(errors, NAMED);
      return errors === "";
    });
    await assertAdmitted();
    const batch = (round: number) => Array.from({ length: BATCH }, (_, i) => widget("large", 1 + round * BATCH + i));
    // On a slow machine the history may expire before doctor looks.
    await eventually("doctor names the churn", () => {
      runAway((round) => send("replace", batch(round)));
      return /keeps rewriting \/registry\/example\.com\/widgets\//.test(doctor());
    });
    plane.must(["delete", "crd", "widgets.example.com", "--wait=false"]);
    await assertClusterWorks("beside-churn");
    const deletion = ["get", "widget", "large", "-o=jsonpath={.metadata.deletionTimestamp}"];
    await plane.until("the object is marked", deletion, (text) => text !== "");
    plane.must(["patch", "widget", "large", "--type=merge", finalizers(null)]);
    await plane.until("the CRD is gone", ["get", "crds", "-o=name"], (text) => text === "");
    await assertAdmitted();
  });

  assert.equal(plane.must(leadership), leader);
  assert.deepEqual(plane.logged("kube-controller-manager", /leaderelection.*space exceeded/), []);
  assert.deepEqual(plane.logged("kube-apiserver", /[Ll]ease.*space exceeded/), []);
  assert.doesNotMatch(cluster.members.map((member) => cluster.log(member)).join(), /raising alarm/);
  assert.equal(new Set((await cluster.hashes(LIMIT_MS)).hashes).size, 1);
  await backup("verify", archive, "--replay");
});
