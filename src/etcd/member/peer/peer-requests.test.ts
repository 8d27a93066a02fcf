import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { CLUSTER_ID, startPeerNode } from "../../../../test/support/peer-node.ts";
import { until } from "../../../../test/support/until.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { LeaseKeepAliveResponse } from "../../../base/proto/generated/rpc.ts";
import { refuseRead } from "../../state/kv/response-limit.ts";
import { encodeInternalLeaseTime } from "../../state/lease/lease-time.ts";
import { encodeLeaseBatch } from "./format/lease-batch.ts";
import { NodeDialer } from "./node-dialer.ts";
import { PeerRequests } from "./peer-requests.ts";

test("a stopping peer's error is logged as such, not as an unreadable response", async (t) => {
  const node = await startPeerNode(1n);
  t.after(() => node.close());
  node.network.stop();
  const warnings: unknown[] = [];
  const logger: Logger = { ...SILENT_LOGGER, warn: (message, fields) => warnings.push([message, fields?.error]) };
  const requests = new PeerRequests({ dialer: node.dialer, clock: new NodeClock(), logger, timeoutMs: 5000 });
  assert.equal(await requests.versions([node.url]), undefined);
  assert.equal(await requests.downgradeEnabled([node.url]), undefined);
  assert.equal(await requests.cluster([node.url]), undefined);
  assert.deepEqual(warnings, [
    ["failed to reach the peer URL", "status 503: stopped"],
    ["failed to reach the peer URL", "status 503: stopped"],
    ["failed to get cluster response", "status 503: stopped"],
  ]);
});

