import assert from "node:assert/strict";
import { request } from "node:http";
import { connect } from "node:net";
import { after, before, beforeEach, test } from "node:test";
import { CLUSTER_ID, type PeerNode, startPeerNode } from "../../../../test/support/peer-node.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { until } from "../../../../test/support/until.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { Message, MessageType, Snapshot } from "../../raft/types.ts";
import { createMember } from "../../state/membership/member.ts";
import { MessageStreamEncoder } from "./format/message-stream.ts";
import { joinExistingCluster } from "./join-cluster.ts";
import { PeerRequests } from "./peer-requests.ts";

let node: PeerNode;
before(async () => {
  node = await startPeerNode(1n);
});
beforeEach(() => {
  node.server.received.length = 0;
  node.server.refusal = undefined;
});
after(() => node.close());

interface Reply {
  readonly status: number;
  readonly headers: Record<string, string | string[] | undefined>;
  readonly body: string;
}

function ask(
  method: string,
  path: string,
  headers: Record<string, string> = {},
  body: Uint8Array | string = "",
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const lengths = body.length > 0 ? { "Content-Length": String(Buffer.byteLength(body)) } : {};
    const options = {
      port: node.port,
      host: "127.0.0.1",
      method,
      path,
      headers: { ...headers, ...lengths },
      agent: false,
    };
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () =>
        resolve({ status: response.statusCode!, headers: response.headers, body: Buffer.concat(chunks).toString() }),
      );
    });
    sent.on("error", reject);
    sent.end(body);
  });
}

const PEER = {
  "X-Server-From": "5",
  "X-Server-Version": "3.7.5",
  "X-Min-Cluster-Version": "3.0.0",
  "X-Etcd-Cluster-ID": "abc",
};

test("invalid Raft requests are rejected with etcd's status and message", async () => {
  node.server.removed.add(6n);
  const raft = Message.encode({ type: MessageType.MsgHeartbeat, from: 5n, to: 1n, term: 1 });
  const cases: [string, string, Record<string, string>, Uint8Array | string, number, string][] = [
    ["GET", "/raft", PEER, "", 405, "Method Not Allowed\n"],
    ["GET", "/raft/snapshot", PEER, "", 405, "Method Not Allowed\n"],
    ["GET", "/members/promote/5", PEER, "", 405, "Method Not Allowed\n"],
    ["POST", `/members/promote/${10n ** 20n}`, PEER, "", 404, `member ${10n ** 20n} not found in cluster\n`],
    ["POST", "/raft/stream/message/5", PEER, "", 405, "Method Not Allowed\n"],
    ["POST", "/raft", { ...PEER, "X-Etcd-Cluster-ID": "abd" }, raft, 412, "cluster ID mismatch\n"],
    ["POST", "/raft", {}, raft, 412, "incompatible version\n"],
    ["POST", "/raft", { ...PEER, "X-Server-Version": "2.3.0" }, raft, 412, "incompatible version\n"],
    ["POST", "/raft", { ...PEER, "X-Server-Version": "x" }, raft, 412, "incompatible version\n"],
    ["POST", "/raft", { ...PEER, "X-Min-Cluster-Version": "3.8.0" }, raft, 412, "incompatible version\n"],
    ["POST", "/raft/snapshot", { ...PEER, "X-Etcd-Cluster-ID": "" }, raft, 412, "cluster ID mismatch\n"],
    ["POST", "/raft", PEER, "\xff\xff", 400, "error unmarshalling raft message\n"],
    [
      "POST",
      "/raft",
      PEER,
      Message.encode({ type: MessageType.MsgApp, to: 1n, from: 6n }),
      403,
      '{"message":"cannot process message from removed member"}',
    ],
    [
      "POST",
      "/raft",
      PEER,
      Message.encode({ type: MessageType.MsgApp, to: 2n, from: 5n }),
      500,
      "error processing raft message\n",
    ],
    ["GET", "/raft/stream/message/5", { ...PEER, "X-Etcd-Cluster-ID": "1" }, "", 412, "cluster ID mismatch\n"],
    ["GET", "/raft/stream/other/5", PEER, "", 404, "invalid path\n"],
    ["GET", "/raft/stream/message/", PEER, "", 404, "invalid path\n"],
    ["GET", "/raft/stream/message/xyz", PEER, "", 404, "invalid from\n"],
    ["GET", "/raft/stream/message/11112222333344445", PEER, "", 404, "invalid from\n"],
    ["GET", "/raft/stream/msgapp/6", PEER, "", 410, "removed member\n"],
    ["GET", "/raft/stream/msgapp/77", PEER, "", 404, "error sender not found\n"],
    ["POST", "/raft/snapshot", PEER, "short", 400, "failed to decode raft message (unexpected EOF)\n"],
    [
      "POST",
      "/raft/snapshot",
      PEER,
      new Uint8Array(8).fill(255),
      400,
      "failed to decode raft message (rafthttp: error limit exceeded)\n",
    ],
    [
      "POST",
      "/raft/snapshot",
      PEER,
      new Uint8Array([0, 0, 0, 0, 4, 0, 0, 1]),
      400,
      "failed to decode raft message (rafthttp: error limit exceeded)\n",
    ],
    [
      "POST",
      "/raft/snapshot",
      PEER,
      new MessageStreamEncoder().encode([Message.decode(raft)]),
      400,
      "wrong raft message type\n",
    ],
    ["GET", "/raft/unknown", PEER, "", 404, "404 page not found\n"],
    ["GET", "/", PEER, "", 404, "404 page not found\n"],
    ["GET", "/members/other", PEER, "", 404, "404 page not found\n"],
  ];
  for (const [method, path, headers, body, status, text] of cases) {
    const reply = await ask(method, path, headers, body);
    assert.deepEqual([reply.status, reply.body], [status, text], `${method} ${path} ${JSON.stringify(headers)}`);
  }
  assert.deepEqual(node.server.received, []);
  assert.equal(node.server.promoted, undefined);
  const accepted = await ask("POST", "/raft", PEER, raft);
  assert.deepEqual([accepted.status, accepted.body, accepted.headers["x-etcd-cluster-id"]], [204, "", "abc"]);
  assert.equal(node.server.received.length, 1);
});

