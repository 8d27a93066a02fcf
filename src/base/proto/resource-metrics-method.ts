/**
 * An RPC that etcd lacks. `/metrics` needs no login, so it hides most key prefixes when authentication is enabled. This
 * RPC returns the same metric families to root with all prefixes shown, in Prometheus text format in the `blob` field.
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
