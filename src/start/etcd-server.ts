/**
 * Starts the whole server (etcd server/embed/etcd.go, StartEtcd). It binds the ports first, so that a port in use is
 * reported before the WAL or the database is opened. It then starts the member, and finally serves clients.
 */

import { idHex } from "../base/bytes.ts";
import { urlTexts } from "../base/go/go-url.ts";
import { AcceptingTurns } from "../base/io/accepting-turns.ts";
import { SILENT_LOGGER } from "../base/io/logger.ts";
import { cpuWaitReader } from "../base/io/node/cpu-wait.ts";
import { memoryLimits } from "../base/io/node/memory-usage.ts";
import { ServingStatus } from "../base/proto/generated/health.ts";
import { descriptorLimit } from "../etcd/api/monitoring/process-metrics.ts";
import { startTracing, type Tracing } from "../etcd/api/monitoring/tracing.ts";
import { readRootPassword, requireAuth } from "../etcd/api/services/auth/required-auth.ts";
import { dataDir } from "../etcd/disk/data-dir.ts";
import { walExists } from "../etcd/disk/wal/wal-reader.ts";
import { ActivityBoard } from "../etcd/member/activity-board.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";
import { type MemberConfig, memberConfig } from "../etcd/member/config/member-config.ts";
import { logQuota, warnOfSizes } from "../etcd/member/config/size-warnings.ts";
import type { Platform } from "../etcd/member/member-environment.ts";
import { DatabaseTickets } from "../etcd/member/peer/database-tickets.ts";
import { handOverLeadership } from "../etcd/member/raft/leadership-transfer.ts";
import { NONE } from "../etcd/raft/types.ts";
import { parseUrlsMap } from "../etcd/state/membership/member-urls.ts";
import { SecondOpinionPolicy } from "../wire/tls/second-opinion-policy.ts";
import { prepareTls, type ServerTls } from "../wire/tls/server-tls.ts";
import { planInitialCluster } from "./discovery/initial-cluster.ts";
import { MACHINE_RESOLVER } from "./discovery/name-resolver.ts";
import { JoinPorts } from "./join-ports.ts";
import type { LaunchPlan } from "./launch-plan.ts";
import { ActivityPorts } from "./listeners/activity-ports.ts";
import {
  clientConnectionsMax,
  type Listening,
  listenAll,
  logPeerTraffic,
  logServing,
  type ReservedPorts,
  requireSeparate,
} from "./listeners/listeners.ts";
import { peerPortWarning } from "./listeners/peer-port-warning.ts";
import { peerUrlMetric, warnOfStalePeerUrls } from "./listeners/peer-url-warning.ts";
import { createPeers, peerDialer } from "./listeners/peers.ts";
import { type EtcdServer, MemberLoop, type MemberRun } from "./member-loop.ts";
import { nodeRepairEnvironment } from "./repair/node-repair.ts";
import { type RunningMember, runMember } from "./running-member.ts";
import { limitClientWait, portReserver } from "./starting-ports.ts";
import { createTransports, type Transports } from "./transports.ts";

export type { EtcdServer };

const CLOSE_GRACE_MS = 5000;
const PEER_URL_CHECK_MS = 3000;
/**
 * How long client connections wait while a standby restarts or copies a small source cluster. Shorter than etcdctl's
 * dial timeout.
 */
const STANDBY_WAIT_MS = 1500;

