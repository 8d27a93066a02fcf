/**
 * Our server over HTTP/1.1 and HTTP/2: the gateway's calls and errors, access rules, and requests for other protocols.
 */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startEtcd } from "../../../src/start/index.ts";
import { json, text64 } from "../../support/gateway-client.ts";
import { http1, http2, LineStream, statusAndBody } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

test("keys are written and read over HTTP/1.1 and h2, integers as text, bytes as base64", async () => {
  await using etcd = await startEtcd();
  const put = await json(etcd, "/v3/kv/put", { key: text64("foo"), value: text64("bär") });
  assert.equal(put.status, 200);
  assert.equal(put.header.revision, "2");
  for (const send of [http1, http2]) {
    const answer = await send(`${etcd.clientUrl}/v3beta/kv/range`, { body: JSON.stringify({ key: text64("foo") }) });
    assert.equal(answer.status, 200);
    assert.equal(answer.headers["content-type"], "application/json");
    assert.equal(answer.headers["grpc-metadata-content-type"], "application/grpc");
    assert.equal(answer.headers["access-control-allow-origin"], undefined);
    const range = JSON.parse(answer.body);
    assert.deepEqual(range.kvs, [
      { key: text64("foo"), create_revision: "2", mod_revision: "2", version: "1", value: text64("bär") },
    ]);
    assert.equal(range.count, "1");
    assert.equal("more" in range, false);
  }
  // IDs above 2^53 survive, as text and as plain numbers.
  const grant = await http1(`${etcd.clientUrl}/v3/lease/grant`, { body: '{"ID":7587862094320386044,"TTL":"60"}' });
  assert.equal(JSON.parse(grant.body).ID, "7587862094320386044");
});

test("a list of megabytes is sent in chunks and equals the unchunked response", async () => {
  await using etcd = await startEtcd();
  const value = text64("v".repeat(30_000));
  for (let i = 0; i < 40; i++) await json(etcd, "/v3/kv/put", { key: text64(`k${10 + i}`), value });
  const range = await json(etcd, "/v3/kv/range", { key: text64("k"), range_end: text64("l"), limit: 39 });
  assert.equal(range.kvs.length, 39);
  assert.equal(range.kvs[38].value, value);
  assert.equal(range.more, true);
  assert.equal(range.count, "40");
  assert.equal(range.header.revision, "41");
});

test("errors have etcd's codes and messages, and a JSON syntax error gives its position", async () => {
  await using etcd = await startEtcd();
  const cases: readonly [path: string, body: string, status: number, code: number, message: string][] = [
    ["/v3/kv/range", "", 400, 3, "etcdserver: key is not provided"],
    ["/v3/kv/range", "{}", 400, 3, "etcdserver: key is not provided"],
    [
      "/v3/kv/range",
      '{"key":"Zg==","revision":9}',
      400,
      11,
      "etcdserver: mvcc: required revision is a future revision",
    ],
    ["/v3/lease/revoke", '{"ID":1}', 404, 5, "etcdserver: requested lease not found"],
    ["/v3/nothing", "{}", 404, 5, "Not Found"],
    ["/v3/kv/get", "{}", 404, 5, "Not Found"],
    ["/v3/kv/delete_range", "{}", 404, 5, "Not Found. Did you mean /v3/kv/deleterange?"],
    ["/v3/kv/range", '{"key":', 400, 3, "unexpected EOF"],
    ["/v3/kv/range", "abc", 400, 3, "invalid character 'a' looking for beginning of value"],
    ["/v3/kv/range", '{"key":"!!"}', 400, 3, 'proto: (line 1:8): invalid value for bytes field key: "!!"'],
    ["/v3/kv/range", "[]", 400, 3, "proto: syntax error (line 1:1): unexpected token ["],
    ["/v3/kv/txn", '{\n "success": 1}', 400, 3, "proto: syntax error (line 2:13): unexpected token 1"],
    ["/v3/election/leader", '{"name":"Zg=="}', 500, 2, "election: no leader"],
  ];
  for (const [path, body, status, code, message] of cases) {
    const answer = await http1(etcd.clientUrl + path, { method: "POST", body });
    assert.deepEqual(
      { status: answer.status, ...(JSON.parse(answer.body) as object) },
      { status, code, message },
      `${path} ${body}`,
    );
  }
  const get = await http1(`${etcd.clientUrl}/v3/kv/range`);
  assert.deepEqual([get.status, JSON.parse(get.body)], [501, { code: 12, message: "Method Not Allowed" }]);
  // A request over the size limit is refused, and the server keeps serving.
  const large = JSON.stringify({ key: text64("k"), value: text64("v".repeat(2_200_000)) });
  const oversized = await http1(`${etcd.clientUrl}/v3/kv/put`, { body: large });
  assert.equal(oversized.status, 429);
  assert.match(JSON.parse(oversized.body).message, /^grpc: received message larger than max/);
  assert.equal((await http1(`${etcd.clientUrl}/health`)).status, 200);
});

