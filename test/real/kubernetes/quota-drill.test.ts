/**
 * PersistentVolumes, Helm's Secrets and a custom resource each fill the quota under a real API server. Every command
 * that doctor prints is pasted into a shell unedited, and no object may be lost by that.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { poller } from "../../support/until.ts";
import { ProcessCluster } from "../process-cluster.ts";
import { absent, repository, run } from "../reference.ts";
import { ControlPlane } from "./control-plane.ts";

const skip = absent("kube-apiserver", "kube-controller-manager", "kubectl", "helm");
const QUOTA_BYTES = 16_000_000;
const OBJECT_BYTES = 200_000;
const BATCH = 4;
const LIMIT_MS = 240_000;

interface Culprit {
  readonly path: string;
  /** Creates some objects, and returns the errors. */
  write(plane: ControlPlane, round: number, folder: string): string;
  /** The command that doctor must print. */
  readonly listing: string;
  /** The names that an operator would pick from its output. */
  readonly unwanted: RegExp;
}

const create = (plane: ControlPlane, items: readonly object[]): string =>
  plane.kubectl(["create", "--validate=false", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }))
    .stderr;
const batch = (round: number, make: (name: string, bytes: number) => object): object[] =>
  Array.from({ length: BATCH }, (_, i) => make(`runaway-${round * BATCH + i}`, OBJECT_BYTES));

const volume = (name: string, bytes: number): object => ({
  apiVersion: "v1",
  kind: "PersistentVolume",
  metadata: { name, annotations: { note: "x".repeat(bytes) } },
  spec: { capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"], hostPath: { path: "/data" } },
});
const widget = (name: string, bytes: number): object => ({
  apiVersion: "example.com/v1",
  kind: "Widget",
  metadata: { name, namespace: "shop" },
  spec: "x".repeat(bytes),
});
const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
const DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "widgets.example.com" },
  spec: {
    group: "example.com",
    scope: "Namespaced",
    names: { plural: "widgets", kind: "Widget" },
    versions: [{ name: "v1", served: true, storage: true, schema }],
  },
};

function helmUpgrade(plane: ControlPlane, _round: number, folder: string): string {
  const chart = join(folder, "chart");
  mkdirSync(chart, { recursive: true });
  writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: app\nversion: 1.0.0\n");
  writeFileSync(join(chart, "data.bin"), randomBytes(2 * OBJECT_BYTES));
  const upgrade = ["upgrade", "--install", "app", chart, "--namespace=shop", "--history-max=0", ...plane.helmFlags()];
  return run(["helm", ...upgrade], { env: { HOME: folder, KUBECONFIG: "/dev/null" } }).stderr;
}

const CULPRITS: readonly Culprit[] = [
  {
    path: "persistentvolumes/",
    write: (plane, round) => create(plane, batch(round, volume)),
    listing: "kubectl get persistentvolumes",
    unwanted: /^runaway-\d+/gm,
  },
  {
    path: "secrets/",
    write: helmUpgrade,
    listing: "kubectl get secrets --namespace=shop --field-selector=type=helm.sh/release.v1",
    unwanted: /^sh\.helm\.release\.v1\.app\.v\d+/gm,
  },
  {
    path: "example.com/widgets/",
    write: (plane, round) => create(plane, batch(round, widget)),
    listing: "kubectl get widgets.example.com --namespace=shop",
    unwanted: /^runaway-\d+/gm,
  },
];

const eventually = poller({ limitMs: LIMIT_MS, intervalMs: 2000 });