/** Resolves once the server is serving clients. */
export async function startEtcdServer(settings: ServerConfig, machine: Platform): Promise<EtcdServer> {
  const { clock, logger } = machine;
  const platform = { ...machine, secondOpinions: new SecondOpinionPolicy(settings.tlsSecondOpinion, logger) };
  logger.info("configuring peer listeners", { "listen-peer-urls": urlTexts(settings.listenPeerUrls) });
  logger.info("configuring client listeners", { "listen-client-urls": urlTexts(settings.listenClientUrls) });
  const connectionsMax = clientConnectionsMax(descriptorLimit());
  warnOfSizes(settings, logger);
  logQuota(settings.quotaBackendBytes, logger);
  const hasData = await walExists(platform.fileSystem, dataDir(settings.dataDir, settings.walDir).wal);
  // As in etcd, peer certificates must name the --discovery-srv domain only if this start discovers the peers through
  // that domain.
  const tls = prepareTls(hasData ? { ...settings, discoverySrv: "" } : settings, platform);
  requireSeparate(settings.listenClientUrls, settings.listenClientHttpUrls);
  const rootPassword = readRootPassword(settings.authRootPasswordFile);
  const reserve = portReserver(settings, { hasData, connectionsMax }, platform);
  const joinPorts: JoinPorts = new JoinPorts(settings, clock, async () => activityPorts.attach(await reserve()));
  const board = new ActivityBoard(clock);
  const activityPorts = new ActivityPorts(settings, platform, { board, tls, reserved: () => joinPorts.held });
  await joinPorts.reserved();
  try {
    const config = await configAtStart(settings, hasData, platform);
    const closing = new AbortController();
    const tickets = new DatabaseTickets();
    const mayRestart = [...config.listenClientUrls, ...config.listenClientHttpUrls].every(({ port }) => port !== "0");
    const launch = (plan: LaunchPlan): Promise<MemberRun> =>
      launchMember(plan, platform, {
        joinPorts,
        activityPorts,
        board,
        tls,
        connectionsMax,
        rootPassword,
        tickets,
        mayRestart,
      });
    const environment = nodeRepairEnvironment(
      config,
      { ...platform, activity: board },
      { tls, activityPorts, tickets },
      closing.signal,
    );
    const onOver = (): void => void activityPorts.stop();
    return await MemberLoop.start(environment, { ports: joinPorts, mayRestart, closing, launch, onOver });
  } catch (error) {
    joinPorts.release();
    await activityPorts.stop();
    throw error;
  }
}

interface StartParts {
  readonly joinPorts: JoinPorts;
  readonly activityPorts: ActivityPorts;
  readonly board: ActivityBoard;
  readonly tls: ServerTls;
  readonly connectionsMax: number;
  readonly rootPassword: string | undefined;
  readonly tickets: DatabaseTickets;
  readonly mayRestart: boolean;
}

async function launchMember(plan: LaunchPlan, platform: Platform, parts: StartParts): Promise<MemberRun> {
  const { config, stored, standby } = plan;
  const { joinPorts, activityPorts, board, tls, connectionsMax, rootPassword } = parts;
  board.noteData(undefined);
  // Update the status that `GET /etcd-ts/activity` shows to operators. If this member is joining a cluster, the join
  // code has already set that status to its current step, so keep it.
  if (board.kind !== "joining")
    board.begin(board.kind === "waiting" ? "starting" : (board.kind ?? "starting"), "it is opening its database");
  const ports = await joinPorts.reserved();
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<Error>();
  const peers = createPeers({ ...platform, config, dialer: peerDialer(config, platform, tls.dialPeers) });
  const tracing = startTracing(config.tracing, platform, process.env);
  const turns = new AcceptingTurns(platform.clock);
  const running = await runMember(
    config,
    { cpuWait: cpuWaitReader(), ...platform, clock: turns.clock },
    {
      network: plan.network(peers.network),
      stored,
      standby,
      tls: { ...tls, dialerOf: (options) => peerDialer(config, { ...platform, logger: SILENT_LOGGER }, options) },
      tracer: tracing?.tracer,
      onEnd,
      mayRestart: parts.mayRestart,
    },
  );
  running.member.features.add(peerPortWarning(running.member), peerUrlMetric(running.member));
  const network = peers.attach(running);
  const transports = createTransports(running, network, parts.tickets, {
    connectionsMax,
    onAccepted: () => turns.accepted(),
    activity: activityPorts.pages,
    areServed: () => board.isServing,
  });
  activityPorts.pages.run = { member: running.member, network, isRestarted: running.isRestarted };
  if (running.isRestarted) board.noteData("stored");
  if (board.kind !== "joining") board.begin(board.kind ?? "starting", "it is catching up with its cluster");
  return new ListeningMember(
    { running, ended, transports, tls, tracing },
    { joinPorts, activityPorts, board, ports, rootPassword },
  );
}

