/** Builds the parts of a member that serve clients: the gRPC services, their call gate and the corruption checker. */

import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { GrpcMethod } from "../../../wire/grpc/server-call.ts";
import { ClientShedder, movedError } from "../../../wire/server/client-shedder.ts";
import type { Member } from "../../member/member.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import { NO_AUTH_INFO } from "../../state/auth/auth-info.ts";
import { authMethods } from "../grpc/auth.ts";
import { clusterMethods } from "../grpc/cluster.ts";
import { electionMethods } from "../grpc/election.ts";
import { HealthService } from "../grpc/health.ts";
import { kvMethods } from "../grpc/kv.ts";
import { leaseMethods } from "../grpc/lease.ts";
import { lockMethods } from "../grpc/lock.ts";
import { maintenanceMethods } from "../grpc/maintenance.ts";
import { OpenStreams } from "../grpc/open-streams.ts";
import { WatchService } from "../grpc/watch.ts";
import { Authenticator } from "./auth/authenticator.ts";
import type { PasswordHasher } from "./auth/password-hasher.ts";
import type { TokenProvider } from "./auth/token-provider.ts";
import { loginServer, MemberAuthServer } from "./auth-server.ts";
import { MemberClusterServer } from "./cluster-server.ts";
import { CorruptionChecker } from "./corruption-checker.ts";
import { GateServer } from "./gate-server.ts";
import { MemberKvServer } from "./kv-server.ts";
import { MemberLeaseServer } from "./lease-server.ts";
import { MemberLocalKv } from "./local-kv-server.ts";
import { MemberMaintenanceServer } from "./maintenance-server.ts";

export interface MemberServices {
  readonly gate: GateServer;
  readonly watches: WatchService;
  readonly health: HealthService;
  readonly kv: MemberKvServer;
  readonly leases: MemberLeaseServer;
  readonly cluster: MemberClusterServer;
  readonly maintenance: MemberMaintenanceServer;
  readonly corruption: CorruptionChecker;
  readonly shedder: ClientShedder;
  readonly methods: ReadonlyMap<string, GrpcMethod>;
  /** Fails the long-lived streams that normally only the client closes. Other calls continue. */
  endStreams(): void;
}

export interface ServingMember extends MemberServices {
  readonly member: Member;
}

export interface ServiceParts {
  readonly passwords: PasswordHasher;
  readonly tokens: TokenProvider;
  readonly requests: PeerRequests;
}

export function memberServices(member: Member, parts: ServiceParts): MemberServices {
  const { config, clock, random, logger } = member;
  const { passwords, tokens, requests } = parts;
  const authenticator = new Authenticator({
    store: member.state.auth,
    tokens,
    passwords,
    random,
    logger,
    server: loginServer(member),
    clientCertAuth: config.clientTls.clientCertAuth,
  });
  const gate = new GateServer(member, authenticator);
  const health = new HealthService(logger, { clock, isUnfit: () => member.features.unhealthyReason() !== undefined });
  const kv = new MemberKvServer(member);
  const leases = new MemberLeaseServer(member, requests);
  const cluster = new MemberClusterServer(member, requests);
  const maintenance = new MemberMaintenanceServer(member, health);
  const corruption = new CorruptionChecker(member, requests, (revision) => maintenance.hashKv(revision));
  const watches = new WatchService(gate, {
    hub: member.hub,
    header: member.header,
    clock,
    random,
    fragmentBytesMax: config.maxRequestBytes + 512 * 1024,
    progressIntervalMs: config.watchProgressNotifyIntervalMs,
    checkWatch: (identity, key, rangeEnd) => {
      const { auth } = member.state;
      if (!auth.enabled) return undefined;
      const refusal = auth.access.refuseRange(identity ?? NO_AUTH_INFO, key, rangeEnd);
      return refusal === undefined ? undefined : etcdError(refusal);
    },
  });
  member.onAuthChange.add(() => {
    gate.recheckGrants();
    watches.recheckPermissions(member.state.auth.revision);
  });
  member.onApplied.add(() => watches.flushFew());
  const keepAlives = new OpenStreams();
  const endStreams = (): void => {
    for (const streams of [watches, keepAlives, health]) streams.close(etcdError("Stopped"));
  };
  const local = new MemberLocalKv(member, { kv, leases, watches });
  const methods = new Map<string, GrpcMethod>([
    ...kvMethods(gate, kv),
    ...watches.methods(),
    ...leaseMethods(gate, leases, keepAlives),
    ...clusterMethods(gate, cluster),
    ...maintenanceMethods(gate, maintenance),
    ...authMethods(gate, new MemberAuthServer(member, authenticator)),
    ...lockMethods(gate, local),
    ...electionMethods(gate, local),
    ...health.methods(gate),
  ]);
  return {
    gate,
    watches,
    health,
    kv,
    leases,
    cluster,
    maintenance,
    corruption,
    shedder: new ClientShedder(clock, {
      moveWatches: (connections) => watches.move(connections, movedError()),
      shortestTtlSeconds: () => member.state.lessor.shortestTtlSeconds,
    }),
    methods,
    endStreams,
  };
}
