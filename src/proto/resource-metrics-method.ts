/**
 * An RPC of etcd-ts alone. `/metrics` needs no login, so under authentication it hides most key prefixes. This call
 * gives root the same families with all their names, as Prometheus' text in `blob`.
 */
import { SnapshotResponse, StatusRequest } from "./generated/rpc.ts";
import type { MethodInfo } from "./message-codec.ts";

export const RESOURCE_METRICS: MethodInfo<StatusRequest, SnapshotResponse> = {
  name: "ResourceMetrics",
  path: "/etcdts.Space/ResourceMetrics",
  request: StatusRequest,
  response: SnapshotResponse,
  clientStreaming: false,
  serverStreaming: false,
};