/**
 * A member with data already knows its cluster, so it skips discovery and starts even if --initial-cluster is invalid.
 * For such a member, the flag only matters if the first start was interrupted.
 */
async function configAtStart(settings: ServerConfig, hasData: boolean, { logger }: Platform): Promise<MemberConfig> {
  if (!hasData) return memberConfig(await planInitialCluster(settings, MACHINE_RESOLVER, logger), memoryLimits());
  if (settings.discovery.endpoints.length > 0) {
    logger.warn("discovery token is ignored since cluster already initialized; valid logs are found", {
      "wal-dir": dataDir(settings.dataDir, settings.walDir).wal,
    });
  }
  const initialCluster = parseUrlsMap(settings.initialCluster).ok ? settings.initialCluster : "";
  return memberConfig({ ...settings, initialCluster }, memoryLimits());
}

type ListenerParts = Pick<StartParts, "joinPorts" | "activityPorts" | "board" | "rootPassword"> & {
  readonly ports: ReservedPorts;
};

/** A member together with its listeners. Defines the order in which they start and stop. */
class ListeningMember implements MemberRun {
  readonly running: RunningMember;
  /** Resolves when the member stops by itself, with the error that stopped it or a {@link MemberRemovedError}. */
  readonly ended: Promise<Error>;
  /** Ports of the client listeners, in the order of their URLs. */
  clientPorts: readonly number[] = [];
  readonly #transports: Transports;
  readonly #tls: ServerTls;
  readonly #tracing: Tracing | undefined;
  readonly #listenerParts: ListenerParts;
  #hasEnded = false;
  #peerListening: readonly Listening[] = [];
  #closing: Promise<void> | undefined;

  constructor(
    parts: {
      running: RunningMember;
      ended: Promise<Error>;
      transports: Transports;
      tls: ServerTls;
      tracing: Tracing | undefined;
    },
    listenerParts: ListenerParts,
  ) {
    this.#listenerParts = listenerParts;
    this.running = parts.running;
    this.ended = parts.ended;
    this.#transports = parts.transports;
    this.#tls = parts.tls;
    this.#tracing = parts.tracing;
    void this.ended.then(() => {
      this.#hasEnded = true;
    });
  }

