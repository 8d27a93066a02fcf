/**
 * Connects a member to its peers: the network that carries Raft messages, and the requests that a member sends before
 * it founds or joins a cluster.
 */

import { isIP } from "node:net";
import { unreachable } from "../../base/assert.ts";
import { type GoUrl, urlTexts } from "../../base/go/go-url.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { type Problem, problem } from "../../base/remedy/problem.ts";
import { reading } from "../../base/text/printed-command.ts";
import { peerServer } from "../../etcd/api/services/peer-server.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { type MemberConfig, requestTimeoutMs } from "../../etcd/member/config/member-config.ts";
import { initialClusterProblem } from "../../etcd/member/config/member-place.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import type { MemberNetwork } from "../../etcd/member/member-parts.ts";
import type { PeerDialer } from "../../etcd/member/peer/dialer.ts";
import { type JoinFailure, joinExistingCluster } from "../../etcd/member/peer/join-cluster.ts";
import { NodeDialer, type NodeDialerOptions } from "../../etcd/member/peer/node-dialer.ts";
import { PeerNetwork } from "../../etcd/member/peer/peer-network.ts";
import { PeerRequests } from "../../etcd/member/peer/peer-requests.ts";
import { bootstrapRefusal, joinRefusal } from "../../etcd/member/peer/verify-bootstrap.ts";
import type { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import { discoverMembers } from "../discovery/initial-cluster.ts";
import { MACHINE_RESOLVER, NameError } from "../discovery/name-resolver.ts";
import { tokenClaim } from "../join/rules/cluster-recognition.ts";
import { absencesText } from "../rules/absence.ts";
import type { RunningMember } from "../running-member.ts";
import { hurriedStep } from "./hurried-step.ts";

export interface Peers {
  /** The interface through which the member talks to its peers. */
  readonly network: MemberNetwork;
  /** Call this as soon as the member runs. Returns the peer network, which serves the peer URLs. */
  attach(running: RunningMember): PeerNetwork;
}

export function createPeers(options: {
  config: MemberConfig;
  clock: Clock;
  logger: Logger;
  dialer: PeerDialer;
  secondOpinions?: SecondOpinionPolicy | undefined;
}): Peers {
  const { config, clock, logger, dialer } = options;
  let running!: RunningMember;
  let connections: PeerNetwork | undefined;
  const isStreaming = (url: string): boolean => connections?.isStreaming(url) ?? false;
  const requests = new PeerRequests({ dialer, clock, logger, timeoutMs: requestTimeoutMs(config), isStreaming });
  return {
    attach: (member) => {
      running = member;
      return connections!;
    },
    network: {
      requests,
      verifyFirstStart: async (planned) => {
        await verifyFirstStart(planned);
        return discoverMembers(planned, options);
      },
      joinExisting: async (planned) => {
        const joined = await joinExistingCluster(requests, { ...planned, resolve: resolveHost });
        if (!joined.ok)
          throw new BootstrapError(joined.reason, { problem: joined.failure && joinProblem(joined.failure, planned) });
        return joined;
      },
      connect: ({ memberId, clusterId }) => {
        const local = { memberId, clusterId, peerUrls: urlTexts(config.advertisePeerUrls) };
        const timeouts = { readMs: config.raftReadTimeoutMs, writeMs: config.raftWriteTimeoutMs };
        const server = {
          ...peerServer(() => running),
          tokenClaim: () => tokenClaim(running.member.config),
          absences: () => absencesText(running.absences.list(clock.now())),
        };
        const step = hurriedStep(clock, { step: server.step, isHurried: () => running.shedder.isHurried });
        connections = new PeerNetwork({ local, server: { ...server, step }, dialer, timeouts, clock, logger });
        return connections;
      },
    },
  };
}

/** Validates the initial cluster configuration of a member without data. Rejects with BootstrapError. */
async function verifyFirstStart(config: MemberConfig): Promise<void> {
  const { initialCluster, initialClusterState } = config;
  const isNew = initialClusterState === "new";
  const refusal = isNew
    ? await bootstrapRefusal(config, initialCluster, resolveHost)
    : joinRefusal(config, initialCluster);
  if (refusal !== undefined) throw new BootstrapError(refusal, { problem: initialClusterProblem(config) });
}

function joinProblem(failure: JoinFailure, config: MemberConfig): Problem {
  switch (failure) {
    case "unreachable":
      return problem(
        "no other member in --initial-cluster responds",
        "Start the others, and check their peer URLs, the firewall and the peer TLS flags. Only if the cluster does not exist yet, use `--initial-cluster-state=new`.",
      );
    case "other-members":
      return problem(
        "--initial-cluster differs from the cluster's member list",
        "Start it with `--join=CLIENT_URL_OF_ANOTHER_MEMBER`, which adds it and needs no --initial-cluster. Or use the flags that `etcdctl member add` printed.",
      );
    case "unlisted":
      return initialClusterProblem(config);
    case "incompatible":
      return problem(
        "the cluster's version is incompatible or unknown",
        "Check that the others have a leader, and upgrade older ones one minor version at a time. To see both:",
        reading`etcdctl endpoint status --cluster -w table`,
      );
    default:
      return unreachable(failure);
  }
}

export function peerDialer(
  config: MemberConfig,
  { clock, logger }: Platform,
  tls: NodeDialerOptions["tls"],
): PeerDialer {
  return new NodeDialer({
    clock,
    dialTimeoutMs: 1000 + config.electionTicks * config.heartbeatIntervalMs,
    tls,
    localAddress: config.features.SetMemberLocalAddr ? localAddress(config.advertisePeerUrls, logger) : undefined,
  });
}

/**
 * Returns the local address to dial peers from: the first advertised IP address that is neither loopback nor a
 * wildcard. Undefined lets the system choose.
 */
function localAddress(advertisePeerUrls: readonly GoUrl[], logger: Logger): string | undefined {
  const fields = { "advertise-peer-urls": urlTexts(advertisePeerUrls) };
  logger.info("searching for a suitable member local address in AdvertisePeerURLs", fields);
  for (const { hostname } of advertisePeerUrls) {
    if (isIP(hostname) === 0 || hostname.startsWith("127.") || ["0.0.0.0", "::", "::1"].includes(hostname)) continue;
    logger.info("setting member local address", { LocalAddr: hostname });
    return hostname;
  }
  logger.warn("unable to set a member local address due to lack of suitable local addresses", fields);
  return undefined;
}

async function resolveHost(host: string): Promise<string | undefined> {
  try {
    return await MACHINE_RESOLVER.address(host);
  } catch (error) {
    if (!(error instanceof NameError)) throw error;
    return undefined;
  }
}
