/**
 * What this project is for: the API server of Kubernetes keeps its state in our members. Each test runs on 1.38,
 * in the extended run on 1.34 too, and is skipped where their programs are absent.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { ProcessCluster } from "../process-cluster.ts";
import { type Member, missing, mustRun, OUR_ETCD, reference, startMember, temporaryFolder } from "../reference.ts";
import { ControlPlane, testEachKubernetes } from "./control-plane.ts";

const skip = missing("etcd", "etcdctl", "etcdutl");
const timeout = 600_000;

const DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "bakeries.example.com" },
  spec: {
    group: "example.com",
    names: { kind: "Bakery", plural: "bakeries" },
    scope: "Namespaced",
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

const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web", namespace: "shop" },
  spec: {
    replicas: 3,
    selector: { matchLabels: { app: "web" } },
    template: {
      metadata: { labels: { app: "web" } },
      spec: { containers: [{ name: "nginx", image: "nginx" }] },
    },
  },
};

const PODS = ["get", "pods", "-n", "shop", "-o", "name"];
/** Version 0 is always served from the API server's cache. */
const CACHED_PODS = ["get", "--raw", "/api/v1/namespaces/shop/pods?resourceVersion=0"];
const SETTINGS = ["get", "configmaps", "-n", "shop", "-o", "name"];

function settings(from: number, to: number): string {
  const items = Array.from({ length: to - from }, (_, i) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `settings-${String(from + i).padStart(3, "0")}`, namespace: "shop" },
    data: { number: String(from + i), text: "x".repeat(500) },
  }));
  return JSON.stringify({ apiVersion: "v1", kind: "List", items });
}

const lines = (text: string): string[] => text.split("\n").filter((line) => line !== "");

/** Every key that the control plane made, with what differs from run to run masked. */
function keysOf(member: Member): string[] {
  const listed = mustRun("etcdctl", `--endpoints=${member.endpoint}`, "get", "/registry", "--prefix", "--keys-only");
  return lines(listed)
    .filter((key) => !/^\/registry\/(events|leases|masterleases|ranges|pods|replicasets)\//.test(key))
    .map((key) => key.replace(/[0-9a-f]{8}-[0-9a-f-]{27}/, "UID").replace(/\d+\.\d+\.\d+\.\d+/, "ADDRESS"))
    .sort();
}

async function hasPods(plane: ControlPlane, count: number): Promise<void> {
  await plane.until(`${count} pods`, PODS, (text) => lines(text).length === count);
}

/** A shop is opened: a deployment with its pods, a kind of its own, three hundred settings. */
async function openShop(plane: ControlPlane): Promise<void> {
  plane.must(["create", "namespace", "shop"]);
  await plane.until("the namespace has its account", ["get", "serviceaccount", "default", "-n", "shop"], () => true);
  plane.must(["apply", "-f", "-"], JSON.stringify(DEFINITION));
  plane.must(["apply", "-f", "-"], JSON.stringify(DEPLOYMENT));
  await plane.until("the kind is served", ["get", "bakeries", "-n", "shop"], () => true);
  const bakery = {
    apiVersion: "example.com/v1",
    kind: "Bakery",
    metadata: { name: "corner", namespace: "shop" },
    spec: { ovens: 2 },
  };
  plane.must(["apply", "-f", "-"], JSON.stringify(bakery));
  plane.must(["create", "-f", "-"], settings(0, 300));
  await hasPods(plane, 3);
}

/**
 * Adds a Deployment beside the five pods of `web`, and waits for its three. The name must be new: after a restore, the
 * controllers' caches reload one by one, and a discarded ReplicaSet of that name would cause a second rollout.
 */
async function addDeployment(plane: ControlPlane, name: string): Promise<void> {
  plane.must(["create", "-f", "-"], JSON.stringify(DEPLOYMENT).replaceAll('"web"', `"${name}"`));
  const isListed = (text: string): boolean => text === `deployment.apps/${name}\ndeployment.apps/web\n`;
  await plane.until(`${name} is listed`, ["get", "deployments", "-n", "shop", "-o", "name"], isListed);
  const isScaled = (pods: string[]): boolean =>
    pods.length === 8 && pods.filter((pod) => pod.startsWith(`pod/${name}-`)).length === 3;
  await plane.until(`${name} has its pods`, PODS, (text) => isScaled(lines(text)));
}

async function completedRangeStreams(member: Member): Promise<number> {
  const metrics = await (await fetch(`http://${member.endpoint}/metrics`)).text();
  const count = /^grpc_server_handled_total\{grpc_code="OK",grpc_method="RangeStream",.*\} (\d+)$/m.exec(metrics)?.[1];
  assert.ok(count !== undefined, "the member counts RangeStream calls");
  return Number(count);
}

/** Settings in pages of fifty: each page continues at the revision of the first. */
function readSettings(plane: ControlPlane): string[] {
  const names = plane.must(["get", "configmaps", "-n", "shop", "--chunk-size=50", "-o", "name"]);
  return lines(names).filter((name) => name.includes("settings-"));
}

testEachKubernetes(
  "a control plane on one member lives through kill -9, defragmentation and two restores, with no restart",
  {
    skip,
    timeout,
  },
  async (version) => {
    const folder = temporaryFolder("kubernetes");
    const dataDir = join(folder.path, "data");
    let member = await startMember({ command: OUR_ETCD, dataDir });
    const { clientPort } = member;
    const args = ["--etcd-compaction-interval=5s"];
    let plane: ControlPlane | undefined;
    try {
      plane = await ControlPlane.start({
        version,
        folder: join(folder.path, "plane"),
        etcdServers: [`http://${member.endpoint}`],
        args,
        // A controller manager exits if it cannot renew its lease for ten seconds.
        withoutLeaderElection: true,
      });
      await openShop(plane);
      assert.equal(readSettings(plane).length, 300);

      await member.stop("SIGKILL");
      member = await startMember({ command: OUR_ETCD, dataDir, clientPort });
      await plane.until("ready again", ["get", "--raw", "/readyz"], (text) => text === "ok");
      plane.must(["scale", "deployment", "web", "-n", "shop", "--replicas=5"]);
      await hasPods(plane, 5);
      assert.equal(readSettings(plane).length, 300);

      plane.must(["create", "-f", "-"], settings(300, 400));
      mustRun("etcdctl", `--endpoints=${member.endpoint}`, "defrag");
      const etcdctl = (...words: string[]): Promise<unknown> =>
        promisify(execFile)(process.execPath, [join(OUR_ETCD[1]!, "../etcdctl.js"), ...words], { cwd: folder.path });
      await etcdctl(`--endpoints=${member.endpoint}`, "snapshot", "save", "backup.db");
      const saved = plane.must(PODS);
      // No owner is deleted: a running garbage collector remembers that, and may delete its restored dependents.
      plane.must(["delete", "--raw", "/api/v1/namespaces/shop/configmaps"]);
      assert.equal(keysOf(member).filter((key) => key.includes("/shop/settings-")).length, 0);
      await addDeployment(plane, "discarded");

      // As tutorials have it. The second restore finds no trace of the revisions after the first.
      for (const [old, restored, flags] of [
        [dataDir, "default.etcd", []],
        [join(folder.path, "default.etcd"), "from-backup", ["--data-dir", "from-backup"]],
      ] as const) {
        await member.stop();
        rmSync(old, { recursive: true });
        await etcdctl("snapshot", "restore", "backup.db", ...flags);
        member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, restored), clientPort });
        await plane.until("exactly the snapshot's pods are listed", PODS, (text) => text === saved);
        await plane.until("the cache has exactly those", CACHED_PODS, (text) => JSON.parse(text).items.length === 5);
        await plane.until("the settings are back", SETTINGS, (text) => text.match(/settings-/g)?.length === 400);
        await addDeployment(plane, `after-${restored.replace(".", "-")}`);
      }
      assert.equal(readSettings(plane).length, 400);
      assert.equal(JSON.parse(plane.must(["get", "--raw", "/version"])).minor, version.slice(2));
      // 1.38 has filled its caches through RangeStream. It would silently read pages if that call were not implemented.
      const streams = await completedRangeStreams(member);
      assert.ok(version === "1.38" ? streams >= 20 : streams === 0, `${streams} RangeStream calls`);
    } finally {
      await plane?.close();
      await member.stop("SIGKILL");
      folder.remove();
    }
  },
);