test("a snapshot is stored only if it belongs to this cluster and has an index", async () => {
  const send = async (headers: Record<string, string>, fields: Partial<Message> = {}): Promise<number> => {
    const snapshot = Snapshot.create({ metadata: { confState: undefined, index: 9, term: 1 } });
    const message = Message.create({ type: MessageType.MsgSnap, from: 5n, to: 1n, snapshot, ...fields });
    const body = Buffer.concat([new MessageStreamEncoder().encode([message]), Buffer.from("a database")]);
    return (await ask("POST", "/raft/snapshot", headers, body)).status;
  };
  const { "X-Etcd-Cluster-ID": _, ...ofNoCluster } = PEER;
  assert.equal(await send({ ...PEER, "X-Etcd-Cluster-ID": "abd" }), 412);
  assert.equal(await send(ofNoCluster), 412);
  assert.equal(await send(PEER, { type: MessageType.MsgApp }), 400);
  assert.equal(await send(PEER, { snapshot: undefined }), 400);
  assert.deepEqual([node.server.databases.size, node.server.received.length], [0, 0]);
  assert.equal(await send(PEER), 204);
  assert.deepEqual([...node.server.databases.keys()], [9]);
});

test("the URLs of unknown senders are remembered up to a limit, and never those of removed members", async (t) => {
  const own = await startPeerNode(1n);
  t.after(() => own.close());
  own.server.removed.add(2n);
  const ids = Array.from({ length: 100 }, (_, i) => BigInt(i + 2));
  for (const id of ids) own.network.addRemote(id, ["http://127.0.0.1:9"]);
  assert.deepEqual([...own.network.metrics.peers.keys()], ids.slice(1, 65));
});

test("a response body is not buffered beyond its limit", async () => {
  const asked = () =>
    node.dialer.dial({ method: "GET", url: `${node.url}/version`, headers: {}, body: undefined }).response;
  const { length } = await (await asked()).body(1000);
  assert.equal((await (await asked()).body(length)).length, length);
  await assert.rejects((await asked()).body(length - 1), /response body exceeds/);
});

test("a member without known peers logs requests that address it by another ID", async (t) => {
  const warned: unknown[] = [];
  const logger: Logger = {
    ...SILENT_LOGGER,
    warn: (text, fields) => warned.push([text, fields?.["remote-peer-id-header"]]),
  };
  const stale = await startPeerNode(1n, { logger });
  t.after(() => stale.close());
  for (const to of ["1", "2"]) {
    const headers = { ...PEER, "X-Raft-To": to };
    const response = await fetch(`http://127.0.0.1:${stale.port}/raft/stream/message/5`, { headers });
    assert.deepEqual([response.status, await response.text()], [404, "error sender not found\n"]);
  }
  assert.deepEqual(warned, [
    ["failed to find remote peer in cluster", undefined],
    ["ignored streaming request; ID mismatch", "2"],
  ]);
});

