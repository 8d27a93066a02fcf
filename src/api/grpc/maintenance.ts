/**
 * etcdserverpb.Maintenance: status, alarms, defragmentation, hashes, snapshots, leader transfer, downgrade
 * (etcd server/etcdserver/api/v3rpc/maintenance.go).
 */

import type { AuthInfo } from "../../core/auth/auth-info.ts";
import { Semaphore } from "../../io/semaphore.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import {
  AlarmAction,
  type AlarmRequest,
  type AlarmResponse,
  DefragmentResponse,
  MaintenanceService,
  MoveLeaderResponse,
  type ResponseHeader,
  type StatusResponse,
} from "../../proto/generated/rpc.ts";
import type { CallGate } from "./call-gate.ts";
import { openSnapshot, type SnapshotSource } from "./snapshot-call.ts";
import { unaryMethod } from "./unary-method.ts";

export interface MaintenanceServer extends SnapshotSource {
  header(revision?: number): ResponseHeader;
  status(): Omit<StatusResponse, "header">;
  alarm(request: AlarmRequest, identity: AuthInfo | undefined, call: ServerCall): Promise<AlarmResponse>;
  /** One at a time; a call that is cancelled while it waits never begins. */
  defragment(call: ServerCall): Promise<void>;
  /** CRC32C over the whole database. */
  hash(): Promise<{ hash: number; revision: number }>;
  hashKv(revision: number): Promise<{ hash: number; compactRevision: number; hashRevision: number; revision: number }>;
  /** Only called on the leader. */
  moveLeader(target: bigint, call: ServerCall): Promise<void>;
  downgrade(action: number, version: string, call: ServerCall): Promise<string>;
}

/**
 * Each takes a slice of the event loop's turns. A monitor that gives up after seconds and asks again would add one
 * after the other.
 */
const HASHES_MAX = 2;
/** Pieces of all snapshots that are read and hashed at once. A client that does not read has no place among them. */
const SNAPSHOT_PIECES_MAX = 4;

export function maintenanceMethods(gate: CallGate, server: MaintenanceServer): Map<string, GrpcMethod> {
  const hashes = new Semaphore({ activeMax: HASHES_MAX });
  const pieceReads = new Semaphore({ activeMax: SNAPSHOT_PIECES_MAX });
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
    // DIVERGES: a learner can be defragmented too. Its file may be the one that reaches the quota, which stops the
    // writes of the whole cluster.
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
      { kind: "stream", open: (call) => openSnapshot(gate, server, pieceReads, call) },
    ],
  ]);
}
