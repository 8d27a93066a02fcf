/**
 * A stopping member does not wait for long-lived clients. It ends their streams with a status that makes them fail
 * over.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { GrpcCode } from "../../../src/base/errors/grpc-code.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { HealthCheckRequest } from "../../../src/base/proto/generated/health.ts";
import { LeaseGrantRequest, LeaseKeepAliveRequest, WatchRequest } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";
import type { CallStatus } from "../../../src/wire/client/grpc-client-call.ts";

test("a stopping server explicitly ends watches, lease keep-alives and health watches", async () => {
  const etcd = await startEtcd();
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port: etcd.port } });
  await channel.unary("/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest.encode({ id: 7n, ttl: 60 }));
  const streams = [
    ["/etcdserverpb.Watch/Watch", WatchRequest.encode({ createRequest: { key: utf8("k") } })],
    ["/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveRequest.encode({ id: 7n })],
    ["/grpc.health.v1.Health/Watch", HealthCheckRequest.encode({})],
    ["/grpc.health.v1.Health/Watch", HealthCheckRequest.encode({ service: "unknown" })],
  ] as const;
  const ends: Promise<CallStatus>[] = [];
  for (const [method, request] of streams) {
    await new Promise<void>((answered) => {
      ends.push(
        new Promise((onEnd) => {
          const call = channel.open(method, { onMessage: () => answered(), onEnd });
          // A health watch takes a single request; the other streams take more.
          if (method.startsWith("/grpc.health")) call.sendLast(request);
          else call.send(request);
        }),
      );
    });
  }
  await etcd.close();
  for (const [at, { code, message }] of (await Promise.all(ends)).entries())
    assert.deepEqual([code, message], [GrpcCode.Unavailable, "etcdserver: server stopped"], streams[at]![0]);
  channel.close();
});