test("long headers from a sender outside the cluster are truncated in the log", async (t) => {
  const lengths: number[] = [];
  const logger: Logger = { ...SILENT_LOGGER, warn: (_text, fields) => lengths.push(JSON.stringify(fields).length) };
  const asked = await startPeerNode(1n, { logger });
  t.after(() => asked.close());
  const names = ["X-Server-From", "X-Server-Version", "X-Min-Cluster-Version", "X-Etcd-Cluster-ID"];
  const headers = Object.fromEntries(names.map((name) => [name, "x".repeat(10_000)]));
  const response = await fetch(`http://127.0.0.1:${asked.port}/raft/stream/message/5`, { headers });
  assert.deepEqual([response.status, await response.text()], [412, "incompatible version\n"]);
  assert.ok(lengths.length === 1 && lengths[0]! < 5000, String(lengths));
});

test("a stream request addressed to another member is rejected", async () => {
  node.network.addPeer(5n, ["http://127.0.0.1:9"]);
  const reply = await ask("GET", "/raft/stream/message/5", { ...PEER, "X-Raft-To": "2" });
  assert.deepEqual([reply.status, reply.body], [412, "to field mismatch\n"]);
  assert.equal(reply.headers["x-server-version"], "3.7.5");
  node.network.removePeer(5n);
});

test("peers can fetch the member list, the versions and the time", async () => {
  node.server.clusterMembers = [
    createMember({ id: 10276657743932975437n, name: "a", peerURLs: ["http://a:2380"], clientURLs: ["http://a:2379"] }),
    createMember({ id: 11n, peerURLs: ["http://b:2380"], isLearner: true }),
  ];
  const members = await ask("GET", "/members");
  assert.equal(
    members.body,
    '[{"id":10276657743932975437,"peerURLs":["http://a:2380"],"name":"a","clientURLs":["http://a:2379"]},' +
      '{"id":11,"peerURLs":["http://b:2380"],"isLearner":true}]\n',
  );
  assert.deepEqual(
    [members.headers["x-etcd-cluster-id"], members.headers["content-type"]],
    ["abc", "application/json"],
  );
  assert.equal((await ask("POST", "/members")).status, 405);
  assert.equal((await ask("GET", "/version")).body, '{"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"unknown"}');
  const { OK: ok, Now: now } = JSON.parse((await ask("GET", "/raft/probing")).body) as { OK: boolean; Now: string };
  assert.equal(ok, true);
  assert.ok(Math.abs(Date.parse(now) - Date.now()) < 60_000);
});

test("a member returns its ID with its token claim, and only on request", async () => {
  Object.assign(node.server, { tokenClaim: () => "claim" });
  const named = async (headers: Record<string, string>) =>
    (await ask("GET", "/members", headers)).headers["x-etcd-ts-member"];
  assert.deepEqual([await named({ "x-etcd-ts-token": "?" }), await named({})], ["1", undefined]);
});

test("hash requests and responses use Go's JSON format", async () => {
  const reply = await ask("GET", "/members/hashkv", { "X-Etcd-Cluster-ID": "abc" }, '{"revision":7}');
  assert.equal(reply.body, '{"header":{"revision":12},"hash":4000000000,"compact_revision":-1,"hash_revision":7}');
  assert.equal((await ask("GET", "/members/hashkv", {}, "{}")).status, 200);
  assert.deepEqual(await statusAndBody("GET", "/members/hashkv", { "X-Etcd-Cluster-ID": "1" }, "{}"), [
    412,
    "cluster ID mismatch\n",
  ]);
  assert.deepEqual(await statusAndBody("GET", "/members/hashkv", {}, "[1]"), [400, "error unmarshalling request\n"]);
  assert.deepEqual(await statusAndBody("GET", "/members/hashkv", {}, '{"revision":"7"}'), [
    400,
    "error unmarshalling request\n",
  ]);
  assert.deepEqual(await statusAndBody("GET", "/members/hashkv", {}, "{}".padEnd(70_000)), [
    400,
    "error reading body\n",
  ]);
  node.server.refusal = etcdError("Compacted");
  assert.deepEqual(await statusAndBody("GET", "/members/hashkv", {}, "{}"), [
    400,
    "mvcc: required revision has been compacted\n",
  ]);
});