async function drill(t: TestContext, setting: { prefix: string; neighbour?: string }): Promise<void> {
  const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`, "--election-timeout=5000"];
  const cluster = await ProcessCluster.start(["ours"], { flags });
  const planes: ControlPlane[] = [];
  t.after(async () => {
    for (const each of planes) await each.close();
    await cluster.close();
  });
  const { folder, endpoints: etcdServers } = cluster;
  // As under Kamaji. The members then never compact, so the recovery needs doctor's compaction.
  const args = (prefix: string): string[] => [`--etcd-prefix=${prefix}`, "--etcd-compaction-interval=0"];
  const plane = await ControlPlane.start({ folder: join(folder, "plane"), etcdServers, args: args(setting.prefix) });
  planes.push(plane);
  if (setting.neighbour !== undefined) {
    const options = { folder: join(folder, "neighbour"), etcdServers, withoutControllers: true };
    planes.push(await ControlPlane.start({ ...options, args: args(setting.neighbour) }));
  }
  await using client = new EtcdClient({ endpoints: etcdServers, timeoutMs: 30_000 });
  const lease = ["-n", "kube-system", "get", "lease", "kube-controller-manager", "-o=jsonpath={.spec.renewTime}"];
  await plane.until("the controller manager leads", lease, (text) => text !== "");
  plane.must(["create", "namespace", "shop"]);
  plane.must(["create", "secret", "generic", "db-password", "--namespace=shop", "--from-literal=a=b"]);
  assert.equal(create(plane, [DEFINITION, volume("database", 1)]), "");
  plane.must(["wait", "--for=condition=Established", "--timeout=120s", "crd/widgets.example.com"]);
  assert.equal(create(plane, [widget("precious", 1)]), "");

  const etcdctl = `etcdctl() { "$NODE" "$ETCDCTL" "$@"; }`;
  const env = {
    NODE: process.execPath,
    ETCDCTL: join(repository, "dist/cli/etcdctl.js"),
    KUBECONFIG: join(folder, "plane/controllers.yaml"),
    HOME: folder,
  };
  const shell = (text: string) => run(["bash", "-c", `${etcdctl}\n${text}`], { env });
  const doctor = (): string => shell(`etcdctl --endpoints=${etcdServers.join()} --dial-timeout=20s doctor`).stdout;
  const keys = async (): Promise<string[]> =>
    (await client.range({ prefix: "/" }, { keysOnly: true })).kvs.map(({ key }) => key);
  const assertKept = async (before: readonly string[]): Promise<void> => {
    const after = new Set(await keys());
    assert.deepEqual(
      before.filter((key) => !after.has(key)),
      [],
    );
  };
  /** Returns the output of each command. */
  const pasteAll = (report: string): Map<string, string> =>
    new Map(
      (report.match(/^ {4}(?:etcdctl|etcdutl|kubectl|helm|env|df) (?:.*\\\n)*.*/gm) ?? []).map((command) => {
        const { code, stdout, stderr } = shell(command);
        assert.ok(code === 0 || stderr.includes("has been compacted"), `${command}: ${stderr}`);
        return [command.replace(/\s*\\\n\s*/g, " ").trim(), stdout];
      }),
    );

  for (const { path, write, listing, unwanted } of CULPRITS)
    await t.test(`${path} fills the quota`, async (step) => {
      const bystanders = await keys();
      let errors = "";
      for (let round = 0; round < 200 && !errors.includes("space exceeded"); round++) {
        errors = write(plane, round, folder);
        // For the API server's compactor, which runs between the writes of a slower runaway.
        await client.compact((await client.put("compactions", String(round))).header.revision, { physical: true });
      }
      assert.ok(errors.includes(`space exceeded: ${setting.prefix}/${path} holds`), errors);

      const all = await keys();
      const report = doctor();
      step.diagnostic(report);
      const outputs = pasteAll(report);
      await assertKept(all);
      const renewal = plane.must(lease);
      await plane.until("the controller manager renews its lease", lease, (text) => text !== renewal);
      for (const each of planes.slice(1)) each.must(["create", "secret", "generic", randomBytes(4).toString("hex")]);

      const names = outputs.get(listing)?.match(unwanted) ?? assert.fail(`${listing} lists nothing in:\n${report}`);
      const [, , resource = "", scope = "--namespace=default"] = listing.split(" ");
      await eventually("the culprit is gone, and all writes are admitted", async () => {
        plane.kubectl(["delete", resource, scope, "--wait=false", "--ignore-not-found", ...names]);
        const again = doctor();
        pasteAll(again);
        const left = (await keys()).filter((key) => names.includes(key.slice(key.lastIndexOf("/") + 1)));
        return left.length === 0 && !again.includes("[quota-restricted]");
      });
      await assertKept(bystanders);
    });

  assert.deepEqual(plane.logged("kube-controller-manager", /leaderelection.*space exceeded/), []);
  assert.doesNotMatch(cluster.log(cluster.members[0]!), /raising alarm/);
}

test("under the default prefix", { skip }, (t) => drill(t, { prefix: "/registry" }));

test("under a prefix of two segments, beside another API server", { skip }, (t) =>
  drill(t, { prefix: "/registry/prod", neighbour: "/registry" }),
);
