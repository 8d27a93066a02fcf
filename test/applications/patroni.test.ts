/**
 * Two Patronis with PostgreSQL survive etcd's failures and restores without a restart. A writer continually offers a
 * row to both servers. They must never both accept it, and each accepted row must end up on both.
 *
 * Programs: applications patroni
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { eventually } from "../real/reference.ts";
import { BalancedCluster, LIMIT_MS } from "./balanced-cluster.ts";
import { PatroniNode, TIMING } from "./patroni-node.ts";

class Writer {
  readonly acknowledged: number[] = [];
  readonly takenByBoth: number[] = [];
  readonly #running: Promise<void>;
  #isStopped = false;

  constructor(nodes: readonly PatroniNode[]) {
    this.#running = this.#run(nodes);
  }

  async #run(nodes: readonly PatroniNode[]): Promise<void> {
    for (let id = 0; !this.#isStopped; id++) {
      const results = await Promise.all(nodes.map((node) => node.sql(`insert into rows values (${id})`)));
      const taken = results.filter((result) => result !== undefined).length;
      if (taken > 0) this.acknowledged.push(id);
      if (taken > 1) this.takenByBoth.push(id);
      await delay(250);
    }
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  await eventually(what, async () => (await holds()) || delay(500, undefined), LIMIT_MS);
}

test("Patroni behind nginx", async (t) => {
  const etcd = await BalancedCluster.plan();
  const { processes } = etcd;
  const nodes: PatroniNode[] = [];
  let writer: Writer | undefined;
  let isDone = false;
  t.after(async () => {
    await writer?.stop();
    if (!isDone) {
      for (const member of processes.running)
        console.error(`--- ${member.name}\n${processes.log(member).slice(-1500)}`);
      for (const node of nodes) console.error(`--- ${node.name}\n${node.log.slice(-8000)}`);
    }
    await Promise.all(nodes.map((node) => node.close()));
    await etcd.close();
  });
  await etcd.open();
  for (const [name, role] of [
    ["pg1", "primary"],
    ["pg2", "streaming"],
  ] as const) {
    const node = await PatroniNode.start(name, etcd);
    nodes.push(node);
    await until(`${name} is ${role}`, async () => (await node.role()) === role);
  }
  assert.equal(await nodes[0]!.sql("create table rows (id int)"), "CREATE TABLE");
  writer = new Writer(nodes);
  const { acknowledged, takenByBoth } = writer;
  let settings = 0;

  /** Waits for a primary that holds the lock, a replica, and two Patronis that follow etcd. Then checks the rows. */
  async function settled(): Promise<PatroniNode> {
    // Patroni may miss a setting that arrives while it changes its role, so each attempt writes a new one.
    await until("both follow a new setting", async () => {
      const memory = `${5 + settings++}MB`;
      await nodes[0]!.patronictl("edit-config", "--force", "--quiet", `--pg=work_mem=${memory}`);
      await delay(3 * TIMING.loop_wait * 1000);
      return (await Promise.all(nodes.map((node) => node.sql("show work_mem")))).every((value) => value === memory);
    });
    let primary: PatroniNode | undefined;
    await until("one primary with the lock, and one replica", async () => {
      const roles = await Promise.all(nodes.map((node) => node.role()));
      primary = nodes[roles.indexOf("primary")];
      if (roles.toSorted().join() !== "primary,streaming") return false;
      return (await etcd.etcdctl("get", "/service/demo/leader", "--print-value-only")).trim() === primary!.name;
    });
    const before = acknowledged.length;
    await until("a new row", async () => acknowledged.length > before);
    const expected = [...acknowledged];
    for (const node of nodes) {
      const hasNewest = async () =>
        (await node.sql(`select id from rows where id = ${expected.at(-1)}`)) === `${expected.at(-1)}`;
      await until(`${node.name} has the newest row`, hasNewest);
      const present = new Set((await node.sql("select id from rows"))!.split("\n").map(Number));
      assert.deepEqual(
        expected.filter((id) => !present.has(id)),
        [],
        `rows that ${node.name} has lost`,
      );
      assert.ok(node.isRunning, `${node.name}'s Patroni has exited`);
    }
    assert.deepEqual(takenByBoth, [], "rows that two primaries took");
    return primary!;
  }

  const moves = (): number => nodes.flatMap(({ log }) => log.match(/demot|promoted self/gi) ?? []).length;

  /** A later step would only repeat the failure. */
  async function step(name: string, run: (note: (text: string) => void) => Promise<void>): Promise<void> {
    let hasPassed = false;
    await t.test(name, async (sub) => {
      await run((text) => sub.diagnostic(text));
      sub.diagnostic(`the primary is ${(await settled()).name}; both servers have all ${acknowledged.length} rows`);
      hasPassed = true;
    });
    assert.ok(hasPassed, name);
  }

  await step("a lost leader causes no failover", async () => {
    const [leader, before] = [await etcd.leader(), moves()];
    await processes.stop(leader, "SIGKILL");
    await delay((TIMING.ttl + TIMING.loop_wait) * 1000);
    await etcd.start(leader);
    assert.equal(moves(), before);
  });

  await step("a wiped member causes no failover, and no write through nginx fails while it rejoins", async (note) => {
    const [leader, before] = [await etcd.leader(), moves()];
    const follower = processes.members.find((member) => member !== leader)!;
    await etcd.wipe(follower);
    const rejoining = etcd.start(follower).then(() => true);
    let writes = 0;
    for (; !(await Promise.race([rejoining, delay(100, false)])); writes++) await etcd.writeThroughNginx();
    note(`${writes} writes during the rejoin`);
    assert.notEqual(writes, 0);
    assert.equal(moves(), before);
  });

  await step("a restore from the archive, after an outage in which the primary has stepped down", async () => {
    await etcd.wipe(...processes.members);
    await until("no primary", async () =>
      (await Promise.all(nodes.map((node) => node.role()))).every((role) => role !== "primary"),
    );
    await etcd.restore("backup", "restore", etcd.archive);
    await etcd.start(...processes.members);
  });

  await step("a restore from a snapshot that names the former primary", async () => {
    const former = await settled();
    const present = nodes.find((node) => node !== former)!;
    await etcd.etcdctl("snapshot", "save", etcd.path("snapshot.db"));
    await former.patronictl("switchover", "--force", `--leader=${former.name}`, `--candidate=${present.name}`);
    assert.equal(await settled(), present);
    await etcd.wipe(...processes.members);
    await etcd.restore("snapshot", "restore", etcd.path("snapshot.db"), "--drop-leases");
    await etcd.start(...processes.members);
  });
  isDone = true;
});