/** The URL of a server that is not a member. */
async function stranger(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function assertAnswered(requests: PeerRequests, urls: readonly string[]): Promise<void> {
  assert.equal(await requests.renewLease(urls, 9n), 60);
  assert.deepEqual(await requests.renewLeases(urls, [9n]), [9]);
  assert.equal((await requests.leaseTimeToLive(urls, 9n, false)).ttl, 5);
  assert.equal((await requests.promoteMember(urls, 9n)).length, 1);
  assert.equal((await requests.hashKv(urls, CLUSTER_ID, 5)).hashRevision, 5);
  assert.equal((await requests.versions(urls))?.cluster, "3.7.0");
}

test("after an error or an invalid response from one URL, the member's next URL is tried", async (t) => {
  const node = await startPeerNode(1n);
  const foreign = await startPeerNode(1n, { clusterId: 5n });
  t.after(() => Promise.all([node.close(), foreign.close()]));
  const options = { dialer: node.dialer, clock: new NodeClock(), logger: SILENT_LOGGER, timeoutMs: 5000 };
  const requests = new PeerRequests(options);
  for (const status of [200, 408, 502, 503]) {
    const bad = await stranger(t, (_request, response) => response.writeHead(status).end("<html>no</html>"));
    await assertAnswered(requests, [bad, node.url]);
    node.server.refusal = etcdError("LeaseNotFound");
    await assert.rejects(requests.renewLease([bad, node.url], 9n), { kind: "LeaseNotFound" });
    node.server.refusal = undefined;
  }
  assert.equal((await requests.hashKv([foreign.url, node.url], CLUSTER_ID, 5)).hashRevision, 5);
});

test("requests go first to the URL of the member's stream, and an error from there is final", async (t) => {
  const [asker, node] = [await startPeerNode(1n), await startPeerNode(2n)];
  t.after(() => Promise.all([asker.close(), node.close()]));
  const strays: unknown[] = [];
  const bad = await stranger(t, ({ url }, response) => {
    if (!url?.startsWith("/raft")) strays.push(url);
    response.writeHead(404).end();
  });
  const urls = [bad, node.url];
  node.network.addPeer(1n, [asker.url]);
  asker.network.addPeer(2n, urls);
  const isStreaming = (url: string): boolean => asker.network.isStreaming(url);
  await until(() => isStreaming(node.url), "the stream is there");
  const options = { dialer: asker.dialer, clock: new NodeClock(), logger: SILENT_LOGGER, timeoutMs: 5000 };
  const requests = new PeerRequests({ ...options, isStreaming });
  await assertAnswered(requests, urls);
  node.server.refusal = etcdError("NotPrimaryLessor");
  await assert.rejects(requests.renewLease(urls, 9n), { status: 400 });
  assert.deepEqual(strays, []);
  await node.close();
  await until(() => !isStreaming(node.url), "the stream is gone");
});

/** Returns a PeerRequests and a member's only URL, at which a proxy returns this response to every request. */
async function behindProxy(
  t: TestContext,
  status: number,
  body: string | Uint8Array,
): Promise<[PeerRequests, string[]]> {
  const clock = new NodeClock();
  const dialer = new NodeDialer({ clock, dialTimeoutMs: 5000 });
  t.after(() => dialer.close());
  const url = await stranger(t, (_request, response) => response.writeHead(status).end(body));
  return [new PeerRequests({ dialer, clock, logger: SILENT_LOGGER, timeoutMs: 5000 }), [url]];
}

test("a proxy's 404 does not mean that a lease or a member is gone", async (t) => {
  const [requests, urls] = await behindProxy(t, 404, "404 page not found\n");
  await assert.rejects(requests.renewLease(urls, 9n), { status: 404 });
  await assert.rejects(requests.leaseTimeToLive(urls, 9n, false), { status: 404 });
  await assert.rejects(requests.promoteMember(urls, 9n), { status: 404 });
});

test("a proxy's JSON is not mistaken for a hash", async (t) => {
  const [requests, urls] = await behindProxy(t, 200, '{"status":"ok"}');
  await assert.rejects(requests.hashKv(urls, CLUSTER_ID, 5), { status: 200 });
});

test("a proxy's JSON is not mistaken for versions, and the member's next URL is tried", async (t) => {
  const [requests, urls] = await behindProxy(t, 200, '{"status":"ok"}');
  const member = await stranger(t, (_request, response) =>
    response.end('{"etcdserver":"3.7.1","etcdcluster":"3.7.0"}'),
  );
  assert.deepEqual(await requests.versions([...urls, member]), { server: "3.7.1", cluster: "3.7.0" });
});

test("a proxy's eight-byte text is not mistaken for a lease's TTL", async (t) => {
  const [requests, urls] = await behindProxy(t, 200, "healthy\n");
  assert.equal(await requests.renewLeases(urls, [9n]), undefined);
});

test("a batch response is rejected if it has the wrong number of TTLs, or a negative one", async (t) => {
  for (const ttls of [[], [5n, 5n], [-1n]]) {
    const [requests, urls] = await behindProxy(t, 200, encodeLeaseBatch(ttls));
    assert.equal(await requests.renewLeases(urls, [9n]), undefined, `${ttls.join()}`);
  }
});

test("a response about a different lease is rejected", async (t) => {
  const [requests, renewing] = await behindProxy(t, 200, LeaseKeepAliveResponse.encode({ id: 8n, ttl: 60 }));
  await assert.rejects(requests.renewLease(renewing, 9n), /renew id mismatch/);
  const [, telling] = await behindProxy(
    t,
    200,
    encodeInternalLeaseTime({ id: 8n, ttl: 5, grantedTTL: 60, keys: new Uint8Array(0) }),
  );
  await assert.rejects(requests.leaseTimeToLive(telling, 9n, false), /TTL id mismatch/);
});

test("LeaseNotFound is final, and another error response is reported in preference to a lost connection", async (t) => {
  const [requests, gone] = await behindProxy(t, 404, "lease not found\n");
  const [, refusing] = await behindProxy(t, 400, "not a primary lessor\n");
  const lost = await stranger(t, ({ socket }) => socket.destroy());
  await assert.rejects(requests.renewLease([...gone, ...refusing], 9n), { kind: "LeaseNotFound" });
  await assert.rejects(requests.renewLease([...refusing, lost], 9n), { status: 400 });
});

test("the leader's error for a key list that is too large arrives unchanged", async (t) => {
  const { code, message } = refuseRead(2, 1)!;
  const [requests, urls] = await behindProxy(t, 500, `${message}\n`);
  await assert.rejects(requests.leaseTimeToLive(urls, 9n, true), { code, message });
});

test("a hash at another revision, as an HTTP cache may return, is rejected", async (t) => {
  const cached = '{"header":{"revision":4},"hash":7,"compact_revision":-1,"hash_revision":4}';
  const [requests, urls] = await behindProxy(t, 200, cached);
  await assert.rejects(requests.hashKv(urls, CLUSTER_ID, 5), { status: 200 });
  for (const revision of [4, 0]) assert.equal((await requests.hashKv(urls, CLUSTER_ID, revision)).hash, 7);
});

test("a hash from an older etcd, which reports no revision, is accepted", async (t) => {
  const [requests, urls] = await behindProxy(t, 200, '{"header":{"revision":9},"hash":7,"compact_revision":-1}');
  assert.equal((await requests.hashKv(urls, CLUSTER_ID, 5)).hash, 7);
});
