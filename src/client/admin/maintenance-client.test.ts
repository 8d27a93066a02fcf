import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { NodeClock } from "../../base/io/node/clock.ts";
import { SnapshotResponse, StatusResponse } from "../../base/proto/generated/rpc.ts";
import { startEtcd } from "../../start/index.ts";
import { EtcdClient } from "../etcd-client.ts";

function enveloped(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

test("snapshot() derives its deadline from the database size, and is canceled when it is not read", async (t) => {
  let open: { stream: ServerHttp2Stream; timeout: unknown } | undefined;
  const server = createServer(({ url, headers, stream }, response) => {
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    if (url.endsWith("/Status")) response.end(enveloped(StatusResponse.encode({ dbSize: 60e6 })));
    else {
      open = { stream, timeout: headers["grpc-timeout"] };
      response.write(enveloped(SnapshotResponse.encode({ blob: new Uint8Array(4) })));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  await using client = new EtcdClient({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] });
  // The client's clock is immune to fake timers.
  const timers = t.mock.method(NodeClock.prototype, "setTimer");
  const chunks = client.maintenance.snapshot({ serializable: true });
  assert.equal((await chunks.next()).value?.length, 4);
  assert.equal(open!.timeout, "3600000m");
  const closed = once(open!.stream, "close");
  const [stallMs, onStall] = timers.mock.calls.at(-1)!.arguments;
  assert.equal(stallMs, 60_000);
  onStall();
  await closed;
  await assert.rejects(chunks.next(), { kind: "CallTimeout", message: /nothing was read from it for 60 s/ });
});

test("a snapshot() that was left unread does not keep the process alive after close()", async () => {
  const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length;
  await using etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.maintenance.snapshot().next();
  await client.close();
  await etcd.close();
  assert.equal(timers(), 0);
});
