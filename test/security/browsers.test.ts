/** A web page gets in only from the member's own origin, or one that --cors names. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { test } from "node:test";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { http1, http2 } from "../support/http-client.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { runServerCommand } from "../support/server-command.ts";

const PUT = '{"key":"aw==","value":"dg=="}';
const WEB_SOCKET = {
  ...{ connection: "Upgrade", upgrade: "websocket" },
  ...{ "sec-websocket-version": "13", "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==" },
};
const BROWSER = { "user-agent": "Mozilla/5.0", "accept-language": "en" };

async function start(cors: string[]) {
  const [peer, metrics] = [
    hostUrl("http", `127.0.0.1:${await freePort()}`),
    hostUrl("http", `127.0.0.1:${await freePort()}`),
  ];
  const peers = { listenPeerUrls: [peer], advertisePeerUrls: [peer], initialCluster: `default=${peer.text}` };
  const etcd = await startEtcd({
    config: { ...peers, listenMetricsUrls: [metrics], ...(cors.length > 0 && { cors }) },
  });
  const pages = [`${etcd.clientUrl}/metrics`, `${metrics.text}/metrics`, `${peer.text}/members`];
  return Object.assign(etcd, { pages });
}

for (const cors of [[], ["http://app.example"]])
  test(`with --cors=${cors.join()}, no other origin reads or writes at any listener`, async () => {
    await using etcd = await start(cors);
    const put = `${etcd.clientUrl}/v3/kv/put`;
    // The last is a page whose name now resolves to this machine.
    const rebound = { origin: "http://other.example:2379", host: "other.example:2379" };
    for (const headers of [{ origin: "https://other.example" }, { origin: "null" }, rebound]) {
      assert.equal((await http1(put, { headers, body: PUT })).status, 403);
      assert.equal((await http2(put, { headers: { origin: headers.origin }, body: PUT })).status, 403);
      assert.equal((await http1(put, { headers, method: "OPTIONS" })).status, 403);
      assert.equal((await http1(`${etcd.clientUrl}/v3/watch`, { headers: { ...headers, ...WEB_SOCKET } })).status, 403);
      for (const page of etcd.pages) assert.equal((await http1(page, { headers })).status, 403);
    }
    assert.doesNotMatch((await http1(`${etcd.clientUrl}/v3/kv/range`, { body: '{"key":"aw=="}' })).body, /kvs/);
    for (const page of etcd.pages) {
      const statusOf = async (headers: Record<string, string>): Promise<number> =>
        (await http1(page, { headers })).status;
      assert.equal(await statusOf({ ...BROWSER, host: rebound.host }), 421, "a rebound page's GET has no Origin");
      assert.equal(await statusOf({ host: "etcd.example:2379" }), 200, "a program may use any name");
      for (const host of ["localhost:2379", "10.0.0.1:2379", "[::1]:2379"])
        assert.equal(await statusOf({ ...BROWSER, host }), 200, "an operator opens the page");
    }
  });

for (const cors of ["http://app.example", "*"])
  test(`--cors=${cors} admits a page`, async () => {
    await using etcd = await start([cors]);
    const response = await http1(`${etcd.clientUrl}/v3/kv/put`, {
      headers: { origin: "http://app.example" },
      body: PUT,
    });
    assert.deepEqual([response.status, response.headers["access-control-allow-origin"]], [200, cors]);
  });

test("a WebSocket library may send the member's own URL as Origin", async () => {
  await using etcd = await startEtcd();
  const request = get(`${etcd.clientUrl}/v3/watch`, { headers: { origin: etcd.clientUrl, ...WEB_SOCKET } });
  const [response] = await Promise.race([once(request, "upgrade"), once(request, "response")]);
  response.socket.destroy();
  assert.equal(response.statusCode, 101);
});

test("the gRPC proxy admits no page, and serves no heap snapshot", async (t) => {
  await using etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl], { enablePprof: true });
  t.after(() => proxy.close());
  const statusOf = async (path: string, headers = {}): Promise<number> =>
    (await http1(`http://127.0.0.1:${proxy.port}${path}`, { headers })).status;
  assert.equal(await statusOf("/metrics"), 200);
  assert.equal(await statusOf("/metrics", { origin: "https://other.example" }), 403);
  assert.equal(await statusOf("/metrics", { ...BROWSER, host: "other.example" }), 421);
  assert.equal(await statusOf("/debug/pprof/snapshot"), 404);
});

test("--cors takes an origin with or without its default port, and admits what a browser sends", async () => {
  const origins = "https://a.example/,https://B.example:443,http://c.example:80,http://d.example:443,app://localhost";
  const { command } = runServerCommand({ args: [`--cors=${origins}`] });
  assert.ok(command.kind === "start");
  await using etcd = await startEtcd({ config: { cors: command.config.cors } });
  for (const [status, sent] of [
    [200, ["https://a.example", "https://b.example", "http://c.example", "http://d.example:443", "app://localhost"]],
    [403, ["http://a.example", "https://a.example:8443", "http://d.example", "https://d.example", "null"]],
  ] as const)
    for (const origin of sent)
      assert.equal((await http1(`${etcd.clientUrl}/version`, { headers: { origin } })).status, status, origin);
});