test("after a large body is rejected, the connection serves the next request", async () => {
  await using etcd = await startEtcd();
  const large = "x".repeat(1_000_000);
  for (const [path, body] of [
    ["/v3/kv/range", large],
    ["/v3/kv/range", `{"x":"${large.repeat(9)}"}`],
    ["/v3/watch", `{"create_request":{"key":"${"AAAA".repeat(1_000_000)}"}}${large}`],
  ] as const) {
    const socket = connect(etcd.port, "127.0.0.1");
    let answers = "";
    socket.on("data", (bytes) => {
      answers += bytes;
    });
    socket.write(`POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    socket.write("GET /version HTTP/1.1\r\nHost: x\r\n\r\n");
    await until(async () => answers.includes('"etcdserver":'));
    socket.destroy();
  }
});

test("the gateway streams lease keep-alives, a snapshot, and an election's leader until the timeout", async () => {
  await using etcd = await startEtcd();
  const { ID } = await json(etcd, "/v3/lease/grant", { TTL: 60 });
  const alive = await http1(`${etcd.clientUrl}/v3/lease/keepalive`, { body: JSON.stringify({ ID }) });
  assert.equal(JSON.parse(alive.body).result.TTL, "60");
  const half = await http1(`${etcd.clientUrl}/v3/lease/keepalive`, { body: "{" });
  assert.deepEqual([half.status, half.body], [200, ""]);
  const snapshot = await http1(`${etcd.clientUrl}/v3/maintenance/snapshot`, { body: "{}" });
  const lines = snapshot.body
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line).result);
  const bytes = lines.reduce((sum, line) => sum + Buffer.from(line.blob, "base64").length, 0);
  assert.equal(bytes % 512, 32, "a database and its checksum");
  const observed = await http1(`${etcd.clientUrl}/v3/election/observe`, {
    body: '{"name":"Zm9v"}',
    headers: { "grpc-timeout": "50m" },
  });
  assert.deepEqual(
    [observed.status, JSON.parse(observed.body)],
    [504, { error: { code: 4, message: "context deadline exceeded" } }],
  );
  const malformed = await http1(`${etcd.clientUrl}/v3/kv/range`, {
    body: "{}",
    headers: { "grpc-timeout": "soon" },
  });
  assert.equal(JSON.parse(malformed.body).message, "invalid grpc-timeout: soon");
  const refusals = [
    ['{"key":"Zm9v","key":"Zm9v"}', 'proto: (line 1:15): duplicate field "key"'],
    ['{"range_end":"AA==","rangeEnd":"AA=="}', 'proto: (line 1:21): duplicate field "rangeEnd"'],
    ['{"key":null,"\\u006bey":"Zm9v"}', 'proto: (line 1:13): duplicate field "\\u006bey"'],
  ] as const;
  for (const [body, message] of refusals) {
    const twice = await http1(`${etcd.clientUrl}/v3/kv/range`, { body });
    assert.deepEqual([twice.status, JSON.parse(twice.body)], [400, { code: 3, message }], body);
  }
  const unknown = await http1(`${etcd.clientUrl}/v3/kv/range`, { body: '{"key":"Zm9v","x":1,"x":{"y":1,"y":2}}' });
  assert.equal(unknown.status, 200);
});

test("hosts, origins and OPTIONS are handled, and a disabled gateway has no paths", async () => {
  await using etcd = await startEtcd({
    config: { hostWhitelist: ["127.0.0.1"], cors: ["http://a.example"], enableGrpcGateway: false },
  });
  const version = `${etcd.clientUrl}/version`;
  const stranger = await http1(version, { headers: { host: "evil.example" } });
  assert.equal(stranger.status, 421);
  assert.match(stranger.body, /etcd --host-whitelist "evil\.example"/);
  const friend = await http1(version, { headers: { origin: "http://a.example" } });
  assert.equal(friend.headers["access-control-allow-origin"], "http://a.example");
  assert.equal(
    (await http1(version, { headers: { origin: "http://b.example" } })).headers["access-control-allow-origin"],
    undefined,
  );
  assert.deepEqual(statusAndBody(await http1(version, { method: "OPTIONS" })), [200, ""]);
  assert.deepEqual(statusAndBody(await http1(`${etcd.clientUrl}/v3/kv/range`, { body: "{}" })), [
    404,
    "404 page not found: the JSON gateway is off; set enable-grpc-gateway to true, or use gRPC\n",
  ]);
  assert.deepEqual(statusAndBody(await http1(version, { method: "HEAD" })), [405, ""]);
  const redirect = await http1(`${etcd.clientUrl}//version/../health?a=b`);
  assert.deepEqual([redirect.status, redirect.headers["location"]], [307, "/health?a=b"]);
});

test("a protocol upgrade request is served as a plain request", async () => {
  await using etcd = await startEtcd();
  const answer = await http1(`${etcd.clientUrl}/version`, {
    headers: { connection: "Upgrade, HTTP2-Settings", upgrade: "h2c", "http2-settings": "AAMAAABkAARAAAAAAAIAAAAA" },
  });
  assert.equal(answer.status, 200);
  assert.equal(JSON.parse(answer.body).etcdserver, "3.7.5");
});

test("a protocol upgrade request keeps its body, as curl --http2 sends it", { timeout: 20_000 }, async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const body = '{"key":"YQ=="}';
  for (const framing of [{ "content-length": `${body.length}` }, { "transfer-encoding": "chunked" }]) {
    const headers = { connection: "Upgrade", upgrade: "h2c", ...framing };
    assert.equal((await http1(`${etcd.clientUrl}/v3/kv/put`, { headers, body })).status, 200);
  }
});

test("requests pipelined after a protocol upgrade request are served too", { timeout: 20_000 }, async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const socket = connect(Number(new URL(etcd.clientUrl).port), "127.0.0.1");
  t.after(() => socket.destroy());
  const put = (headers: string): string =>
    `POST /v3/kv/put HTTP/1.1\r\nHost: a\r\n${headers}\r\nContent-Length: 14\r\n\r\n{"key":"YQ=="}`;
  socket.write(
    put("Connection: Upgrade\r\nUpgrade: h2c").repeat(2) + put("Connection: Upgrade, close\r\nUpgrade: h2c"),
  );
  const answers = (await socket.toArray()).join("");
  assert.deepEqual(answers.match(/(?<="revision":")\d+/g), ["2", "3", "4"]);
});

test("a request whose Grpc-Timeout expires before its body arrives is not served", async () => {
  await using etcd = await startEtcd();
  const body = '{"key":"Zm9v"}';
  for (const path of ["/v3/kv/put", "/v3/watch", "/v3/election/observe"]) {
    for (const timeout of ["1n", "-1S"]) {
      const answer = await http1(etcd.clientUrl + path, { body, headers: { "grpc-timeout": timeout } });
      assert.deepEqual(statusAndBody(answer), [504, '{"code":4,"message":"context deadline exceeded"}']);
    }
  }
  const slow = LineStream.post(`${etcd.clientUrl}/v3/kv/put`, "{", { "grpc-timeout": "1m" });
  await delay(200);
  slow.send(body.slice(1));
  await until(() => slow.status !== 0);
  slow.close();
  assert.equal(slow.status, 504);
  assert.equal((await json(etcd, "/v3/kv/put", { key: "YmFy" })).header.revision, "2");
});

test("an idle HTTP/1.1 connection of a client has no time limit, as in etcd", async () => {
  await using etcd = await startEtcd();
  // If node:http has an idle limit, it reports it in this header.
  assert.equal((await fetch(`${etcd.clientUrl}/version`)).headers.get("keep-alive"), null);
});
