/**
 * The errors for promoting a member that is not a learner: its log is checked first, as for a learner, and then its
 * role.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { MemberClusterServer } from "../../../src/etcd/api/services/cluster-server.ts";
import { DialError } from "../../../src/etcd/member/peer/dialer.ts";
import { PeerResponseError } from "../../../src/etcd/member/peer/peer-error.ts";
import { NO_PEER_REQUESTS, type PeerRequests } from "../../../src/etcd/member/peer-transport.ts";
import { createMember } from "../../../src/etcd/state/membership/member.ts";
import { FakeCall } from "../../support/fake-call.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

/**
 * Whether all logs match as the leader sees them, and include the cluster version, which is the last entry of a start.
 * The log is so short that one missing entry means "not in sync".
 */
function haveEqualLogs({ members }: LocalCluster): boolean {
  const leader = members.map(({ server }) => server!.running.member).find(({ isLeader }) => isLeader);
  const matches = new Set<number>();
  leader?.node.withProgress(({ match }) => matches.add(match));
  return matches.size === 1 && leader?.state.cluster.version?.minor === 7;
}

test("promoting a voter fails as out of sync if it never started, and as not a learner if it runs", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(3, { strictReconfigCheck: false });
  const client = new EtcdClient({ endpoints: cluster.members.map((member) => member.clientUrl) });
  try {
    await until(() => haveEqualLogs(cluster));
    const running = (await client.cluster.members())[0]!;
    await assert.rejects(client.cluster.promote(running.id), /can only promote a learner member$/);
    const added = await client.cluster.add(["http://127.0.0.1:1"]);
    await assert.rejects(
      client.cluster.promote(added.member!.id),
      /can only promote a learner member which is in sync with leader$/,
    );
  } finally {
    await client.close();
    await cluster.close();
  }
});

test("a follower retries a promotion while the leader is unreachable, also through a proxy, and returns the leader's member list", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(2, {});
  try {
    const follower = cluster.members.map(({ server }) => server!.running.member).find(({ isLeader }) => !isLeader)!;
    const told = [createMember({ id: 7n, peerURLs: ["http://127.0.0.1:1"] })];
    const unreachable = new DialError("connect ECONNREFUSED 127.0.0.1:1");
    const answers: PeerRequests["promoteMember"][] = [
      () => Promise.reject(unreachable),
      () => Promise.reject(new PeerResponseError(502, "Bad Gateway")),
      () => Promise.resolve(told),
    ];
    const requests = { ...NO_PEER_REQUESTS, promoteMember: (...asked) => answers.shift()!(...asked) } as PeerRequests;
    assert.deepEqual(await new MemberClusterServer(follower, requests).promoteMember(7n, undefined), told);
  } finally {
    await cluster.close();
  }
});

test("a follower forwards the caller's token to the leader, and does not retry what the leader rejects", {
  timeout: 60_000,
}, async (t) => {
  const cluster = await LocalCluster.start(2, {});
  t.after(() => cluster.close());
  const follower = cluster.members.map(({ server }) => server!.running.member).find(({ isLeader }) => !isLeader)!;
  const refusal = new PeerResponseError(500, "auth: permission denied");
  const tokens: (string | undefined)[] = [];
  const promoteMember: PeerRequests["promoteMember"] = (_urls, _id, token) => {
    tokens.push(token);
    return Promise.reject(refusal);
  };
  const service = new MemberClusterServer(follower, { ...NO_PEER_REQUESTS, promoteMember });
  for (const header of ["token", "authorization"]) {
    const call = Object.assign(new FakeCall(), { metadata: (name: string) => (name === header ? header : undefined) });
    await assert.rejects(service.promoteMember(7n, call), refusal);
  }
  assert.deepEqual(tokens, ["token", "authorization"]);
});
