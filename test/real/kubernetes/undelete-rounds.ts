/**
 * What was deleted under a real API server and two controller managers comes back whole, and stays through ordinary
 * work: each kind of deletion (deletions.ts), from history and from the backup, through the command, the export and the
 * console. A command is killed during its pause, and the whole control plane is reverted after a random bad script. A
 * second control plane on the same etcd must notice none of it. All this runs with and without encryption at rest.
 */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual, promisify } from "node:util";
import { findOwnBackup } from "../../../src/apps/doctor/own-backup.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { callConsole, spawnConsole } from "../../support/console-process.ts";
import { encryptionConfig } from "../../support/encryption.ts";
import { freshSeed } from "../../support/seed.ts";
import { poller } from "../../support/until.ts";
import { OUR_ETCD, repository, startMember, temporaryFolder } from "../reference.ts";
import { badScript } from "./bad-script.ts";
import { ControlPlane, type ControlPlaneOptions, type KubernetesVersion, testEachKubernetes } from "./control-plane.ts";
import { createContainers, createObjects, DELETIONS, type Deletion, definitionOf } from "./deletions.ts";
import { workIn } from "./ordinary-work.ts";

const ETCDCTL = join(repository, "dist/cli/etcdctl.js");
const NAMESPACED = "configmaps,secrets,persistentvolumeclaims,services,deployments,replicasets,statefulsets,pods";
const HOLDER = ["get", "-n", "kube-system", "lease/kube-controller-manager", "-o", "jsonpath={.spec.holderIdentity}"];
const REVERTED = ["revert-0", "revert-1", "revert-2"];
const until = poller({ limitMs: 180_000, intervalMs: 300 });

interface Setup {
  readonly plane: ControlPlane;
  readonly endpoint: string;
  /** The flag that gives the API server and etcdctl the encryption keys, if there are any. */
  readonly keys: readonly string[];
}

/** Each way undoes a deletion, and returns what it showed the user. */
const WAYS: Record<string, (setup: Setup, deletion: Deletion, id: string) => Promise<string>> = {
  command: async (setup, deletion, id) =>
    (await command(setup, ["undelete", ...deletion.selection(id), "--yes"])).stderr,
  // The controllers return by themselves, and the command that was printed does the rest.
  async killed(setup, deletion, id) {
    const child = spawn(process.execPath, wordsOf(setup, ["undelete", ...deletion.selection(id), "--yes"]));
    let told = "";
    child.stderr.on("data", (data) => (told += data));
    await setup.plane.until("the command has the Lease", HOLDER, (text) => text.startsWith("etcdctl"));
    await delay(500);
    child.kill("SIGKILL");
    await once(child, "close");
    await setup.plane.until("a controller manager leads again", HOLDER, (text) => !text.startsWith("etcdctl"));
    const [, words] = /if this is interrupted, run: etcdctl (.*)/.exec(told)!;
    await promisify(execFile)("sh", ["-c", `"$0" "$1" ${words}`, process.execPath, ETCDCTL]);
    return told;
  },
  async export(setup, deletion, id) {
    const { stdout, stderr } = await command(setup, [
      "undelete",
      ...deletion.selection(id),
      "-w",
      "yaml",
      "--show-secrets",
    ]);
    const { plane } = setup;
    const apply = ["apply", "-f", "-"];
    if (stderr.includes("apply the export twice")) plane.kubectl(apply, stdout);
    else plane.must(apply, stdout);
    await plane.until("the definition is served", ["get", definitionOf(id), "-n", id], () => true);
    const claims = ["get", "pvc/main-data", "-n", id, "--ignore-not-found", "-o", "jsonpath={.status.phase}"];
    await plane.until("the retained volume's claim is not pending", claims, (text) => text !== "Pending");
    // Applying it again must do no harm. Only the volume that is bound by now may be rejected.
    const errors = plane.kubectl(apply, stdout).stderr.match(/^error.*$/gim) ?? [];
    assert.ok(errors.length <= 1 && errors.every((line) => line.includes("(Conflict)")), errors.join("\n"));
    return stderr;
  },
  // Each round starts a console. kubectl blocks this process, which could miss that an idle connection was closed.
  async console({ endpoint, keys }, deletion, id) {
    const page = await spawnConsole([...etcdctl(endpoint), "console", "--allow-writes", ...keys]);
    try {
      const plan = await callConsole(page.url, "undeletePlan", deletion.keys(id));
      assert.deepEqual([plan.outcome, plan.refused], ["found", 0], JSON.stringify(plan));
      await callConsole(page.url, "applyPlan", { id: plan.id });
      return plan.warnings.join("\n");
    } finally {
      await page.stop();
    }
  },
};

