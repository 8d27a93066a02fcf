/**
 * How a member exits after its removal, either while serving or when it learns of it at its next start, and after a
 * failure.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient, EtcdError } from "../../../src/client/index.ts";
import { MemberRemovedError } from "../../../src/etcd/member/peer/peer-error.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { withoutLongTimers } from "../../support/long-timers.ts";

test("a removed leader stops without waiting for reads that can no longer be confirmed", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(3, { strictReconfigCheck: false });
  const leader = cluster.members.find(({ server }) => server!.running.member.isLeader)!;
  const client = new EtcdClient({ endpoints: [leader.clientUrl] });
  try {
    await withoutLongTimers(async () => {
      await client.cluster.remove(leader.server!.running.member.memberId);
      const read = client.get("a").catch((error: unknown) => error);
      assert.ok((await leader.server!.ended) instanceof MemberRemovedError);
      await leader.server!.close();
      await client.close();
      assert.ok((await read) instanceof EtcdError);
    });
  } finally {
    await client.close();
    await cluster.close();
  }
});

for (const isStopping of [false, true])
  test(`a failed leader stops without waiting for reads (while it stops: ${isStopping})`, {
    timeout: 60_000,
  }, async () => {
    const cluster = await LocalCluster.start(3, {});
    const { server, clientUrl } = cluster.members.find((member) => member.server!.running.member.isLeader)!;
    const client = new EtcdClient({ endpoints: [clientUrl], attemptsMax: 1 });
    try {
      await client.get("a");
      await withoutLongTimers(async () => {
        if (isStopping) void server!.close();
        server!.running.member.fail(new Error("the disk failed"));
        const write = client.put("a", "b").catch((error: unknown) => error);
        await server!.close();
        assert.ok((await write) instanceof EtcdError);
      });
    } finally {
      await client.close();
      await cluster.close();
    }
  });

test("a member whose WAL fails during shutdown still releases its ports", { timeout: 60_000 }, async () => {
  const cluster = await LocalCluster.start(1, {});
  const [member] = cluster.members;
  try {
    const { log } = member!.server!.running.member.raft;
    const close = log.close.bind(log);
    log.close = async () => {
      await close();
      throw new Error("the disk failed");
    };
    await assert.rejects(cluster.stopMember(0), /the disk failed/);
    await cluster.startMember(0);
  } finally {
    await cluster.close();
  }
});

test("a member that was removed while it was down does not start, and serves no client", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(3, { strictReconfigCheck: false });
  const [removed, other] = cluster.members;
  const client = new EtcdClient({ endpoints: [other!.clientUrl] });
  try {
    const { memberId } = removed!.server!.running.member;
    await cluster.stopMember(0);
    await client.cluster.remove(memberId);
    await assert.rejects(cluster.startMember(0), /permanently removed from the cluster/);
  } finally {
    await client.close();
    await cluster.close();
  }
});
