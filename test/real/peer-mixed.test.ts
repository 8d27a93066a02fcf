/**
 * Our members and real etcd 3.7 in one cluster: they understand each other's peer protocol, whoever leads.
 * Needs etcd, etcdctl and benchmark in $ETCD_TS_REFERENCE (default $HOME/.cache/etcd-ts-reference).
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { utf8 } from "../../src/base/bytes.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { TxnRequest } from "../../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import { nestedTxn } from "../support/nested-messages.ts";
import { until } from "../support/until.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "./process-cluster.ts";
import { etcdctl, eventually, missing, mustRun } from "./reference.ts";

const skip = missing("etcd", "etcdctl", "benchmark");
const mixes: readonly (readonly Kind[])[] = [
  ["real", "real", "ours"],
  ["ours", "real", "ours"],
];

/** Writes that many keys. */
function load(cluster: ProcessCluster, total: number): void {
  const endpoints = ["--endpoints", cluster.endpoints.join(), "--conns", "2", "--clients", "20"];
  mustRun("benchmark", ...endpoints, "put", "--total", String(total), "--val-size", "100", "--key-space-size", "50");
}

for (const mix of mixes) {
  describe(`a cluster of ${mix.join(", ")}`, { skip, timeout: 240_000 }, () => {
    let cluster: ProcessCluster;
    before(async () => {
      cluster = await ProcessCluster.start(mix, { flags: ["--snapshot-count=100", "--snapshot-catchup-entries=20"] });
    });
    after(() => cluster.close());

    test("every member serves writes and linearizable reads, whoever leads", async () => {
      for (const leader of cluster.members) {
        await cluster.moveLeader(leader);
        for (const through of cluster.members) {
          const value = `${leader.name}-${through.name}`;
          etcdctl(through.url, "put", "shared", value);
          for (const reader of cluster.members)
            assert.equal(etcdctl(reader.url, "get", "shared", "--print-value-only").trim(), value);
        }
      }
    });

    test("leases granted by one member are kept alive and seen through every other, whoever leads", async () => {
      for (const leader of cluster.members) {
        await cluster.moveLeader(leader);
        const granted = etcdctl(leader.url, "lease", "grant", "300");
        const id = /lease ([0-9a-f]+) granted/.exec(granted)![1]!;
        etcdctl(leader.url, "put", `leased-${leader.name}`, "1", `--lease=${id}`);
        for (const through of cluster.members) {
          assert.match(etcdctl(through.url, "lease", "keep-alive", "--once", id), /keepalived with TTL\(300\)/);
          assert.match(
            etcdctl(through.url, "lease", "timetolive", id, "--keys"),
            new RegExp(`remaining\\(\\d+s\\), attached keys\\(\\[leased-${leader.name}\\]\\)`),
          );
        }
        etcdctl(leader.url, "lease", "revoke", id);
        for (const through of cluster.members)
          assert.match(etcdctl(through.url, "lease", "timetolive", id), /already expired/);
      }
    });

    test("each member, killed and started again, comes back and nothing is lost", async () => {
      for (const victim of cluster.members) {
        await cluster.stop(victim, "SIGKILL");
        await cluster.ready();
        load(cluster, 10);
        etcdctl(cluster.endpoints.join(), "put", "while-down", victim.name);
        cluster.spawn(victim, "existing");
        await cluster.ready();
        assert.equal(etcdctl(victim.url, "get", "while-down", "--print-value-only").trim(), victim.name);
      }
    });

    test("a member far behind gets a snapshot from the leader, whoever leads", async () => {
      // Each member sends only one snapshot, because real etcd does not compact its log for 30 s after sending one.
      for (const [i, sender] of cluster.members.entries()) {
        const behind = cluster.members[(i + 1) % cluster.members.length]!;
        await cluster.moveLeader(sender);
        await cluster.stop(behind, "SIGKILL");
        load(cluster, 600);
        cluster.spawn(behind, "existing");
        await cluster.ready();
        const { hashes } = await cluster.hashes();
        assert.equal(new Set(hashes).size, 1, `${sender.kind} to ${behind.kind}: ${hashes.join(" | ")}`);
        const lines = (log: string): string[] => log.split("\n").filter((line) => line.includes("database snapshot"));
        const isSent = (line: string): boolean =>
          line.includes("sent database") && line.includes(behind.id.toString(16));
        await until(() => lines(cluster.log(sender)).some(isSent), `${sender.name} says that it sent a snapshot`);
        const received = lines(cluster.log(behind).split("--- starts as").at(-1)!);
        assert.ok(
          received.some((line) => line.includes("received and saved")),
          `${behind.name} says that it received a snapshot: ${received.join("\n")}`,
        );
      }
    });

    for (const kind of ["ours", "real"] as const) {
      test(`a learner (${kind}) joins, catches up, is promoted and removed`, async () => {
        // The strict reconfiguration check requires members to have been connected for five seconds.
        const learner = await eventually("a learner can be added", () => {
          etcdctl(cluster.endpoints.join(), "endpoint", "health");
          return cluster.members;
        }).then(() => cluster.plan(kind));
        const among = cluster.members;
        await eventually("the learner is added", () =>
          etcdctl(
            cluster.endpoints.join(),
            "member",
            "add",
            learner.name,
            "--learner",
            `--peer-urls=${learner.address.peerUrl}`,
          ),
        );
        cluster.spawn(learner, "existing", among);
        await cluster.ready();
        const hex = learner.id.toString(16);
        // A follower passes the request on to the leader.
        const leader = await cluster.ready();
        const follower = cluster.members.find((each) => each !== learner && each !== leader)!;
        await eventually("the learner is promoted", () => etcdctl(follower.url, "member", "promote", hex));
        assert.equal(new Set((await cluster.hashes()).hashes).size, 1);
        await cluster.moveLeader(learner);
        etcdctl(learner.url, "put", "led-by", learner.name);
        await eventually("the member is removed", () => etcdctl(follower.url, "member", "remove", hex));
        await eventually("the removed member ends", () => learner.unexpectedEnd);
        cluster.forget(learner);
        await cluster.ready();
      });
    }

    test("all members have the same hash in the end", async () => {
      load(cluster, 100);
      assert.equal(new Set((await cluster.hashes()).hashes).size, 1);
    });
  });
}