/** The command undoes each deletion with and without encryption. The other ways take turns, as do the sources. */
function roundsOf(isEncrypted: boolean) {
  return Object.keys(WAYS).flatMap((way, i) =>
    DELETIONS.flatMap((deletion, k) => {
      const source = (i + k + Number(isEncrypted)) % 2 === 0 ? "history" : "backup";
      const hasTurn =
        way === "command" || (way === "killed" ? k === (isEncrypted ? 0 : 4) : (k >> 1) % 2 === Number(isEncrypted));
      // An export cannot cancel a deletion.
      const isPossible = deletion.held === undefined || way !== "export";
      return hasTurn && isPossible ? { source, way, deletion, id: `${source}-${way}-${k}` } : [];
    }),
  );
}

/** Declares the drill's tests. Each half has a file of its own, so that both run at the same time. */
export function testUndeletes({ isEncrypted }: { readonly isEncrypted: boolean }): void {
  testEachKubernetes(
    `what was deleted stays back${isEncrypted ? ", encrypted" : ""}`,
    { timeout: 3_600_000 },
    (version, t) => drill(t, { version, isEncrypted }),
  );
}

async function drill(
  t: TestContext,
  { version, isEncrypted }: { version: KubernetesVersion; isEncrypted: boolean },
): Promise<void> {
  const rounds = roundsOf(isEncrypted).filter(({ id }) => id.includes(process.env.ROUND ?? ""));
  const folder = temporaryFolder("undelete");
  const keyFile = join(folder.path, "keys.json");
  writeFileSync(keyFile, JSON.stringify(encryptionConfig(["aescbc/key1", "identity"])));
  const keys = isEncrypted ? [`--encryption-provider-config=${keyFile}`] : [];
  const url = `file://${folder.path}/backup`;
  const member = await startMember({
    command: OUR_ETCD,
    dataDir: join(folder.path, "data"),
    args: ["--backup-url", url],
  });
  const { endpoint } = member;
  const client = new EtcdClient({ endpoints: endpoint });
  const stops: (() => unknown)[] = [folder.remove, () => member.stop("SIGKILL"), () => client.close()];
  t.after(async () => {
    for (const stop of stops.reverse()) await stop();
  });
  const start = async (name: string, options: Partial<ControlPlaneOptions>): Promise<ControlPlane> => {
    const started = await ControlPlane.start({
      version,
      folder: join(folder.path, name),
      etcdServers: [`http://${endpoint}`],
      // Only the test compacts.
      args: [`--etcd-prefix=/${name}`, "--etcd-compaction-interval=0", ...keys],
      ...options,
    });
    stops.push(() => started.close());
    return started;
  };
  const plane = await start("registry", {
    supervisedControllers: 2,
    controllerArgs: ["--pvclaimbinder-sync-period=1s"],
  });
  const tenant = await start("tenant", { controllerArgs: ["--controllers=garbagecollector,namespace,serviceaccount"] });
  const setup = { plane, endpoint, keys };
  const ids = [...rounds.map(({ id }) => id), ...REVERTED];
  createContainers(plane, ids);
  createContainers(tenant, ids);
  await tenant.until("the tenant's controllers run", ["get", "-n", ids.at(-1)!, "serviceaccount/default"], () => true);
  const tenantState = async (): Promise<unknown> => {
    const { kvs } = await client.range({ prefix: "/tenant/" }, { keysOnly: true });
    const lasting = kvs.filter(({ key }) => !/^\/tenant\/(\w*leases|events)\//.test(key));
    return [tenant.must(HOLDER), tenant.exited, lasting.map(({ key, createRevision }) => `${key} ${createRevision}`)];
  };
  await untilArchived(url, 1);
  await until("the member names its backup", async () => (await findOwnBackup(client)) !== undefined);
  const tenantBefore = await tenantState();

  for (const { source, way, deletion, id } of rounds) {
    await t.test(
      `${deletion.name}, from ${source === "history" ? source : "the backup"}, through the ${way}`,
      async () => {
        await deletion.create(plane, id);
        await untilCollected(plane, id);
        const read = (): State => stateOf(plane, id, way === "export");
        const before = read();
        const isTaken = (name: string): boolean => deletion.taken.test(name);
        const held = Object.keys(before).filter((name) => deletion.held?.test(name));
        const takenCount = Object.keys(before).filter(isTaken).length;
        assert.ok(takenCount >= 5 || held.length > 0, Object.keys(before).join());
        const isDone = (state: State): boolean =>
          !Object.keys(state).some(isTaken) && held.every((name) => state[name]?.deletionTimestamp !== undefined);
        plane.must(["delete", "--wait=false", ...deletion.target(id)]);
        await until(
          "the deletion has got as far as it can",
          () => isDone(read()),
          () => Object.keys(read()).join(),
        );
        if (source === "backup") {
          const { revision } = (await client.put("/drill", id)).header;
          await client.compact(revision, { physical: true });
          await untilArchived(url, revision);
        }
        const told = await WAYS[way]!(setup, deletion, id);
        if (takenCount > 0 && source === "backup") assert.ok(told.includes(`is read from the backup at ${url}`), told);
        await requireBack({ plane, id, read, before }, `after the undelete: ${told}`);
        await workIn(plane, id);
        await requireBack({ plane, id, read, before }, "after further work");
      },
    );
  }
  if ("revert".includes(process.env.ROUND ?? ""))
    await t.test("the whole control plane is reverted", (step) => revertAll(step, setup));
  assert.deepEqual(await tenantState(), tenantBefore);
}

async function requireBack(
  { plane, id, read, before }: { plane: ControlPlane; id: string; read: () => State; before: State },
  when: string,
): Promise<void> {
  await untilCollected(plane, id);
  let after = before;
  await until("the objects are back", () => isDeepStrictEqual((after = read()), before)).catch(() => {});
  assert.deepEqual({ when, ...after }, { when, ...before });
}

async function revertAll(t: TestContext, setup: Setup): Promise<void> {
  const { plane } = setup;
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  for (const id of REVERTED) await DELETIONS[0]!.create(plane, id);
  await untilCollected(plane, REVERTED[0]!);
  const kinds = "namespaces,crds,clusterroles,pv,configmaps,secrets,pvc,services,deployments,replicasets,statefulsets";
  const read = (): State => ({
    all: {
      uids: plane
        .must(["get", kinds, "-A", "-o", "jsonpath={range .items[*]}{.metadata.name}/{.metadata.uid} {end}"])
        .split(" ")
        // Kubernetes creates this one again, with the same contents.
        .filter((each) => !each.startsWith("kube-root-ca.crt/")),
    },
    ...Object.fromEntries(REVERTED.map((id) => [id, stateOf(plane, id, false)])),
  });
  const before = read();
  const moment = new Date().toISOString();
  await delay(1000);
  const script = badScript(seed, REVERTED);
  // A step fails if an earlier one has taken its object.
  for (const args of script) plane.kubectl(args);
  assert.notDeepEqual(read(), before);
  const { stdout, stderr } = await command(setup, [
    "revert",
    "-A",
    "--at",
    moment,
    "--delete-new",
    "--keys-only",
    "--yes",
  ]);
  const round = { plane, id: REVERTED[0]!, read, before };
  await requireBack(round, `${script.map((args) => args.join(" ")).join("\n")}\n${stdout}${stderr}`);
  for (const id of REVERTED) await workIn(plane, id);
  await requireBack(round, "after further work");
}

function etcdctl(endpoint: string): string[] {
  return [ETCDCTL, `--endpoints=${endpoint}`, "--dial-timeout=20s", "--command-timeout=60s"];
}

function wordsOf({ endpoint, keys }: Setup, args: readonly string[]): string[] {
  return [...etcdctl(endpoint), ...args, "--kubernetes-prefix=/registry", ...keys];
}

/** It must not block this process, which starts the controller managers again. */
function command(setup: Setup, args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)(process.execPath, wordsOf(setup, args)).catch(({ stdout, stderr }) =>
    assert.fail(stdout + stderr),
  );
}

