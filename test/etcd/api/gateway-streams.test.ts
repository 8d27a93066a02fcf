/** Streams through the JSON gateway that the gateway itself has to end. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { startEtcd } from "../../../src/start/index.ts";
import { LineStream, metric } from "../../support/http-client.ts";

const watchOf = (keyBytes: number): string =>
  JSON.stringify({ create_request: { key: Buffer.alloc(keyBytes).toString("base64") } });

test("a stream's watches end when the stream is rejected for an oversized request", async () => {
  await using etcd = await startEtcd();
  const watch = LineStream.post(`${etcd.clientUrl}/v3/watch`, watchOf(1));
  assert.equal((await watch.next())?.["result"].created, true);
  watch.send(watchOf(3_000_000));
  assert.equal((await watch.next())?.["error"].code, 8);
  watch.close();
  assert.equal(await metric(etcd, "etcd_debugging_mvcc_watcher_total"), 0);
  assert.equal(await metric(etcd, "etcd_debugging_mvcc_watch_stream_total"), 0);
});

test("an oversized request on a stream is rejected, not skipped", {
  timeout: 20_000,
}, async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const watch = LineStream.post(`${etcd.clientUrl}/v3/watch`, watchOf(9_000_000));
  const { code, message } = (await watch.next())!["error"];
  watch.close();
  assert.equal(code, 8);
  assert.match(message, /^grpc: received message larger than max/);
});

test("requests pipelined after one without a Host header are not served, because nothing would end their calls", async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const body = watchOf(1);
  const socket = connect(etcd.port, "127.0.0.1");
  socket.write(
    "GET /version HTTP/1.1\r\n\r\n" +
      `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  assert.match(await text(socket), /^HTTP\/1.1 400 /);
  assert.equal(await metric(etcd, "etcd_debugging_mvcc_watch_stream_total"), 0);
});
