/**
 * The etcdserverpb.Maintenance service: status, alarms, defragmentation, hashes, snapshots, leader transfer and
 * downgrade (etcd server/etcdserver/api/v3rpc/maintenance.go).
 */

import { Semaphore } from "../../../base/io/semaphore.ts";
import {
  AlarmAction,
  type AlarmRequest,
  type AlarmResponse,
  DefragmentResponse,
  MaintenanceService,
  MoveLeaderResponse,
  type ResponseHeader,
  type StatusResponse,
} from "../../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import type { CallGate } from "./call-gate.ts";
import { openSnapshot, type SnapshotSource } from "./snapshot-call.ts";
import { unaryMethod } from "./unary-method.ts";

export interface MaintenanceServer extends SnapshotSource {
  header(revision?: number): ResponseHeader;
  status(): Omit<StatusResponse, "header">;
  alarm(request: AlarmRequest, identity: AuthInfo | undefined, call: ServerCall): Promise<AlarmResponse>;
  /** Defragmentations run one at a time. A call that is cancelled while it is queued never starts one. */
  defragment(call: ServerCall): Promise<void>;
  /** Computes a CRC32C over the whole database. */
  hash(): Promise<{ hash: number; revision: number }>;
  hashKv(revision: number): Promise<{ hash: number; compactRevision: number; hashRevision: number; revision: number }>;
  /** Transfers leadership to `target`. Only the leader can do this. */
  moveLeader(target: bigint, call: ServerCall): Promise<void>;
  downgrade(action: number, version: string, call: ServerCall): Promise<string>;
}

/**
 * The maximum number of concurrent hash computations. Each takes a share of the event loop's time, and a monitor that
 * times out and retries would otherwise pile them up.
 */
const HASHES_MAX = 2;
/**
 * The maximum number of snapshot chunks that are read and hashed concurrently, across all calls. A stalled client does
 * not occupy a slot.
 */
const SNAPSHOT_CHUNKS_MAX = 4;

export function maintenanceMethods(gate: CallGate, server: MaintenanceServer): Map<string, GrpcMethod> {
  const hashes = new Semaphore({ activeMax: HASHES_MAX });
  const chunkReads = new Semaphore({ activeMax: SNAPSHOT_CHUNKS_MAX });
  return new Map<string, GrpcMethod>([
    unaryMethod(gate, MaintenanceService.alarm, async (request, identity, call) => {
      if (request.action === AlarmAction.GET) gate.requireUser(identity);
      else gate.requireAdmin(identity);
      const response = await server.alarm(request, identity, call);
      return { ...response, header: server.header() };
    }),
    unaryMethod(gate, { ...MaintenanceService.status, learnerMay: true }, (_request, identity) => {
      gate.requireUser(identity);
      return { header: server.header(), ...server.status() };
    }),
    // DIVERGES: a learner can be defragmented too. Its database may be the one that reaches the quota, which blocks
    // writes in the whole cluster.
    unaryMethod(gate, { ...MaintenanceService.defragment, learnerMay: true }, async (_request, identity, call) => {
      gate.requireAdmin(identity);
      await server.defragment(call);
      return DefragmentResponse.create();
    }),
    unaryMethod(gate, MaintenanceService.hash, async (_request, identity, call) => {
      gate.requireAdmin(identity);
      const { hash, revision } = await hashes.run(() => server.hash(), call);
      return { header: server.header(revision), hash };
    }),
    unaryMethod(gate, MaintenanceService.hashKV, async (request, identity, call) => {
      gate.requireAdmin(identity);
      const { revision, ...hashed } = await hashes.run(() => server.hashKv(request.revision), call);
      return { header: server.header(revision), ...hashed };
    }),
    unaryMethod(gate, MaintenanceService.moveLeader, async (request, identity, call) => {
      gate.requireAdmin(identity);
      await server.moveLeader(request.targetID, call);
      return MoveLeaderResponse.create();
    }),
    unaryMethod(gate, MaintenanceService.downgrade, async (request, identity, call) => {
      gate.requireAdmin(identity);
      const version = await server.downgrade(request.action, request.version, call);
      return { header: server.header(), version };
    }),
    [
      MaintenanceService.snapshot.path,
      { kind: "stream", open: (call) => openSnapshot(gate, server, chunkReads, call) },
    ],
  ]);
}
