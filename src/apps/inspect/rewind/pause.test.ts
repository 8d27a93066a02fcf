/** The pause of Kubernetes' controllers. The tests play the controller managers in the waits of an injected clock. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { jsonValue, ownedBy } from "../../../../test/support/kubernetes-values.ts";
import { undeleteStage } from "../../../../test/support/undelete-stage.ts";
import { until } from "../../../../test/support/until.ts";
import { LEASE, leaseValue, WaitingClock } from "../../../../test/support/waiting-clock.ts";
import { timeoutError } from "../../../client/errors.ts";
import { EtcdClient } from "../../../client/etcd-client.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { applyPlan } from "./apply.ts";
import { HOLDER_PREFIX } from "./controller-lease.ts";
import type { Plan } from "./plan.ts";
import type { WriteResult } from "./writer.ts";

const { client, put, remove, mark, read, plan } = await undeleteStage();
beforeEach(() => put({ [LEASE]: leaseValue("leader"), "namespaces/kube-system": jsonValue("Namespace/kube-system") }));

const [MAP, WEB] = ["configmaps/shop/a", "deployments/shop/web"];
const DEFINITION = "apiextensions.k8s.io/customresourcedefinitions/cakes.example.com";
type Spec = Record<"holderIdentity" | "renewTime", string> &
  Record<"leaseDurationSeconds" | "leaseTransitions", number>;
const lease = async (): Promise<Spec> => (await read(LEASE)).spec;

async function lose(values: Record<string, string>): Promise<Plan> {
  await put(values);
  await remove(...Object.keys(values));
  return await plan(Object.keys(values)[0]);
}

const loseWeb = (): Promise<Plan> => lose({ [WEB]: jsonValue("Deployment/web") });

const NEEDS: Record<string, [needsPause: boolean, () => Promise<Plan>]> = {
  "a ConfigMap that owns nothing": [false, () => lose({ [MAP]: jsonValue("ConfigMap/a") })],
  "a custom resource that owns nothing": [
    false,
    async () => {
      await put({ [DEFINITION]: jsonValue("CustomResourceDefinition/cakes.example.com") });
      return await lose({ "example.com/cakes/shop/a": jsonValue("Cake/a") });
    },
  ],
  "a terminating volume": [
    false,
    async () => {
      await put({ "persistentvolumes/a": jsonValue("PersistentVolume/a") });
      await mark("persistentvolumes/a");
      return await plan("persistentvolumes/a");
    },
  ],
  "a workload": [true, loseWeb],
  "an owner whose dependent is not restored": [
    true,
    () => lose({ [MAP]: jsonValue("ConfigMap/a"), "pods/shop/a": jsonValue("Pod/a", ownedBy("ConfigMap/a")) }),
  ],
  "an owner whose dependent is still there": [
    true,
    async () => {
      await put({ "secrets/shop/a": jsonValue("Secret/a", ownedBy("ConfigMap/a")) });
      return await lose({ [MAP]: jsonValue("ConfigMap/a") });
    },
  ],
  "what may own an encrypted Secret": [
    true,
    () => lose({ [MAP]: jsonValue("ConfigMap/a"), "secrets/shop/a": "k8s:enc:kms:v2:a:\n" }).then(() => plan()),
  ],
  "a terminating namespace": [true, () => mark("namespaces/shop").then(() => plan())],
  "any object after an interrupted pause": [
    true,
    () => put({ [LEASE]: leaseValue(`${HOLDER_PREFIX}dead`) }).then(() => lose({ [MAP]: jsonValue("ConfigMap/a") })),
  ],
};
for (const [name, [needsPause, planned]] of Object.entries(NEEDS)) {
  test(`${name} needs ${needsPause ? "a" : "no"} pause`, async () => {
    const { items, pauses } = await planned();
    assert.deepEqual([items.length > 0, pauses.length], [true, Number(needsPause)]);
  });
}

test("the Lease is taken, renewed and held for longer than its duration before the write, and then cleared", async () => {
  const planned = await loseWeb();
  const seen: (Spec & { isWritten: boolean })[] = [];
  const look = async (): Promise<void> =>
    void seen.push({ ...(await lease()), isWritten: (await read(WEB)) !== undefined });
  const renew = async (): Promise<void> => {
    clock.repeating!();
    await until(async () => (await lease()).renewTime !== seen[0]!.renewTime, "the Lease is renewed");
  };
  const clock = new WaitingClock([look, renew, ...Array.from({ length: 15 }, () => look)]);
  await applyPlan(client, planned, { clock });
  assert.deepEqual([planned.pauses[0]!.waitMs, clock.now(), seen.length], [17_000, 17_000, 16]);
  for (const { holderIdentity, leaseDurationSeconds, leaseTransitions, isWritten } of seen)
    assert.deepEqual(
      [holderIdentity.startsWith(HOLDER_PREFIX), leaseDurationSeconds, leaseTransitions, isWritten],
      [true, 30, 1, false],
    );
  const { holderIdentity, leaseDurationSeconds } = await lease();
  assert.deepEqual(
    [holderIdentity, leaseDurationSeconds, clock.repeating, await client.count(`/registry/${WEB}`)],
    ["", 15, undefined, 1],
  );
});

test("a Lease without a holder is taken without a wait", async () => {
  await put({ [LEASE]: leaseValue("") });
  const clock = new WaitingClock();
  await applyPlan(client, await loseWeb(), { clock });
  assert.deepEqual([clock.now(), (await lease()).leaseTransitions], [0, 1]);
});

test("nothing is written once another process has the Lease, and a repetition works", async () => {
  const clock = new WaitingClock([() => put({ [LEASE]: leaseValue("next") })]);
  await assert.rejects(applyPlan(client, await loseWeb(), { clock }), /another process took their Lease; 0 of 1 keys/);
  assert.deepEqual([(await lease()).holderIdentity, await read(WEB)], ["next", undefined]);
  assert.equal((await applyPlan(client, await plan(WEB), { clock })).written, 1);
});

test("a failure before the leader has exited gives it the Lease back", async () => {
  const onWait = (): never => assert.fail("interrupted");
  await assert.rejects(applyPlan(client, await loseWeb(), { clock: new WaitingClock(), onWait }), /interrupted/);
  assert.equal((await client.get(`/registry/${LEASE}`))?.value, leaseValue("leader"));
});

test("another command's pause is waited for while it is renewed, and taken over when it is not", async () => {
  const renew = (): Promise<void> =>
    put({ [LEASE]: leaseValue(`${HOLDER_PREFIX}other`, { leaseDurationSeconds: 30 }) });
  await renew();
  const holders: string[] = [];
  const step = async (): Promise<void> => {
    holders.push((await lease()).holderIdentity);
    await renew();
  };
  await applyPlan(client, await loseWeb(), { clock: new WaitingClock([step, step, step]) });
  assert.deepEqual([holders, (await lease()).leaseDurationSeconds], [Array(3).fill(`${HOLDER_PREFIX}other`), 15]);
});

test("a pause outlasts an outage of the cluster, but not one without end", async () => {
  for (const failures of [Number.POSITIVE_INFINITY, 20]) {
    const planned = await loseWeb();
    let count = 0;
    const again = (): Promise<Plan> => (count++ < failures ? Promise.reject(timeoutError()) : planned.again());
    const applied = applyPlan(client, { ...planned, again }, { clock: new WaitingClock() });
    if (failures === 20) assert.equal((await applied).written, 1);
    else await assert.rejects(applied, /deadline exceeded; 0 of 1 keys/);
  }
});

const OLD = { renewTime: "2020-01-01T00:00:00.000000Z" };
const OBSTACLES: Record<string, [() => Promise<void>, RegExp]> = {
  missing: [() => remove(LEASE), /without leader election/],
  encrypted: [() => put({ [LEASE]: "k8s:enc:kms:v2:a:\n" }), /its Lease is encrypted/],
  "no longer renewed": [() => put({ [LEASE]: leaseValue("leader", OLD) }), /nobody renews its Lease/],
};
for (const [name, [arrange, message]] of Object.entries(OBSTACLES)) {
  test(`if the Lease is ${name}, nothing is written until the user has stopped the controllers`, async () => {
    await arrange();
    const clock = new WaitingClock();
    await assert.rejects(applyPlan(client, await loseWeb(), { clock }), { message, hint: /--controllers-restarted/ });
    assert.equal(await read(WEB), undefined);
    assert.equal((await applyPlan(client, await plan(WEB, { isRestarted: true }), { clock })).written, 1);
  });
}

test("a leader whose clock differs is paused like any other", async () => {
  const renew = (): Promise<void> => put({ [LEASE]: leaseValue("leader", OLD) });
  await renew();
  assert.equal((await applyPlan(client, await loseWeb(), { clock: new WaitingClock([renew]) })).written, 1);
});

test("a control plane that is gone altogether has no controllers to pause", async () => {
  await remove(LEASE, "namespaces/kube-system");
  await client.put("/elsewhere", "");
  await put({ [WEB]: jsonValue("Deployment/web") });
  await remove(WEB);
  const { items, pauses } = await plan(WEB);
  assert.deepEqual([items.length, pauses], [1, []]);
});

test("the controllers are not paused for a user who may not write the plan, and the error names the key", async (t) => {
  await loseWeb();
  const { auth } = client;
  for (const name of ["root", "ops"]) {
    await auth.addUser(name, "secret");
    await auth.addRole(name);
    await auth.grantRole(name, name);
  }
  await auth.grantPermission("ops", "read", { prefix: "" });
  await auth.grantPermission("ops", "readwrite", { prefix: "/registry/leases/" });
  await auth.enable();
  const as = (username: string): EtcdClient =>
    new EtcdClient({ endpoints: client.endpoints, auth: { username, password: "secret" } });
  const [root, ops] = [as("root"), as("ops")];
  t.after(() => root.auth.disable().then(() => Promise.all([root.close(), ops.close()])));
  const before = await root.get(`/registry/${LEASE}`);
  const cluster = new ClusterSource(ops);
  const planned = await plan(WEB, { source: cluster, cluster });
  const write = (): Promise<WriteResult> => applyPlan(ops, planned, { clock: new WaitingClock() });
  await assert.rejects(write(), /you may not write \/registry\/deployments\/shop\/web/);
  assert.equal((await root.get(`/registry/${LEASE}`))!.modRevision, before!.modRevision);
  await root.auth.grantPermission("ops", "readwrite", { prefix: "/registry/deployments/" });
  assert.equal((await write()).written, 1);
});
