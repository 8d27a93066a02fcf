/**
 * Collects surveys: everything that doctor observes about a cluster (survey.ts). All members are probed concurrently,
 * so unreachable members cost one dial timeout in total. No probe changes the cluster's data.
 */

import { setTimeout as delay } from "node:timers/promises";
import { idHex } from "../../base/bytes.ts";
import type { MemberLoad } from "../../base/client-load.ts";
import { reportedDamage } from "../../base/errors/damage-refusal.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { ActivityReport } from "../../base/member-activity.ts";
import { type FollowStatus, NO_COPY, STOPPED_PREFIX } from "../../base/proto/follow-methods.ts";
import type { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { asEtcdError, type ErrorKind } from "../../client/errors.ts";
import { EtcdClient, type EtcdClientOptions } from "../../client/etcd-client.ts";
import { PROXY_MEMBER_ID } from "../../etcd/state/membership/member.ts";
import type { ConnectionFailure } from "../../wire/client/connection-advice.ts";
import { endpointAddress } from "../../wire/client/endpoint-address.ts";
import { withPortProbe, withProxy } from "../../wire/client/failure-evidence.ts";
import { readActivities, relayedReports, unreportedPeerUrls, withActivities } from "./activity-survey.ts";
import { withCatchUp } from "./catch-up-survey.ts";
import { hasManyClients } from "./checks/memory.ts";
import { compareEndpoints, looksDivided } from "./comparison-survey.ts";
import { withAbsentMembers } from "./initial-cluster-survey.ts";
import type { ResourceContents } from "./key-groups.ts";
import { withLeaderContact } from "./leader-contact.ts";
import { membershipOf, ownActivities, ownMetrics, stateFromMetrics, stateFromStatus } from "./member-state.ts";
import { type Metrics, metricValue, parseMetrics } from "./metrics.ts";
import { withPeerAccess } from "./peer-access-survey.ts";
import { readContents } from "./resource-contents.ts";
import { prefixArgument, resourceSpaces } from "./resource-metrics.ts";
import { fetchPage, ownCertificates, type Page, type ProbeOptions, probePort, scrapeMetrics } from "./socket-probes.ts";
import {
  type EndpointSurvey,
  type Failure,
  failure,
  isResponding,
  type KeyHash,
  LAG_ENTRIES_MAX,
  type ListedMember,
  type MemberSurvey,
  ownUrls,
  type PortSurvey,
  type Probe,
  type RespondingMember,
  type Survey,
} from "./survey.ts";
import { surveyTrust, usesTls } from "./trust-survey.ts";

export interface SurveyorOptions extends EtcdClientOptions {
  readonly endpoints: readonly string[];
}

export interface SurveyOptions {
  /**
   * Skips the hash requests, which make each member read its whole database. The rest of the members' state is then
   * compared only if they look like separate clusters.
   */
  readonly skipHashes?: boolean;
  /**
   * Skips the peer port probes, and the trial of new handshakes. A member logs a warning when its peer port rejects a
   * certificate.
   */
  readonly skipPeerPorts?: boolean;
  /**
   * Skips sampling the resources whose writes are rejected because they filled the database. Sampling lists their keys
   * and reads some of their values. Also skips reading the command lines of stock etcd.
   */
  readonly skipContents?: boolean;
  /**
   * Names the members even if MemberList fails, as it does with authentication and no quorum. The list then comes from
   * a leaderless member's activity report, or else from the previous survey.
   */
  readonly namesWithoutLogin?: boolean;
}

/** The probes of one survey, cached so that each URL is probed once. */
interface ProbeCache extends SurveyOptions {
  readonly endpoints: Map<string, Promise<EndpointSurvey>>;
  readonly peerPorts: Map<string, Promise<PortSurvey>>;
}

const CATCH_UP_MS = 500;
const LIST_WAIT_MS = 500;
const REDIALS_MAX = 10;
const REDIAL_MS = 200;
const RESCRAPES_MAX = 10;
/**
 * The minimum time to wait for a peer's heartbeat responses. It spans several heartbeat intervals, even in a cluster
 * tuned for a slow network.
 */
const SILENCE_MS_MIN = 2000;
const DENIALS: readonly ErrorKind[] = ["PermissionDenied", "UserEmpty", "AuthFailed", "InvalidAuthToken"];

/** Surveys a cluster. Connections and logins are reused between surveys, until {@link close}. */
export class Surveyor {
  readonly #options: SurveyorOptions & ProbeOptions;
  readonly #clients = new Map<string, EtcdClient>();
  #isClosed = false;
  #lastList: readonly ListedMember[] = [];

  constructor(options: SurveyorOptions) {
    const { dialTimeoutMs = 2000, timeoutMs = 5000 } = options;
    this.#options = { ...options, dialTimeoutMs, timeoutMs, attemptsMax: 1 };
  }

  /** Collects one survey. Never rejects: failures are recorded in the survey. */
  async survey(options: SurveyOptions = {}): Promise<Survey> {
    const startMs = performance.now();
    const first = await this.#observe(options);
    // A member that started serving after its port was probed would look firewalled. In that case, survey again.
    const isOutdated = 1000 * first.servingSeconds <= performance.now() - startMs;
    const { survey, visited } = isOutdated ? await this.#observe(options) : first;
    const replicas = visited.filter(
      ({ state, statusFailure }) => statusFailure === undefined && state!.clusterId === survey.clusterId,
    );
    const { skipHashes = false, skipContents = false } = options;
    const prober = { call: this.#call.bind(this), metrics: this.metrics.bind(this), page: this.page.bind(this) };
    const triesHandshakes = options.skipPeerPorts !== true && usesTls(survey);
    const [members, differences, trust] = await Promise.all([
      withAbsentMembers(survey, skipContents ? undefined : prober.page),
      !skipHashes || looksDivided(replicas) ? compareEndpoints(replicas, prober) : undefined,
      triesHandshakes ? surveyTrust(survey, prober.call, this.#options.timeoutMs!) : undefined,
    ]);
    return { ...survey, differences, trust, members: skipHashes ? members : await this.#withHashes(members) };
  }

  async #observe(
    options: SurveyOptions,
  ): Promise<{ survey: Survey; visited: EndpointSurvey[]; servingSeconds: number }> {
    const probes: ProbeCache = { ...options, endpoints: new Map(), peerPorts: new Map() };
    const endpoints = [...new Set(await Promise.all(this.#options.endpoints.map((url) => this.#visit(url, probes))))];
    const visited: EndpointSurvey[] = [];
    // The map grows during this loop, as member lists reveal more URLs.
    for (const pending of probes.endpoints.values()) visited.push(await pending);
    const membership = membershipOf(visited);
    if (membership.hasMemberList) this.#lastList = membership.members.map(({ endpoint: _, ...listed }) => listed);
    const committedIndex = Math.max(...membership.members.map(({ endpoint }) => endpoint?.state?.committedIndex ?? 0));
    const probeOf = (url = ""): Promise<EndpointSurvey> | undefined => probes.endpoints.get(this.#addressKey(url));
    const probed = await Promise.all(
      membership.members.map(async ({ endpoint, ...listed }) => ({
        ...listed,
        state: endpoint?.state,
        endpoint: endpoint ?? (await probeOf(ownUrls(listed, membership.members)[0] ?? listed.clientUrls[0])),
        peerPorts: await Promise.all(listed.peerUrls.flatMap((url) => probes.peerPorts.get(url) ?? [])),
        lagEntries: endpoint && (await this.#lag(endpoint, committedIndex)),
      })),
    );
    const { auth, tls, dialTimeoutMs } = this.#options;
    const heard = await withLeaderContact(probed, (url) => this.metrics(url), Math.max(dialTimeoutMs, SILENCE_MS_MIN));
    const [caughtUp, ...direct] = await Promise.all([
      withCatchUp(heard, this),
      ...unreportedPeerUrls(heard, options.skipPeerPorts !== true).map((url) => this.#activities(url)),
    ]);
    const accessed = await withPeerAccess(caughtUp, this.#options, (url) =>
      this.#call(url, async (client) => (await client.auth.status()).enabled),
    );
    const { members, servingSeconds, ...starting } = withActivities(
      { members: accessed, endpoints },
      [...relayedReports(heard, visited), ...direct.flat()],
      (url) => this.#addressKey(url),
    );
    const named = (member: MemberSurvey): MemberSurvey =>
      isResponding(member) ? { ...member, name: member.name || (member.endpoint.activities?.[0]?.name ?? "") } : member;
    const access = { hasLogin: auth !== undefined, skipsVerification: tls?.rejectUnauthorized === false };
    const isForwarded =
      membership.hasMemberList && !members.some((member) => this.#respondsAsAdvertised(member, visited));
    const survey = {
      ...membership,
      ...starting,
      atMs: Date.now(),
      endpoints,
      members: options.namesWithoutLogin === true ? members.map(named) : members,
      access,
      isForwarded,
      contents: options.skipContents === true ? undefined : await this.#refusedContents(members),
      ownCertificates: ownCertificates(this.#options),
    };
    return { survey, visited, servingSeconds };
  }

  #activities(url: string): Promise<ActivityReport[]> {
    return readActivities(url, (at, path) => this.page(at, path));
  }

  /** Fetches the metrics of one endpoint, for callers that sample them between surveys. */
  metrics(url: string): Promise<Probe<Metrics>> {
    return scrapeMetrics(url, this.#options);
  }

  page(url: string, path: string): Promise<Probe<Page>> {
    return fetchPage(url, path, this.#options);
  }

  status(url: string): Promise<Probe<StatusResponse>> {
    return this.#call(url, (client) => client.maintenance.status());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
  }

  /** Returns a key that identifies an address, so that `host:2379` and `http://host:2379` count as one endpoint. */
  #addressKey(url: string): string {
    const { target, tls } = endpointAddress(url);
    const isTls = tls === "when configured" ? this.#options.tls !== undefined : tls === "always";
    return JSON.stringify([target ?? url, isTls]);
  }

  #respondsAsAdvertised({ id, clientUrls }: ListedMember, visited: readonly EndpointSurvey[]): boolean {
    const keys = clientUrls.map((url) => this.#addressKey(url));
    return visited.some(({ url, state }) => state?.id === id && keys.includes(this.#addressKey(url)));
  }

  #visit(url: string, probes: ProbeCache): Promise<EndpointSurvey> {
    const key = this.#addressKey(url);
    if (!probes.endpoints.has(key)) probes.endpoints.set(key, this.#probeEndpoint(url, probes));
    return probes.endpoints.get(key)!;
  }

  #visitMember({ clientUrls, peerUrls }: ListedMember, probes: ProbeCache): void {
    for (const url of clientUrls) void this.#visit(url, probes);
    for (const url of probes.skipPeerPorts === true ? [] : peerUrls)
      if (!probes.peerPorts.has(url)) probes.peerPorts.set(url, probePort(url, this.#options));
  }

  async #probeEndpoint(url: string, probes: ProbeCache): Promise<EndpointSurvey> {
    const sockets = Promise.all([this.metrics(url), probePort(url, this.#options)]);
    const statusProbe = this.#status(url, sockets);
    const listed = statusProbe.then((status) => (status.ok ? this.#call(url, listMembers) : status));
    // Fetch the reports of starting members (activity-survey.ts) after the member list, so that they cover a member
    // that was just added. The wait is short, so that a hanging port does not cost two timeouts in a row.
    const activities = Promise.race([listed, delay(LIST_WAIT_MS, 0, { ref: false })]).then(() => this.#activities(url));
    const status = await statusProbe;
    let list: EndpointSurvey["list"] = await listed;
    if (list.ok && list.value.some(({ id }) => id === idHex(PROXY_MEMBER_ID)))
      return proxySurvey(url, (await sockets)[1]);
    if (!list.ok && probes.namesWithoutLogin === true)
      list = this.#listWithoutLogin((await sockets)[0], await activities) ?? list;
    // A member that is cut off cannot tell whether the others serve without it, so ask those that it knows.
    const known = list.ok ? list.value : status.ok ? [] : ((await activities)[0]?.memberList ?? []);
    for (const member of known) this.#visitMember(member, probes);
    // A damaged member rejects reads although it takes part in Raft, so a test read would prove nothing.
    const isDamaged = status.ok && status.value.errors.some((text) => reportedDamage(text) !== undefined);
    const lacksCopy = status.ok && status.value.errors.includes(NO_COPY);
    const canRead = status.ok && status.value.leader !== 0n && !status.value.isLearner && !isDamaged && !lacksCopy;
    const read = canRead ? await this.#call(url, readLinearizably) : undefined;
    const [scraped, port] = await sockets;
    const metrics = status.ok
      ? await this.#withHiddenNames(url, await this.#ownMetrics(url, scraped, status.value))
      : scraped;
    const samples = metrics.ok ? metrics.value : undefined;
    // Request the replication status only from standbys: stock etcd would count the unknown RPC as an error.
    const hasStopped = status.ok && status.value.errors.some((text) => text.startsWith(STOPPED_PREFIX));
    const isStandby = hasStopped || lacksCopy || samples?.has("etcd_ts_follow_state") === true;
    const state = status.ok ? stateFromStatus(status.value, samples) : samples && stateFromMetrics(samples);
    const hasLoad = status.ok && !isDamaged && !lacksCopy && samples?.has("etcd_ts_build_info") === true;
    return {
      ...(hasLoad && { load: await this.#load(url, status.value) }),
      ...(isStandby && { follow: status.ok ? await this.#followStatus(url) : status }),
      url,
      state,
      statusFailure: status.ok ? undefined : status,
      connectionFailure: status.ok ? undefined : await this.#examine(status, port),
      // A denied read counts as a success, because permissions are checked only after a quorum has confirmed the read.
      readFailure: read?.ok === false && read.kind !== "denied" ? read : undefined,
      list,
      metrics,
      port,
      activities: ownActivities(await activities, state?.id, list.ok ? list.value : []),
    };
  }

  /** Scrapes again while another member's metrics arrive, because a load balancer picks a member per connection. */
  async #ownMetrics(url: string, first: Probe<Metrics>, status: StatusResponse): Promise<Probe<Metrics>> {
    let scraped = first;
    for (let i = 0; i < RESCRAPES_MAX && scraped.ok && !ownMetrics(scraped, status).ok; i++)
      scraped = await this.metrics(url);
    return ownMetrics(scraped, status);
  }

  #listWithoutLogin(metrics: Probe<Metrics>, [own]: readonly ActivityReport[]): EndpointSurvey["list"] | undefined {
    if (own?.memberList !== undefined) return { ok: true, value: own.memberList };
    // With a leader, the membership may change, and the previous list would be wrong.
    const state = metrics.ok ? stateFromMetrics(metrics.value) : undefined;
    const isCurrent = state?.hasLeader === false && this.#lastList.some(({ id }) => id === state.id);
    return isCurrent ? { ok: true, value: this.#lastList } : undefined;
  }

  /**
   * Calls Status, and retries if the member is out of memory for clients. Such a member closes some gRPC connections,
   * but still serves its metrics (ADR 0053).
   */
  async #status(url: string, sockets: Promise<[Probe<Metrics>, PortSurvey]>): Promise<Probe<StatusResponse>> {
    for (let redials = 0; ; redials++) {
      const status = await this.#call(url, (client) => client.maintenance.status());
      if (status.ok || status.kind !== "refused" || redials === REDIALS_MAX) return status;
      const [metrics] = await sockets;
      if (!metrics.ok || !hasManyClients(metrics.value)) return status;
      await delay(REDIAL_MS);
    }
  }

  /** Returns undefined for a release without the RPC, and if a load balancer has picked another member. */
  async #load(url: string, { header }: StatusResponse): Promise<Probe<MemberLoad> | undefined> {
    const probe = await this.#call(url, (client) =>
      client.maintenance.clientLoad().catch((error: unknown) => {
        if (asEtcdError(error).code !== GrpcCode.Unimplemented) throw error;
        return undefined;
      }),
    );
    if (!probe.ok) return probe;
    return probe.value?.memberId === idHex(header?.memberId ?? 0n) ? { ok: true, value: probe.value } : undefined;
  }

  /** Fetches a standby's follow status. Returns undefined if the standby has just been promoted. */
  async #followStatus(url: string): Promise<Probe<FollowStatus> | undefined> {
    const probe = await this.#call(url, (client) => client.maintenance.followStatus());
    if (!probe.ok) return probe;
    return probe.value === null ? undefined : { ok: true, value: probe.value };
  }

  async #examine(
    { kind, reason }: Failure,
    { url, isOpen, isTls, certificates }: PortSurvey,
  ): Promise<ConnectionFailure> {
    // Remove the URL from the reason, so that words in the host name are not mistaken for part of the error.
    const stated = { endpoint: url, reason: reason.replace(url, ""), usesTls: isTls };
    const failure = withProxy(stated, this.#options.machine?.proxyFor);
    if (isOpen) return kind === "refused" ? await withPortProbe(failure) : failure;
    return !certificates.ok && certificates.kind === "timeout" ? { ...failure, behaviour: "unconnected" } : failure;
  }

  /**
   * Adds the per-resource metrics with their key prefixes if the public `/metrics` page hides those names. They are
   * available through an RPC that requires root.
   */
  async #withHiddenNames(url: string, metrics: Probe<Metrics>): Promise<Probe<Metrics>> {
    if (!metrics.ok || metricValue(metrics.value, "etcd_ts_resource_names_hidden") !== 1) return metrics;
    const page = await this.#call(url, (client) => client.maintenance.resourceMetrics());
    return page.ok ? { ok: true, value: new Map([...metrics.value, ...parseMetrics(page.value)]) } : metrics;
  }

  /**
   * Returns how many entries a member lags. Members respond at different moments, which looks like lag under load, so a
   * member that seems behind is queried a second time.
   */
  async #lag({ url, state }: EndpointSurvey, committedIndex: number): Promise<number> {
    let { appliedIndex } = state!;
    if (committedIndex - appliedIndex > LAG_ENTRIES_MAX) {
      await delay(CATCH_UP_MS);
      appliedIndex = (await this.#appliedIndex(url)) ?? appliedIndex;
    }
    return Math.max(0, committedIndex - appliedIndex);
  }

  async #appliedIndex(url: string): Promise<number | undefined> {
    const metrics = await this.metrics(url);
    if (metrics.ok) return stateFromMetrics(metrics.value)?.appliedIndex;
    const status = await this.#call(url, (client) => client.maintenance.status());
    return status.ok ? status.value.raftAppliedIndex : undefined;
  }

  async #refusedContents(members: readonly MemberSurvey[]): Promise<Survey["contents"]> {
    const contents = new Map<string, Probe<ResourceContents>>();
    for (const { endpoint } of members.filter(isResponding)) {
      const resources = endpoint.metrics.ok ? (resourceSpaces(endpoint.metrics.value) ?? []) : [];
      for (const prefix of resources.flatMap(({ name, isRefused }) => (isRefused ? prefixArgument(name) : [])))
        if (contents.get(prefix)?.ok !== true)
          contents.set(prefix, await this.#call(endpoint.url, (client) => readContents(client, prefix)));
    }
    return contents;
  }

  /** Requests each up-to-date voter's hash at the newest revision that they all have. Learners do not serve HashKV. */
  async #withHashes(members: readonly MemberSurvey[]): Promise<readonly MemberSurvey[]> {
    const voters = members.filter(isResponding).filter((m) => !m.isLearner && m.lagEntries! <= LAG_ENTRIES_MAX);
    if (voters.length < 2) return members;
    const revision = Math.min(...voters.map(({ state }) => state.revision));
    const hashKv = async ({ id, endpoint }: RespondingMember): Promise<Probe<KeyHash>> => {
      const probe = await this.#call(endpoint.url, (client) => client.maintenance.hashKv({ revision }));
      if (!probe.ok) return probe;
      const { header, hash, compactRevision } = probe.value;
      const responder = idHex(header?.memberId ?? 0n);
      if (responder !== id) return failure("other", `member ${responder} responded in its place`);
      return { ok: true, value: { hash, revision, compactRevision } };
    };
    const hashes = new Map(voters.map((voter) => [voter.id, voter.endpoint.statusFailure ?? hashKv(voter)]));
    return await Promise.all(members.map(async (member) => ({ ...member, hash: await hashes.get(member.id) })));
  }

  async #call<T>(url: string, call: (client: EtcdClient) => Promise<T>): Promise<Probe<T>> {
    if (this.#isClosed) return failure("other", "the survey was cancelled");
    const startMs = performance.now();
    try {
      if (!this.#clients.has(url)) this.#clients.set(url, new EtcdClient({ ...this.#options, endpoints: [url] }));
      return { ok: true, value: await call(this.#clients.get(url)!) };
    } catch (error) {
      const { kind, message } = asEtcdError(error);
      if (DENIALS.includes(kind)) return failure("denied", message);
      if (kind !== "NotConnected" && kind !== "ConnectionLost" && kind !== "CallTimeout")
        return failure("other", message);
      // Discard the client, so that the next survey dials immediately instead of waiting for the reconnect backoff.
      void this.#clients.get(url)?.close();
      this.#clients.delete(url);
      const isTimeout = kind === "CallTimeout" || performance.now() - startMs > 0.9 * this.#options.dialTimeoutMs;
      return failure(isTimeout ? "timeout" : "refused", message);
    }
  }
}

function proxySurvey(url: string, port: PortSurvey): EndpointSurvey {
  const none = failure("other", `${url} is a gRPC proxy`);
  const unknown = { state: undefined, statusFailure: none, readFailure: undefined };
  return { url, isProxy: true, ...unknown, list: none, metrics: none, port };
}

function readLinearizably(client: EtcdClient): Promise<number> {
  return client.count("health").catch((error: unknown) => {
    if (asEtcdError(error).kind !== "LeaderChanged") throw error;
    return client.count("health");
  });
}

async function listMembers(client: EtcdClient): Promise<ListedMember[]> {
  const members = await client.cluster.members({ linearizable: false });
  return members.map(({ id, name, isLearner, peerURLs, clientURLs }) => ({
    id: idHex(id),
    name,
    isLearner,
    peerUrls: peerURLs,
    clientUrls: clientURLs,
  }));
}