/**
 * Gives the garbage collector an orphan of the round's custom resource, and waits until it is gone. The collector then
 * knows that kind, and has processed the objects that were written before.
 */
async function untilCollected(plane: ControlPlane, id: string): Promise<void> {
  const ownerReferences = [{ apiVersion: `${id}.example.com/v1`, kind: "Db", name: "none", uid: id }];
  const metadata = { name: id, namespace: "default", ownerReferences };
  createObjects(plane, { apiVersion: "v1", kind: "Secret", metadata });
  await plane.until("the orphan is collected", ["get", "secret", id, "--ignore-not-found"], (text) => text === "");
}

type State = Record<string, Record<string, unknown>>;

/** What kubectl lists of a round's objects, by `kind/name`, without what a controller or the API server makes anew. */
function stateOf(plane: ControlPlane, id: string, isExported: boolean): State {
  const list = (...args: string[]): any[] => {
    const text = plane.must(["get", ...args, "--ignore-not-found", "-o", "json"]);
    const found = text === "" ? { items: [] } : JSON.parse(text);
    return found.items ?? [found];
  };
  const clusterWide = list(`namespace/${id}`, `persistentvolume/${id}`, `crd/${definitionOf(id)}`);
  const custom = plane.kubectl(["get", "--raw", `/apis/${id}.example.com/v1/namespaces/${id}/dbs`]);
  const objects = [
    ...clusterWide,
    ...list("-n", id, NAMESPACED),
    ...(custom.code === 0 ? JSON.parse(custom.stdout).items : []),
  ];
  const state: State = {};
  // An export changes UIDs, so a reference is compared by the object that it leads to.
  const named = (uid: string): string | undefined =>
    objects.find(({ metadata }) => metadata.uid === uid)?.metadata.name;
  for (const { kind, metadata, spec, data, status } of objects) {
    const { name, labels, deletionTimestamp, ownerReferences = [] } = metadata;
    if (name === "kube-root-ca.crt") continue;
    if (kind === "Pod") {
      state[`Pod/${metadata.generateName}`] = { labels, deletionTimestamp };
      continue;
    }
    if (kind === "PersistentVolume")
      spec.claimRef = { ...spec.claimRef, resourceVersion: undefined, uid: named(spec.claimRef?.uid) };
    // The export cannot refer to the new UID of a custom resource.
    const owners = ownerReferences
      .filter((each: any) => !isExported || each.kind !== "Db")
      .map((each: any) => named(each.uid));
    state[`${kind}/${name}`] = {
      uid: isExported ? undefined : metadata.uid,
      labels,
      deletionTimestamp,
      owners,
      spec,
      data,
      phase: status?.phase,
    };
  }
  return state;
}
