/**
 * gRPC calls that no client library sends, to a real etcd and to ours: equal headers, messages and trailers. Needs the
 * program etcd (see reference.ts).
 */
import assert from "node:assert/strict";
import test from "node:test";
import { gzipSync } from "node:zlib";
import { utf8 } from "../../src/base/bytes.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { nestedGroups } from "../support/nested-messages.ts";
import { enveloped, type GrpcAnswer, type Headers } from "./parity/grpc-wire.ts";
import { Twins } from "./parity/twins.ts";
import { missing } from "./reference.ts";

const RANGE = "/etcdserverpb.KV/Range";
const PUT = "/etcdserverpb.KV/Put";
const STREAM = "/etcdserverpb.KV/RangeStream";
const WATCH = "/etcdserverpb.Watch/Watch";
const KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive";
const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";
const HEALTH = "/grpc.health.v1.Health";

const range = enveloped(rpc.RangeRequest.encode({ key: utf8("a") }));
const put = enveloped(rpc.PutRequest.encode({ key: utf8("a"), value: utf8("b") }));
const both = (...parts: Uint8Array[]): Uint8Array => Buffer.concat(parts);
const nothing = new Uint8Array(0);
const packed = gzipSync(rpc.RangeRequest.encode({ key: utf8("a") }));
const large = (bytes: number): Uint8Array =>
  enveloped(rpc.PutRequest.encode({ key: utf8("a"), value: new Uint8Array(bytes) }));
const putWith = (unknown: Uint8Array): Uint8Array =>
  enveloped(both(rpc.PutRequest.encode({ key: utf8("a") }), unknown));

type Case = readonly [name: string, path: string, body: Uint8Array, headers?: Headers];

