/** How a member tells its clients to use other members for a while. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { GrpcCode } from "../../../src/base/errors/grpc-code.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { HealthCheckRequest, HealthCheckResponse, ServingStatus } from "../../../src/base/proto/generated/health.ts";
import { MaintenanceService, WatchRequest, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";
import type { CallStatus } from "../../../src/wire/client/grpc-client-call.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

function dial({ members }: LocalCluster): Promise<GrpcChannel> {
  const port = Number(new URL(members[0]!.clientUrl).port);
  return GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port } });
}

test("without a leader, watches that require one are closed and rejected, as kube-apiserver expects; others stay open", async () => {
  const cluster = await LocalCluster.start(2, {});
  const channel = await dial(cluster);
  const watch = (metadata: Record<string, string>): { isCreated: boolean; status?: CallStatus } => {
    const seen: ReturnType<typeof watch> = { isCreated: false };
    const onMessage = (): void => void (seen.isCreated = true);
    const onEnd = (status: CallStatus): void => void (seen.status = status);
    const call = channel.open(WatchService.watch.path, { onMessage, onEnd }, { metadata });
    call.send(WatchRequest.encode({ createRequest: { key: utf8("k") } }));
    return seen;
  };
  try {
    const [requiring, patient] = [watch({ hasleader: "true" }), watch({})];
    await until(() => requiring.isCreated && patient.isCreated, "the watches");
    await cluster.stopMember(1);
    await until(() => requiring.status !== undefined, "the end of the watch", 60_000);
    const late = watch({ hasleader: "true" });
    await until(() => late.status !== undefined, "the refusal");
    for (const { status } of [requiring, late])
      assert.deepEqual([status?.code, status?.message], [GrpcCode.Unavailable, "etcdserver: no leader"]);
    assert.deepEqual([late.isCreated, patient.status], [false, undefined]);
  } finally {
    channel.close();
    await cluster.close();
  }
});

test("with StopGRPCServiceOnDefrag, a health watch reports the start and the end of a defragmentation", async () => {
  const features = { ...DEFAULT_SERVER_CONFIG.features, StopGRPCServiceOnDefrag: true };
  const cluster = await LocalCluster.start(1, { features });
  const channel = await dial(cluster);
  const told: ServingStatus[] = [];
  const onMessage = (message: Uint8Array): void => void told.push(HealthCheckResponse.decode(message).status);
  try {
    const call = channel.open("/grpc.health.v1.Health/Watch", { onMessage, onEnd: () => undefined });
    call.sendLast(HealthCheckRequest.encode({}));
    await until(() => told.length === 1, "the first status");
    await channel.unary(MaintenanceService.defragment.path, new Uint8Array(0));
    await until(() => told.length === 3, "two more");
    assert.deepEqual(told, [ServingStatus.SERVING, ServingStatus.NOT_SERVING, ServingStatus.SERVING]);
  } finally {
    channel.close();
    await cluster.close();
  }
});
