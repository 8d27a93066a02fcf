/**
 * The etcdserverpb.Lease service: grant, revoke, keep alive, time to live and list (etcd
 * server/etcdserver/api/v3rpc/lease.go).
 */
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { LeaseLeasesResponse, LeaseService } from "../../../base/proto/generated/rpc.ts";
import type { GrpcMethod } from "../../../wire/grpc/server-call.ts";
import { encodeLeaseTime, type LeaseTime } from "../../state/lease/lease-time.ts";
import type { CallGate } from "./call-gate.ts";
import { KeepAliveCall } from "./keep-alive-call.ts";
import type { LeaseServer } from "./lease-server.ts";
import type { OpenStreams } from "./open-streams.ts";
import { unaryMethod } from "./unary-method.ts";

/** Returns the Lease methods. Open LeaseKeepAlive streams are registered in `keepAlives`. */
export function leaseMethods(gate: CallGate, server: LeaseServer, keepAlives: OpenStreams): Map<string, GrpcMethod> {
  // These two responses can contain long lists, which the server returns already encoded.
  const timeToLive = {
    ...LeaseService.leaseTimeToLive,
    response: { encode: (time: LeaseTime) => encodeLeaseTime(time, server.header()) },
  };
  const list = {
    ...LeaseService.leaseLeases,
    response: {
      encode: (leases: Uint8Array) => concatBytes([LeaseLeasesResponse.encode({ header: server.header() }), leases]),
    },
  };
  return new Map<string, GrpcMethod>([
    unaryMethod(gate, LeaseService.leaseGrant, (request, identity, call) => {
      gate.requireUser(identity);
      return server.leaseGrant(request, identity, call);
    }),
    unaryMethod(gate, LeaseService.leaseRevoke, (request, identity, call) => {
      gate.requireUser(identity);
      return server.leaseRevoke(request, identity, call);
    }),
    unaryMethod(gate, timeToLive, async (request, identity, call) => {
      gate.requireUser(identity);
      try {
        return await server.leaseTimeToLive(request, identity, call);
      } catch (error) {
        if (!isLeaseNotFound(error)) throw error;
        return { id: request.id, ttl: -1, grantedTTL: 0, keys: EMPTY_BYTES };
      }
    }),
    unaryMethod(gate, list, (_request, identity, call) => server.leaseLeases(identity, call)),
    [
      LeaseService.leaseKeepAlive.path,
      {
        kind: "stream",
        clientStreams: true,
        open(call) {
          const refusal = gate.admitStream(call);
          if (refusal === undefined) new KeepAliveCall(gate, server, call, keepAlives).start();
          else call.fail(refusal);
        },
      },
    ],
  ]);
}

function isLeaseNotFound(error: unknown): boolean {
  return error instanceof EtcdError && error.kind === "LeaseNotFound";
}
