/**
 * An RPC that etcd lacks: who is connected to a member, and what each client has cost it in the last seconds. The
 * response's `blob` is a `MemberLoad` (`client-load.ts`) in JSON. The caller must be permitted to read all keys.
 */
import { SnapshotResponse, StatusRequest } from "./generated/rpc.ts";
import type { MethodInfo } from "./message-codec.ts";

export const CLIENT_LOAD: MethodInfo<StatusRequest, SnapshotResponse> = {
  name: "Load",
  path: "/etcdts.Clients/Load",
  request: StatusRequest,
  response: SnapshotResponse,
  clientStreaming: false,
  serverStreaming: false,
};
