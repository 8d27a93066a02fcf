/** What the log and the metrics say of members that are catching up, and that they say nothing of others. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { idHex } from "../../src/base/bytes.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { MetricFamilies } from "../../src/base/metric-families.ts";
import { catchUpFamilies } from "../../src/etcd/api/monitoring/member-families.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { type Message, MessageType } from "../../src/etcd/raft/types.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { fallBehind, SNAPSHOTS } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, requestPut } from "./serving-cluster.ts";

const PUT_MS = 100;
const LONG_LOG = { snapshotCount: 10_000, snapshotCatchupEntries: 5000, catchupBytes: 2 ** 26 };

interface Scene {
  readonly cluster: SimulatedCluster;
  readonly leader: SimulatedNode;
  readonly follower: SimulatedNode;
}

async function scene(config: Partial<MemberConfig> = LONG_LOG): Promise<Scene> {
  const { cluster, leader } = await clusterOf(3, 1, config, { busy: false });
  await cluster.run(1000);
  return { cluster, leader, follower: cluster.nodes.find((node) => node !== leader)! };
}

async function write({ cluster, leader }: Scene, seconds: number, putsEachTime = 1): Promise<void> {
  for (let ms = 0; ms < seconds * 1000; ms += PUT_MS) {
    for (let i = 0; i < putsEachTime; i++) void requestPut(leader, "key");
    await cluster.run(PUT_MS);
  }
}

function reports({ cluster }: Scene, node: SimulatedNode): string[] {
  return cluster.log.lines
    .filter((line) => line.node === node.name && /catching up|caught up|not gaining/.test(line.message))
    .map(({ level, message, fields }) =>
      [level, message, fields["cause"] as string, fields["progress"] as string].join("|"),
    );
}

function metricsPage({ running }: SimulatedNode): string {
  const families = new MetricFamilies();
  catchUpFamilies(families, running!.member.metrics.catchUp);
  return families.text();
}

/** Limits the appends that reach the follower to a number of new entries per second. Heartbeats pass. */
function throttle(t: TestContext, { cluster, follower }: Scene, entriesPerSecond: number): void {
  const { node, raft } = follower.running!.member;
  const step = raft.driver.step.bind(raft.driver);
  const [startMs, startIndex] = [cluster.world.now(), node.lastIndex];
  t.mock.method(raft.driver, "step", (message: Message) => {
    const lastIndex = startIndex + Math.floor(((cluster.world.now() - startMs) * entriesPerSecond) / 1000);
    const entries = message.entries.filter(({ index }) => index <= lastIndex);
    step(message.type === MessageType.MsgApp ? { ...message, entries } : message);
  });
}

async function missWrites(given: Scene, seconds: number): Promise<void> {
  given.cluster.network.isolate(given.follower);
  await write(given, seconds);
  given.cluster.network.rejoin(given.follower);
}

test("no catch-up is reported for healthy followers under load at 100 ms latency, nor for a stopped one", async () => {
  const given = await scene();
  const { cluster, leader, follower } = given;
  Object.assign(cluster.network.weather, { delayMinMs: 50, delayMaxMs: 55 });
  await write(given, 8, 20);
  cluster.crash(follower, false);
  await write(given, 40);
  assert.deepEqual(
    cluster.nodes.flatMap((node) => reports(given, node)),
    [],
  );
  assert.equal(metricsPage(leader), "");
});

test("no catch-up is reported for a frozen follower, although its connections stay open", async (t) => {
  const given = await scene();
  t.mock.method(given.follower.running!.member.raft, "step", () => undefined);
  await write(given, 40);
  assert.deepEqual(reports(given, given.leader), []);
});

test("the leader and the follower both report the entries to catch up, the time left, and the completion", async (t) => {
  const given = await scene();
  const { leader, follower } = given;
  await missWrites(given, 20);
  throttle(t, given, 20);
  await write(given, 12);
  const member = `member="${idHex(follower.running!.member.memberId)}"`;
  for (const node of [leader, follower]) {
    assert.ok(
      metricsPage(node).includes(`etcd_ts_catch_up_phase{${member},phase="entries"} 1`),
      given.cluster.log.text(12),
    );
    const seconds = Number(/^etcd_ts_catch_up_remaining_seconds\S+ (.+)$/m.exec(metricsPage(node))![1]);
    assert.ok(seconds > 6 && seconds < 12, `${seconds} s`);
  }
  await write(given, 15);
  assert.match(
    reports(given, leader).join("\n"),
    /^info\|a follower is catching up.*\n.*entries behind, 2\d entries\/s, about \d+s left\ninfo\|a follower has caught up\|\|$/,
  );
  assert.match(reports(given, follower).join("\n"), /^(info\|this member is catching up.*\n)+.*has caught up.*$/);
  assert.equal(metricsPage(leader) + metricsPage(follower), "");
});

for (const [cause, entriesPerSecond] of [
  ["slow", 5],
  ["stalled", 0],
] as const)
  test(`the leader and the follower each warn once if the follower takes ${entriesPerSecond} of 10 entries a second`, async (t) => {
    const given = await scene();
    throttle(t, given, entriesPerSecond);
    await write(given, 50);
    for (const node of [given.leader, given.follower]) {
      const warnings = reports(given, node).filter((line) => line.startsWith("warn"));
      assert.equal(warnings.length, 1, given.cluster.log.text(12));
      assert.ok(warnings[0]!.includes(`is behind and not gaining|${cause}|`), warnings[0]);
      assert.ok(metricsPage(node).includes(`etcd_ts_catch_up_not_gaining{cause="${cause}"`));
    }
  });

test("the leader and the follower report a database transfer's bytes, and the follower its installation", async (t) => {
  const given = await scene(SNAPSHOTS);
  const { cluster, leader, follower } = given;
  const { member } = leader.running!;
  for (let i = 0; i < 4; i++) await put(cluster, leader, `large${i}`, "v".repeat(1e6));
  const send = member.peers.sendSnapshot.bind(member.peers);
  async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of chunks) {
      await sleep(member.clock, piece.length / 250);
      yield piece;
    }
  }
  t.mock.method(member.peers, "sendSnapshot", (...[message, { totalBytes, chunks }]: Parameters<typeof send>) =>
    send(message, { totalBytes, chunks: slowly(chunks) }),
  );
  await fallBehind(cluster, leader, follower);
  follower.disk.inject({ operations: ["read"], path: "snap/db", stallMs: 12_000 });
  await cluster.run(70_000);
  for (const node of [leader, follower]) {
    const lines = reports(given, node).join("\n");
    assert.match(lines, /receiving the database, [\d.]+ MB of [\d.]+ MB \(\d+%\), \d+ kB\/s, about \d+s left/);
    assert.match(lines, /^(info.*\n)+info.*has caught up.*$/);
  }
  assert.match(reports(given, follower).join(), /installing the database/);
});
