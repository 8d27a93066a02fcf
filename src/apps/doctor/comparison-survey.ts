/** Samples the state of all endpoints that respond as members of the cluster, for `state-comparison.ts`. */
import { idHex } from "../../base/bytes.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { stateFromStatus } from "./member-state.ts";
import { type Metrics, metricValue } from "./metrics.ts";
import type { Page } from "./socket-probes.ts";
import { differenceOf, isAlike, ROUNDS, type SampledEndpoint, type StateSample } from "./state-comparison.ts";
import type { Difference, EndpointSurvey, MemberState, Probe } from "./survey.ts";

export interface StateProber {
  call<T>(url: string, call: (client: EtcdClient) => Promise<T>): Promise<Probe<T>>;
  metrics(url: string): Promise<Probe<Metrics>>;
  page(url: string, path: string): Promise<Probe<Page>>;
}

const START_TIME = "process_start_time_seconds";
/** The auth revision of a cluster that has never had a user or a role. */
const UNUSED_AUTH_REVISION = 1;

/** True if the endpoints' first responses suggest that they are not one cluster. An election can cause that too. */
export function looksDivided(endpoints: readonly EndpointSurvey[]): boolean {
  const varies = (values: readonly unknown[]): boolean => new Set(values.filter(Boolean)).size > 1;
  const startTimes = (id: string): unknown[] =>
    endpoints.map(({ state, metrics }) => state?.id === id && metrics.ok && metricValue(metrics.value, START_TIME));
  return (
    varies(endpoints.map(({ state }) => state?.leaderId)) ||
    varies(endpoints.map(({ list }) => list.ok && JSON.stringify(list.value))) ||
    endpoints.some(({ state }) => varies(startTimes(state!.id)))
  );
}

/** Compares each endpoint with each other one. All of them must have responded to Status. */
export async function compareEndpoints(
  endpoints: readonly EndpointSurvey[],
  prober: StateProber,
): Promise<Difference[]> {
  if (endpoints.length < 2) return [];
  const sampled = endpoints.map(({ url, state }) => ({ url, memberId: state!.id, samples: [] as StateSample[] }));
  const pairs = sampled.flatMap((a, at) => sampled.slice(at + 1).map((b) => [a, b] as const));
  const isSampled = ({ samples }: SampledEndpoint): boolean => samples.length > 0;
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all(
      sampled.map(async ({ samples }, at) => {
        // An endpoint that has failed once is not asked again, so that it costs one timeout at most.
        const sample = samples.length === round ? await sampleState(endpoints[at]!, prober) : undefined;
        if (sample !== undefined) samples.push(sample);
      }),
    );
    if (pairs.every(([a, b]) => !isSampled(a) || !isSampled(b) || isAlike(a, b))) break;
  }
  return pairs.flatMap(([a, b]) => differenceOf(a, b) ?? []);
}

async function sampleState(endpoint: EndpointSurvey, prober: StateProber): Promise<StateSample | undefined> {
  const { url, readFailure } = endpoint;
  const { id, hasLeader, isLearner } = endpoint.state!;
  const ask = async <T>(call: (client: EtcdClient) => Promise<T>): Promise<T | undefined> => {
    const probe = await prober.call(url, call);
    return probe.ok ? probe.value : undefined;
  };
  const canRead = hasLeader && !isLearner && readFailure === undefined;
  const read = canRead ? await prober.call(url, (client) => client.count("health")) : undefined;
  if (read?.ok === false && read.kind === "timeout") return undefined;
  const isCurrent = read?.ok === true;
  const before = await ask((client) => client.maintenance.status());
  if (before === undefined) return undefined;
  const [scraped, versions, list, leases] = await Promise.all([
    endpoint.metrics.ok ? prober.metrics(url) : undefined,
    endpoint.metrics.ok ? prober.page(url, "/version") : undefined,
    endpoint.list.ok ? ask((client) => client.cluster.list({ linearizable: false })) : undefined,
    isCurrent ? ask((client) => client.leases.list()) : undefined,
  ]);
  const isOwn = scraped?.ok === true && metricValue(scraped.value, "etcd_server_id", { server_id: id }) === 1;
  const gauge = (name: string): number | undefined => (isOwn ? metricValue(scraped.value, name) : undefined);
  const authRevision = gauge("etcd_debugging_auth_revision");
  // These two requests go through the Raft log, as a login does, so they are left out where they can find nothing.
  const hasAccounts = isCurrent && authRevision !== undefined && authRevision > UNUSED_AUTH_REVISION;
  const [users, roles] = hasAccounts
    ? await Promise.all([ask((client) => client.auth.users()), ask((client) => client.auth.roles())])
    : [];
  const after = await ask((client) => client.maintenance.status());
  // A load balancer may pass each request to another member.
  const headers = [before, after, list ?? after].map((response) => response?.header);
  if (after === undefined || headers.some((header) => idHex(header?.memberId ?? 0n) !== id)) return undefined;
  const state = stateFromStatus(after);
  const compacted = gauge("etcd_debugging_mvcc_compact_revision");
  const self = list?.members.find((member) => idHex(member.id) === id);
  const downgrade = after.downgradeInfo;
  return {
    isCurrent,
    fromIndex: before.raftAppliedIndex,
    toIndex: Math.max(after.raftIndex, after.raftAppliedIndex),
    term: after.raftTerm,
    leaderId: state.leaderId,
    replicated: {
      revision: one(state.revision),
      // Before the first compaction, it is 0 or -1.
      "compaction revision": one(compacted && Math.max(0, compacted)),
      members: list?.members.map(
        (member) => `${idHex(member.id)} (${member.isLearner ? "learner, " : ""}${member.peerURLs.toSorted().join()})`,
      ),
      leases: leases?.map((lease) => idHex(BigInt.asUintN(64, lease))),
      "auth revision": one(authRevision),
      users,
      roles,
      "CORRUPT alarms": alarmed(state, "CORRUPT"),
      // A member with a full disk reports its own alarm before it can commit it.
      "NOSPACE alarms": alarmed(state, "NOSPACE").includes(id) ? undefined : alarmed(state, "NOSPACE"),
      "cluster version": one(versions?.ok ? /"etcdcluster":"(\d+\.\d+)/.exec(versions.value.text)?.[1] : undefined),
      "downgrade target": downgrade && (downgrade.enabled ? [downgrade.targetVersion] : []),
    },
    own: {
      name: one(self?.name),
      "client URLs": self?.clientURLs,
      "start time": one(gauge(START_TIME)),
    },
  };
}

function one(value: string | number | undefined): string[] | undefined {
  return value === undefined ? undefined : [String(value)];
}

function alarmed({ alarms }: MemberState, type: string): string[] {
  return alarms.flatMap((alarm) => (alarm.type === type ? alarm.memberId : []));
}
