/**
 * Requests for a few keys with large values, compared with etcd. Helm releases and custom resource definitions are such
 * values.
 *
 *   node bench/large-values.ts [--keys 400] [--value 500000] [--ours dist/cli/etcd.js] [--etcd PATH]
 *                                           [PART-OF-A-NAME]
 *
 * See `single-requests.ts` for what it prints. Needs dist/ (npm run build). Linux.
 */
import { once } from "node:events";
import { get } from "node:http";
import { connect, type Socket } from "node:net";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import * as rpc from "../src/base/proto/generated/rpc.ts";
import { maskedFrame } from "../test/support/http-client.ts";
import { REAL_ETCD, type Server } from "./measured-server.ts";
import { type Action, call, measureCases, txn } from "./single-requests.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    keys: { type: "string", default: "400" },
    value: { type: "string", default: "500000" },
    ours: { type: "string", default: "dist/cli/etcd.js" },
    etcd: { type: "string", default: REAL_ETCD },
  },
});
const keys = Array.from({ length: Number(options.keys) }, (_, i) => utf8(`k${String(i).padStart(8, "0")}`));
const value = new Uint8Array(Number(options.value)).fill(120);
const all = { key: utf8("k"), rangeEnd: utf8("l") };
const allInJson = { key: btoa("k"), range_end: btoa("l") };
const otherPut = { requestPut: { key: utf8("other") } };
const hundred = keys.slice(0, 100);
const putsPerTxn = Math.min(100, Math.ceil(100_000 / value.length));
const LEASE = 1n;

const deleteAll = (server: Server, prevKv = false): Promise<Uint8Array> =>
  call(server, "KV/DeleteRange", rpc.DeleteRangeRequest.encode({ ...all, prevKv }));
const revisionOf = (deletion: Uint8Array): number => rpc.DeleteRangeResponse.decode(deletion).header!.revision;

/** Watches all keys with prev_kv, as kube-apiserver does, until the given number of events has arrived. */
function watch(
  server: Server,
  startRevision: number,
  onCreated?: () => Promise<unknown>,
  count = keys.length,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = count;
    const onMessage = (message: Uint8Array): void => {
      const { created, events } = rpc.WatchResponse.decode(message);
      if (created) onCreated?.().catch(reject);
      left -= events.length;
      if (left <= 0) resolve();
    };
    server.channel
      .open("/etcdserverpb.Watch/Watch", { onMessage, onEnd: ({ message }) => reject(new Error(message)) })
      .send(rpc.WatchRequest.encode({ createRequest: { ...all, prevKv: true, startRevision } }));
  });
}

async function listAsJson({ port }: Server): Promise<void> {
  const body = JSON.stringify(allInJson);
  const response = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, { method: "POST", body });
  if (!response.ok) throw new Error(await response.text());
  await response.body!.pipeTo(new WritableStream());
}

/** Reads and discards a response until its connection closes. */
async function readAllValues(socket: Socket): Promise<void> {
  await once(socket.resume(), "end");
  if (socket.bytesRead < keys.length * value.length) throw new Error(`an answer of only ${socket.bytesRead} bytes`);
}

async function listOverWebSocket({ port }: Server): Promise<void> {
  const headers = {
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": btoa("0123456789abcdef"),
  };
  const [, socket] = await once(get(`http://127.0.0.1:${port}/v3/kv/range`, { headers }), "upgrade");
  socket.write(maskedFrame(JSON.stringify(allInJson)));
  await readAllValues(socket);
}