async function statusAndBody(...args: Parameters<typeof ask>): Promise<[number, string]> {
  const { status, body } = await ask(...args);
  return [status, body];
}

test("failed lease requests get etcd's status and message", async () => {
  assert.deepEqual(await statusAndBody("GET", "/leases"), [405, "Method Not Allowed\n"]);
  assert.deepEqual(await statusAndBody("POST", "/leases", {}, "\xff"), [400, "error unmarshalling request\n"]);
  assert.deepEqual(await statusAndBody("POST", "/leases/internal", {}, ""), [400, "error unmarshalling request\n"]);
  assert.deepEqual(await statusAndBody("POST", "/leases", {}, new Uint8Array(70_000)), [
    413,
    "request body too large\n",
  ]);
  node.server.refusal = etcdError("TimeoutWaitAppliedIndex");
  assert.deepEqual(await statusAndBody("POST", "/leases"), [
    408,
    "waiting for node to catch up its applied index has timed out\n",
  ]);
  node.server.refusal = etcdError("NotPrimaryLessor");
  assert.deepEqual(await statusAndBody("POST", "/leases"), [400, "not a primary lessor\n"]);
});

const requests = (logger: Logger = SILENT_LOGGER): PeerRequests =>
  new PeerRequests({ dialer: node.dialer, clock: new NodeClock(), logger, timeoutMs: 5000 });

test("a batch of renewals is served, and a refusal is distinguished from a member without batch support", async () => {
  assert.deepEqual(await requests().renewLeases([node.url], [9n, -(2n ** 63n), 9_000_000_000n]), [9, 0, 9e9]);
  assert.equal(await requests().renewLeases([`${node.url}/elsewhere`], [9n]), undefined);
  assert.deepEqual(await statusAndBody("POST", "/leases/batch", {}, "short"), [400, "error unmarshalling request\n"]);
  for (const kind of ["NotPrimaryLessor", "TimeoutWaitAppliedIndex"] as const) {
    node.server.refusal = etcdError(kind);
    await assert.rejects(requests().renewLeases([node.url], [9n]), { name: "PeerResponseError" });
  }
});

test("requests to a member use the first of its URLs that is reachable", async () => {
  const urls = ["http://127.0.0.1:9", node.url];
  const asking = requests();
  assert.deepEqual(await asking.versions(urls), { server: "3.7.5", cluster: "3.7.0" });
  assert.equal(await asking.downgradeEnabled(urls), true);
  assert.equal(await asking.renewLease(urls, 9n), 60);
  const told = await asking.leaseTimeToLive(urls, -3n, true);
  assert.deepEqual({ ...told, keys: [...told.keys] }, { id: -3n, ttl: 5, grantedTTL: 60, keys: [0x2a, 1, 1] });
  assert.deepEqual(await asking.hashKv(urls, CLUSTER_ID, 5), {
    hash: 4_000_000_000,
    compactRevision: -1,
    hashRevision: 5,
    revision: 12,
  });
  await asking.promoteMember(urls, 2n ** 63n, "token");
  assert.deepEqual(node.server.promoted, { id: 2n ** 63n, token: "token" });
  const cluster = await asking.cluster(urls);
  assert.deepEqual(cluster, { clusterId: CLUSTER_ID, members: node.server.clusterMembers });
});

