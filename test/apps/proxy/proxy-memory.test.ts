/** A gRPC proxy with a small heap outlives clients that make it hold memory, and goes on serving others (ADR 0053). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { dial } from "../../../bench/dial.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { KVService } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { startProxy } from "../../real/proxy-process.ts";
import { freePort } from "../../support/free-port.ts";
import { HOARDERS } from "../../support/hoarders.ts";
import { hoard, MEGABYTE, streams } from "../../support/hoarding.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";

const EVICTED = "clients hold too much memory";
const { put, range } = KVService;

for (const name of [
  "gets without a window",
  "watches",
  "renewals without a window",
  "transactions of many gets without a window",
]) {
  test(`${name}: the proxy closes that connection, and serves others`, { skip: SKIP_WITHOUT_PROGRAM }, async (t) => {
    const etcd = await startEtcd();
    t.after(() => etcd.close());
    const port = await freePort();
    const address = `127.0.0.1:${port}`;
    const proxy = await startProxy({
      command: [process.execPath, "--max-old-space-size=96", SERVER_PROGRAM],
      args: ["grpc-proxy", "start", `--endpoints=${etcd.clientUrl}`, `--listen-addr=${address}`],
      address,
      ready: "started gRPC proxy",
    });
    t.after(() => proxy.stop("SIGKILL"));
    const other = await dial(`http://${address}`);
    t.after(() => other.close());
    const write = (value: Uint8Array) => other.unary(put.path, put.request.encode({ key: utf8("large"), value }));
    // In the transaction cases the requests must be large, not their responses.
    await write(new Uint8Array(name.startsWith("gets") ? MEGABYTE : 1));
    const hoarder = HOARDERS.find((each) => each.name === name)!;
    const sockets = await hoard(hoarder, port, 1000 * MEGABYTE, () => proxy.log().includes(EVICTED));
    t.after(() => sockets.map((socket) => socket.destroy()));
    await proxy.until(EVICTED, 60_000);
    assert.ok((await write(new Uint8Array(1))).length > 0, "the other client is answered");
  });
}

test("pages without a window at --metrics-addr: the proxy closes that connection", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async (t) => {
  const [address, port] = [`127.0.0.1:${await freePort()}`, await freePort()];
  const proxy = await startProxy({
    command: [process.execPath, "--max-old-space-size=96", SERVER_PROGRAM],
    args: ["grpc-proxy", "start", `--listen-addr=${address}`, `--metrics-addr=http://127.0.0.1:${port}`],
    address,
    ready: "started gRPC proxy",
  });
  t.after(() => proxy.stop("SIGKILL"));
  const begin = streams("/proxy/metrics", new Uint8Array(0));
  const hoarder = { name: "pages", bytesPerRequest: 5000, connections: 1, begin };
  const sockets = await hoard(hoarder, port, 500 * MEGABYTE, () => proxy.log().includes(EVICTED));
  t.after(() => sockets.map((socket) => socket.destroy()));
  await proxy.until(EVICTED, 30_000);
  assert.equal((await fetch(`http://127.0.0.1:${port}/proxy/metrics`)).status, 200);
});

test("the proxy's cache of reads with long keys fits into its heap", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const address = `127.0.0.1:${await freePort()}`;
  const proxy = await startProxy({
    command: [process.execPath, "--max-old-space-size=64", SERVER_PROGRAM],
    args: ["grpc-proxy", "start", `--endpoints=${etcd.clientUrl}`, `--listen-addr=${address}`],
    address,
    ready: "started gRPC proxy",
  });
  t.after(() => proxy.stop("SIGKILL"));
  const client = await dial(`http://${address}`);
  t.after(() => client.close());
  for (let i = 1; i <= 60; i++) {
    const key = new Uint8Array(MEGABYTE / 2).fill(i);
    assert.ok((await client.unary(range.path, range.request.encode({ key }))).length > 0);
  }
});