function deleteOverHttp10({ port }: Server): Promise<void> {
  const body = JSON.stringify({ ...allInJson, prev_kv: true });
  const socket = connect(port, "127.0.0.1");
  socket.write(`POST /v3/kv/deleterange HTTP/1.0\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  return readAllValues(socket);
}

async function watchAsJson(server: Server, startRevision: number, onCreated?: () => Promise<unknown>): Promise<void> {
  const body = JSON.stringify({ create_request: { ...allInJson, prev_kv: true, start_revision: startRevision } });
  const response = await fetch(`http://127.0.0.1:${server.port}/v3/watch`, { method: "POST", body });
  await onCreated?.();
  let bytes = 0;
  for await (const piece of response.body!) {
    bytes += piece.length;
    if (bytes > keys.length * value.length && piece.at(-1) === 10) return;
  }
  throw new Error(`the watch ended after ${bytes} bytes`);
}

/** Deletes all keys, as a hundred ranges. */
function deleteInParts(server: Server): Promise<Uint8Array> {
  const bound = (i: number): Uint8Array => keys[Math.floor((i * keys.length) / 100)] ?? all.rangeEnd;
  const part = (i: number) => ({ requestDeleteRange: { key: bound(i), rangeEnd: bound(i + 1) } });
  return txn(server, { success: Array.from({ length: 100 }, (_, i) => part(i)) });
}

const REQUESTS: Readonly<Record<string, Action>> = {
  list: (server) => call(server, "KV/Range", rpc.RangeRequest.encode(all)),
  "list as JSON": listAsJson,
  "list over WebSocket": listOverWebSocket,
  "list by value": (server) =>
    call(
      server,
      "KV/Range",
      rpc.RangeRequest.encode({ ...all, sortTarget: rpc.SortTarget.VALUE, sortOrder: rpc.SortOrder.ASCEND, limit: 2 }),
    ),
  "put and list": (server) => txn(server, { success: [otherPut, { requestRange: all }] }),
  "put of one of them, and list": (server) =>
    txn(server, { success: [{ requestPut: { key: keys[0]! } }, { requestRange: all }] }),
  "put, get and delete": (server) =>
    txn(server, {
      success: [otherPut, { requestRange: { key: keys[0]! } }, { requestDeleteRange: { ...all, prevKv: true } }],
    }),
  "400 puts at once": (server) =>
    Promise.all(keys.slice(0, 400).map((key) => call(server, "KV/Put", rpc.PutRequest.encode({ key, value })))),
  "put and 100 gets": (server) =>
    txn(server, { success: [otherPut, ...hundred.map((key) => ({ requestRange: { key } }))] }),
  "100 puts with old values": (server) =>
    txn(server, { success: hundred.map((key) => ({ requestPut: { key, prevKv: true } })) }),
  "100 puts, watched": (server) =>
    watch(server, 0, () => txn(server, { success: hundred.map((key) => ({ requestPut: { key } })) }), hundred.length),
  "100 deletions with old values": (server) =>
    txn(server, { success: hundred.map((key) => ({ requestDeleteRange: { key, prevKv: true } })) }),
  "100 deletions of ranges, watched": (server) => watch(server, 0, () => deleteInParts(server)),
  "put if 100 values differ": (server) =>
    txn(server, {
      compare: hundred.map((key) => ({
        key,
        target: rpc.CompareTarget.VALUE,
        result: rpc.CompareResult.NOT_EQUAL,
        value: key,
      })),
      success: [otherPut],
    }),
  "put if all values are equal": (server) =>
    txn(server, { compare: [{ ...all, target: rpc.CompareTarget.VALUE, value }], success: [otherPut] }),
  "delete with old values": (server) => deleteAll(server, true),
  "delete with old values in a txn": (server) =>
    txn(server, { success: [{ requestDeleteRange: { ...all, prevKv: true } }] }),
  "delete with old values, HTTP/1.0": deleteOverHttp10,
  "delete, watched as JSON": (server) => watchAsJson(server, 0, () => deleteAll(server)),
  "delete, watched later as JSON": (server) =>
    deleteAll(server).then((response) => watchAsJson(server, revisionOf(response))),
  "delete, watched": (server) => watch(server, 0, () => deleteAll(server)),
  "end of their lease, watched": (server) =>
    watch(server, 0, () => call(server, "Lease/LeaseRevoke", rpc.LeaseRevokeRequest.encode({ id: LEASE }))),
  "delete, watched later": (server) => deleteAll(server).then((response) => watch(server, revisionOf(response))),
  "watch of the past puts": (server) => watch(server, 1),
};

async function putAll(server: Server): Promise<void> {
  await call(server, "Lease/LeaseGrant", rpc.LeaseGrantRequest.encode({ id: LEASE, ttl: 3600 }));
  for (let at = 0; at < keys.length; at += putsPerTxn)
    await txn(server, {
      success: keys.slice(at, at + putsPerTxn).map((key) => ({ requestPut: { key, value, lease: LEASE } })),
    });
}

const cases = Object.entries(REQUESTS).map(([name, request]) => ({
  name,
  prepare: putAll,
  request,
  // etcd does not respond to a unary call while its WebSocket is open.
  withoutEtcd: request === listOverWebSocket,
}));
await measureCases(cases, options, positionals[0]);