test("a member's errors reach the requesting member as the same errors", async () => {
  const asking = requests();
  const kindOf = async (refusal: Error, work: () => Promise<unknown>): Promise<unknown> => {
    node.server.refusal = refusal;
    return work().then(
      () => "answered",
      (error: { kind?: string; name: string }) => error.kind ?? error.name,
    );
  };
  for (const kind of ["LeaseNotFound", "TimeoutWaitAppliedIndex"] as const) {
    assert.equal(await kindOf(etcdError(kind), () => asking.renewLease([node.url], 1n)), kind);
    assert.equal(await kindOf(etcdError(kind), () => asking.leaseTimeToLive([node.url], 1n, false)), kind);
  }
  assert.equal(
    await kindOf(etcdError("NotPrimaryLessor"), () => asking.renewLease([node.url], 1n)),
    "PeerResponseError",
  );
  for (const kind of ["MemberNotFound", "MemberNotLearner", "LearnerNotReady"] as const)
    assert.equal(await kindOf(etcdError(kind), () => asking.promoteMember([node.url], 1n)), kind);
  for (const kind of ["Compacted", "FutureRev"] as const)
    assert.equal(await kindOf(etcdError(kind), () => asking.hashKv([node.url], CLUSTER_ID, 1)), kind);
  assert.equal(await kindOf(etcdError("Timeout"), () => asking.hashKv([node.url], 5n, 1)), "ClusterIDMismatch");
  node.server.refusal = etcdError("Timeout");
  assert.equal(await asking.downgradeEnabled([node.url]), undefined);
  await assert.rejects(asking.renewLease([], 1n), { name: "DialError" });
  assert.equal(await asking.versions(["http://127.0.0.1:9"]), undefined);
});

test("a joining member adopts the running cluster's IDs, and is rejected if the member lists differ", async () => {
  const own = "http://127.0.0.1:7";
  node.server.clusterMembers = [
    createMember({ id: 100n, name: "a", peerURLs: [node.url], clientURLs: ["http://c"] }),
    createMember({ id: 200n, peerURLs: [own] }),
  ];
  node.server.refusal = undefined;
  const options = {
    name: "b",
    initialCluster: new Map([
      ["a", [node.url.replace("127.0.0.1", "localhost")]],
      ["b", [own]],
    ]),
    initialClusterToken: "t",
    maxLearners: 1,
    resolve: (host: string) => Promise.resolve(host === "localhost" ? "127.0.0.1" : host),
  };
  const windowed = await joinExistingCluster(requests(), options);
  // The cluster is being downgraded, so only a member one version above the target would be compatible.
  assert.deepEqual(windowed, {
    ok: false,
    reason: "incompatible with current running cluster",
    failure: "incompatible",
  });
  node.server.refusal = etcdError("Timeout");
  const joined = await joinExistingCluster(requests(), options);
  assert.ok(joined.ok);
  assert.deepEqual(
    [joined.clusterId, joined.localId, joined.members.map((m) => m.id)],
    [CLUSTER_ID, 200n, [100n, 200n]],
  );
  const unequal = await joinExistingCluster(requests(), {
    ...options,
    initialCluster: new Map([...options.initialCluster, ["c", ["http://c:1"]]]),
  });
  assert.deepEqual(unequal, {
    ok: false,
    reason: "error validating peerURLs: member count is unequal",
    failure: "other-members",
  });
  const alone = await joinExistingCluster(requests(), { ...options, initialCluster: new Map([["b", [own]]]) });
  assert.ok(!alone.ok && alone.reason.startsWith("cannot fetch cluster info from peer urls"));
});

test("malformed requests on the peer port are rejected or disconnected, and leak nothing (seeded)", async () => {
  const seed = freshSeed();
  const random = new Prng(seed);
  const head = "Host: x\r\nX-Server-Version: 3.7.5\r\nX-Min-Cluster-Version: 3.0.0\r\nX-Etcd-Cluster-ID: abc\r\n";
  const paths = ["/raft", "/raft/snapshot", "/leases", "/leases/internal", "/members/hashkv", "/raft/stream/message/5"];
  let open = 0;
  for (let i = 0; i < 150; i++) {
    const body = random.bytes(random.integer(300));
    const announced = body.length + (random.chance(0.5) ? random.integer(1000) : 0);
    const method = random.chance(0.8) ? "POST" : "GET";
    const socket = connect(node.port, "127.0.0.1");
    open++;
    socket
      .on("close", () => open--)
      .on("error", () => undefined)
      .on("data", () => undefined);
    socket.write(`${method} ${random.pick(paths)} HTTP/1.1\r\n${head}Content-Length: ${announced}\r\n\r\n`);
    socket.write(body);
    // Half of the clients wait for a response, and the others disconnect first.
    if (random.chance(0.5)) socket.end();
    else setTimeout(() => socket.destroy(), random.integer(30));
  }
  await until(() => open === 0, `all sockets are closed (seed ${seed})`);
  assert.deepEqual(node.server.received, [], `seed ${seed}`);
  for (const counters of node.network.metrics.peers.values()) assert.equal(counters.snapshotReceivesInFlight, 0);
  assert.equal((await ask("GET", "/members")).status, 200);
});