  /**
   * Serves peers first, because the member needs them to find its leader, and clients once `ready` resolves. A member
   * that joins automatically is `ready` only once it is a voter, because a learner would reject client requests.
   */
  async open(ready: Promise<void>): Promise<void> {
    const { joinPorts, activityPorts, board, ports, rootPassword } = this.#listenerParts;
    const { member, corruption, health, isRestarted } = this.running;
    const { client, clientHttp, metricsHttp, peer } = this.#transports;
    const { config, logger } = member;
    const [tls, options] = [this.#tls, { reusePort: config.socketReusePort, ports }];
    if (isRestarted && member.state.cluster.members().length > 1) limitClientWait(config, ports, member);
    if (isRestarted && config.features.InitialCorruptCheck) await corruption.initialCheck();
    this.#peerListening = await listenAll(peer, config.listenPeerUrls, tls.peer, options);
    member.start();
    logPeerTraffic(logger, this.#peerListening, "serving");
    await listenAll(metricsHttp, config.listenMetricsUrls, tls.metrics, options);
    for (const url of config.listenMetricsUrls) logger.info("serving metrics", { address: url.text });
    logger.info("now serving peer/client/metrics", {
      "local-member-id": idHex(member.memberId),
      "initial-advertise-peer-urls": urlTexts(config.advertisePeerUrls),
      "listen-peer-urls": urlTexts(config.listenPeerUrls),
      "advertise-client-urls": urlTexts(config.advertiseClientUrls),
      "listen-client-urls": urlTexts(config.listenClientUrls),
      "listen-metrics-urls": urlTexts(config.listenMetricsUrls),
    });
    const serves = this.#untilReady(
      rootPassword === undefined ? ready : ready.then(() => requireAuth(this.running, rootPassword)),
    );
    await (member.features.source === undefined ? this.#awaitUnlessDiffering(serves) : this.#awaitBriefly(serves));
    await activityPorts.stop();
    const listening = await listenAll(client, config.listenClientUrls, tls.client, options);
    const httpListening = await listenAll(clientHttp, config.listenClientHttpUrls, tls.client, options);
    await serves;
    joinPorts.handOver();
    board.startServing();
    this.clientPorts = listening.map(({ port }) => port);
    logger.info("ready to serve client requests");
    health.setStatus(ServingStatus.SERVING);
    logServing(logger, listening, httpListening.length > 0 ? "grpc" : "grpc+http");
    logServing(logger, httpListening, "http");
  }

  /**
   * Waits for `serves`, or until the member finds that its data differs from a voter's. It then refuses all requests
   * for data, and accepts clients so that `endpoint status` and `doctor` can report why. With
   * --auth-root-password-file, authentication may not be enabled yet, so only the activity page reports it.
   */
  async #awaitUnlessDiffering(serves: Promise<void>): Promise<void> {
    const { board, rootPassword } = this.#listenerParts;
    const { member, onObstacle } = this.running;
    const differs = Promise.withResolvers<void>();
    onObstacle.add(({ reason, nextStep }) => {
      board.begin(board.kind ?? "starting", "it is comparing its data with that of the other voters");
      board.block(reason, nextStep);
      if (member.damage.isOutvoted && rootPassword === undefined) differs.resolve();
    });
    await Promise.race([serves, differs.promise]);
  }

  /**
   * Waits for `serves`, but at most STANDBY_WAIT_MS. A standby may take hours to copy its source cluster for the first
   * time, and the standby accepts clients meanwhile to report its progress (`features/standby/standby-calls.ts`).
   */
  async #awaitBriefly(serves: Promise<void>): Promise<void> {
    const waited = Promise.withResolvers<void>();
    const timer = this.running.member.clock.setTimer(STANDBY_WAIT_MS, () => waited.resolve());
    await Promise.race([serves, waited.promise]).finally(() => timer.cancel());
  }

  /**
   * Waits for `ready`, and warns if the configured peer URLs differ from those in the member list. The check also runs
   * after a delay if there is no leader, because wrong URLs may be what prevents a quorum.
   */
  async #untilReady(ready: Promise<void>): Promise<void> {
    const { member } = this.running;
    const timer = member.clock.setTimer(PEER_URL_CHECK_MS, () => {
      if (member.leader === NONE) warnOfStalePeerUrls(member, { hasQuorum: false });
    });
    const early = await Promise.race([ready, this.ended]).finally(() => timer.cancel());
    if (early !== undefined) throw early;
    warnOfStalePeerUrls(member, { hasQuorum: true });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { member } = this.running;
    const { client, clientHttp, metricsHttp, peer } = this.#transports;
    const { config, logger } = member;
    const identity = {
      name: config.name,
      "data-dir": config.dataDir,
      "advertise-peer-urls": urlTexts(config.advertisePeerUrls),
      "advertise-client-urls": urlTexts(config.advertiseClientUrls),
    };
    logger.info("closing etcd server", identity);
    this.#listenerParts.activityPorts.pages.run = undefined;
    // A member that has stopped by itself cannot transfer leadership: peers ignore a removed member, and a member whose
    // disk failed sends no more messages. Client requests could not complete either, so they are rejected.
    if (!this.#hasEnded) await Promise.race([handOverLeadership(member), this.ended]);
    if (this.#hasEnded) member.raft.refuseRequests();
    // Close the client streams first, or the whole grace period would be spent waiting for them.
    this.running.endStreams();
    await Promise.all([client, clientHttp, metricsHttp].map((transport) => transport.close(CLOSE_GRACE_MS)));
    try {
      await this.running.stop();
    } finally {
      // Peer streams never close by themselves. The member has sent its last message, so destroy them.
      peer.destroy();
      logPeerTraffic(logger, this.#peerListening, "stopped serving");
      await this.#tracing?.close();
    }
    logger.info("closed etcd server", identity);
  }
}