testEachKubernetes("a control plane keeps the same keys in ours and in etcd", { skip, timeout }, async (version) => {
  const folder = temporaryFolder("kubernetes-keys");
  const keys: string[][] = [];
  try {
    for (const [name, command] of [
      ["etcd", [reference("etcd")!]],
      ["ours", OUR_ETCD],
    ] as const) {
      const member = await startMember({ command, dataDir: join(folder.path, name) });
      const plane = await ControlPlane.start({
        version,
        folder: join(folder.path, `${name}-plane`),
        etcdServers: [`http://${member.endpoint}`],
      });
      try {
        await openShop(plane);
        keys.push(keysOf(member));
      } finally {
        await plane.close();
        await member.stop("SIGKILL");
      }
    }
    assert.ok(keys[0]!.length > 300);
    assert.deepEqual(keys[1], keys[0]);
  } finally {
    folder.remove();
  }
});

/** Creates settings one after the other until it is stopped; what kubectl said succeeded has to stay. */
async function keepCreating(plane: ControlPlane, isOver: () => boolean): Promise<string[]> {
  const created: string[] = [];
  for (let i = 0; !isOver(); i++) {
    const name = `running-${i}`;
    if (plane.kubectl(["create", "configmap", name, "-n", "shop"]).code === 0) created.push(`configmap/${name}`);
    await delay(20);
  }
  return created;
}

testEachKubernetes(
  "three members of etcd under a control plane are taken over by ours one by one, and go back",
  {
    skip,
    timeout,
  },
  async (version) => {
    const folder = temporaryFolder("kubernetes-takeover");
    const cluster = await ProcessCluster.start(["real", "real", "real"]);
    let plane: ControlPlane | undefined;
    let isOver = false;
    try {
      plane = await ControlPlane.start({
        version,
        folder: folder.path,
        etcdServers: cluster.endpoints,
      });
      await openShop(plane);
      const creating = keepCreating(plane, () => isOver);
      for (const kind of ["ours", "real"] as const) {
        for (const member of cluster.members) {
          member.kind = kind;
          await cluster.restart(member, "SIGTERM");
        }
        const wanted = kind === "ours" ? 5 : 2;
        plane.must(["scale", "deployment", "web", "-n", "shop", `--replicas=${wanted}`]);
        await hasPods(plane, wanted);
      }
      isOver = true;
      const created = await creating;
      assert.ok(created.length > 20, `only ${created.length} were created`);
      const names = new Set(lines(plane.must(["get", "configmaps", "-n", "shop", "-o", "name"])));
      assert.deepEqual(
        created.filter((name) => !names.has(name)),
        [],
      );
      assert.equal(readSettings(plane).length, 300);
      assert.equal(new Set((await cluster.hashes()).hashes).size, 1);
    } finally {
      isOver = true;
      await plane?.close();
      await cluster.close();
      folder.remove();
    }
  },
);