const CASES: readonly Case[] = [
  ["a put", PUT, put],
  ["a range", RANGE, range],
  ["unknown method", "/etcdserverpb.KV/Nothing", range],
  ["unknown service", "/etcdserverpb.Nothing/Range", range],
  ["path of one part", "/Range", range],
  ["path without a method", "/etcdserverpb.KV/", range],
  ["path with a query", `${RANGE}?a=b`, range],
  ["path of three parts", `/x${RANGE}`, range],
  ["path in other letters", "/etcdserverpb.kv/range", range],
  // Other types reach the HTTP paths on this port, where etcd has gRPC alone: docs/reference/compat/http.md.
  ...["application/grpc+proto", "application/grpc;x=y", "application/grpc+json", "application/grpc+"].map(
    (type): Case => [`content type "${type}"`, RANGE, range, { "content-type": type }],
  ),
  ["no te", RANGE, range, { te: "" }],
  ["GET", RANGE, nothing, { ":method": "GET" }],
  ["PUT", RANGE, range, { ":method": "PUT" }],
  ["no message", RANGE, nothing],
  ["no message on a stream of answers", STREAM, nothing],
  ["no message for a snapshot", SNAPSHOT, nothing],
  ["no message on a stream", WATCH, nothing],
  ["no message for a lease", KEEP_ALIVE, nothing],
  ["two messages", RANGE, both(range, range)],
  ["two messages, a put", PUT, both(put, put)],
  ["two messages to a stream of answers", STREAM, both(range, range)],
  ["half of the five bytes", RANGE, range.subarray(0, 3)],
  ["half of a message", RANGE, range.subarray(0, 6)],
  ["half of a message on a stream", WATCH, range.subarray(0, 6)],
  ["a message and a half", RANGE, both(range, range.subarray(0, 6))],
  ["an empty message", RANGE, enveloped(nothing)],
  ["an empty message on a stream", KEEP_ALIVE, enveloped(nothing)],
  ["packed without an encoding", RANGE, enveloped(packed, 1)],
  ["gzip that is none", RANGE, enveloped(utf8("nonsense, and more of it"), 1), { "grpc-encoding": "gzip" }],
  ["identity, packed", RANGE, enveloped(packed, 1), { "grpc-encoding": "identity" }],
  ["an encoding that nobody knows, packed", RANGE, enveloped(packed, 1), { "grpc-encoding": "snappy" }],
  ["an encoding that nobody knows, not packed", RANGE, range, { "grpc-encoding": "snappy" }],
  ["accepts gzip", RANGE, range, { "grpc-accept-encoding": "gzip,identity" }],
  ["a flag that nobody knows", RANGE, enveloped(rpc.RangeRequest.encode({ key: utf8("a") }), 2)],
  ...["1S", "0S", "0m", "1n", "99999999H", "100000000S", "-1S", "+1S", "1", "S", "1x", " 1S", "1.5S", ""].map(
    (timeout): Case => [`timeout "${timeout}"`, RANGE, range, { "grpc-timeout": timeout }],
  ),
  ["hasleader", RANGE, range, { hasleader: "true" }],
  ["a version of the client", RANGE, range, { "client-api-version": "3.7.1" }],
  ["a version in other letters", RANGE, range, { "client-api-version": "\xe4" }],
  ["a token while authentication is off", RANGE, range, { token: "nonsense" }],
  ["binary metadata that is none", RANGE, range, { "x-bin": "!!" }],
  ["a health check", `${HEALTH}/Check`, enveloped(nothing)],
  ["a health check of a service", `${HEALTH}/Check`, enveloped(utf8("\n\x02kv"))],
  ["a health check of nonsense", `${HEALTH}/Check`, enveloped(utf8("\n\x09kv"))],
  ["a health list", `${HEALTH}/List`, enveloped(nothing)],
  ...["Check", "List", "Watch"].map(
    (name): Case => [
      `${name} that the gate refuses`,
      `${HEALTH}/${name}`,
      enveloped(nothing),
      { "client-api-version": "\xe4" },
    ],
  ),
  ["a watch of nonsense", WATCH, enveloped(utf8("\n\x09kv"))],
  ["a snapshot of nonsense", SNAPSHOT, enveloped(utf8("\n\x09kv"))],
  ["reflection", "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", enveloped(nothing)],
  // A request that one implementation admits, the other must be able to apply.
  ...[10_001, 10_002].map((levels): Case => [`${levels} nested groups`, PUT, putWith(nestedGroups(levels))]),
  ...[
    "f8ffffff0f00",
    "808080801000",
    "f8ffffff3f00",
    "808080804000",
    "0000",
    "fbffffff3ffcffffff3f",
    "0b14",
    "0e",
  ].flatMap((hex) =>
    [hex, `7b${hex}7c`].map((field): Case => [`unknown field ${field}`, PUT, putWith(Buffer.from(field, "hex"))]),
  ),
  // The size limits of a Raft request, and of a gRPC message.
  ["as large as may be", PUT, large(1_572_864 - 40)],
  ["a little larger", PUT, large(1_572_864 + 1)],
  ["larger than a message may be", PUT, large(2 * 1024 * 1024)],
  ["larger than a message may be, on a stream", WATCH, large(2 * 1024 * 1024 + 512 * 1024)],
];

/** File sizes and non-breaking spaces differ between any two servers. */
function comparable({ headers, trailers, messages, reset }: GrpcAnswer, isSnapshot: boolean): unknown {
  const plain = (fields: Headers): Headers =>
    Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, value.replaceAll("%C2%A0", " ")]));
  return {
    headers: plain(headers),
    trailers: plain(trailers),
    messages: isSnapshot ? messages.length > 0 : messages.map((message) => Buffer.from(message).toString("hex")),
    reset,
  };
}

test("unusual gRPC calls get the same response from etcd-ts as from etcd", { skip: missing("etcd") }, async () => {
  const twins = await Twins.start();
  const different: string[] = [];
  try {
    for (const [name, path, body, headers] of CASES) {
      const [real, ours] = await twins.both((twin) => twin.wire.call(path, body, 2000, headers));
      const [expected, got] = [real, ours].map((answer) => comparable(answer, path === SNAPSHOT));
      const texts = [JSON.stringify(expected), JSON.stringify(got)];
      if (texts[0] !== texts[1])
        different.push(`${name}\n  etcd ${texts[0]!.slice(0, 600)}\n  ours ${texts[1]!.slice(0, 600)}`);
    }
  } finally {
    await twins.close();
  }
  assert.equal(different.join("\n"), "");
});