test("a member does not reapply an entry from the database of an etcd that was killed before it recorded the commit", {
  skip,
  timeout: 120_000,
}, async (t) => {
  const cluster = await ProcessCluster.start(["real", "real", "ours"], { flags: ["--snapshot-count=100"] });
  t.after(() => cluster.close());
  const [sender, other, behind] = cluster.members;
  await cluster.moveLeader(sender!);
  await cluster.stop(behind!, "SIGKILL");
  load(cluster, 300);
  etcdctl(sender!.url, "put", "last", "once");
  // The database is committed by then. The commit index would reach the log with the next entry.
  await pause(500);
  for (const member of [other!, sender!]) await cluster.stop(member, "SIGKILL");
  for (const member of [sender!, behind!]) cluster.spawn(member, "existing");
  await cluster.ready();
  const stored = ({ url }: ProcessMember): string => etcdctl(url, "get", "last", "-w", "fields").split('"Key"')[1]!;
  assert.equal(stored(behind!), stored(sender!));
});

test("all members agree on write permission for a transaction with a range that ends before its key", {
  skip,
  timeout: 120_000,
}, async (t) => {
  const cluster = await ProcessCluster.start(["real", "ours"], { flags: ["--bcrypt-cost=4"] });
  t.after(() => cluster.close());
  const { url } = cluster.members[1]!;
  for (const command of [
    "user add root:pw",
    "user grant-role root root",
    "user add alice:pw",
    "role add writer",
    "role grant-permission writer readwrite b c",
    "role grant-permission writer readwrite m p",
    "user grant-role alice writer",
    "auth enable",
  ])
    etcdctl(url, ...command.split(" "));
  const post = async (path: string, body: object, authorization = ""): Promise<Response> =>
    fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), headers: { authorization } });
  const login = await post("auth/authenticate", { name: "alice", password: "pw" });
  const { token } = (await login.json()) as { token: string };
  for (const end of ["a", "c"]) {
    const success = [
      { requestRange: { key: btoa("n"), rangeEnd: btoa(end) } },
      { requestPut: { key: btoa(`b${end}`) } },
    ];
    await (await post("kv/txn", { success }, token)).text();
  }
  for (const member of cluster.members)
    assert.equal(
      etcdctl(member.url, "--user=root:pw", "get", "b", "--prefix", "--keys-only").trim(),
      "bc",
      member.kind,
    );
});

test("a member applies transactions that nest as deeply as etcd admits", { skip, timeout: 120_000 }, async (t) => {
  // The deepest one takes seconds of CPU. A request times out after 5 s and two election timeouts.
  const flags = ["--max-txn-ops=10000", "--election-timeout=5000"];
  const cluster = await ProcessCluster.start(["real", "ours"], { flags });
  t.after(() => cluster.close());
  const { hostname, port } = new URL(cluster.members[0]!.url);
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: hostname, port: Number(port) } });
  t.after(() => channel.close());
  for (const levels of [500, 4998]) {
    const innermost = TxnRequest.encode({ success: [{ requestPut: { key: utf8(`k${levels}`) } }] });
    await channel.unary("/etcdserverpb.KV/Txn", nestedTxn(levels, innermost), { timeoutMs: 30_000 });
  }
  for (const { url, kind } of cluster.members)
    assert.equal(etcdctl(url, "get", "k", "--prefix", "--keys-only").trim(), "k4998\n\nk500", kind);
});
