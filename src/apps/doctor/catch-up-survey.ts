/**
 * Finds the members that are catching up. Such a member may not serve clients yet, so the leader is consulted first.
 * etcd-ts reports catch-up progress in its metrics. For stock etcd, doctor samples the members' log positions twice.
 */
import { setTimeout as delay } from "node:timers/promises";
import {
  CATCH_UP_PHASES,
  CATCH_UP_PROBLEMS,
  type CatchUp,
  type CatchUpProblem,
  entriesBehind,
  estimateEntries,
  type LogPosition,
} from "../../base/catch-up.ts";
import type { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { isJsonObject, parseBigJson } from "../../base/text/big-json.ts";
import { isConnected, metricsOf } from "./cluster-facts.ts";
import { activeLabels, type Metrics, metricValue } from "./metrics.ts";
import type { Page } from "./socket-probes.ts";
import { isResponding, LAG_ENTRIES_MAX, type MemberSurvey, type Probe, type RespondingMember } from "./survey.ts";

const SAMPLE_GAP_MS = 2000;

export interface PositionProber {
  status(url: string): Promise<Probe<StatusResponse>>;
  page(url: string, path: string): Promise<Probe<Page>>;
}

type Position = LogPosition & { readonly awaitsSnapshot: boolean };

/**
 * Sets `isBehind` on lagging members. Also sets `catchUp` if the member is making progress or has a known catch-up
 * problem.
 */
export function withCatchUp(
  members: readonly MemberSurvey[],
  prober: PositionProber,
  gapMs: number = SAMPLE_GAP_MS,
): Promise<MemberSurvey[]> {
  const leader = members.filter(isResponding).find(({ state }) => state.isLeader);
  const find = async (member: MemberSurvey): Promise<CatchUp | undefined> => {
    for (const witness of [leader, member]) {
      const metrics = witness !== undefined && isResponding(witness) ? metricsOf(witness) : undefined;
      const reported = metrics && reportedCatchUp(metrics, member.id);
      if (reported !== undefined) return reported;
    }
    return leader === undefined || leader === member ? undefined : await sampled(member, leader, prober, gapMs);
  };
  return Promise.all(
    members.map(async (member) => {
      const catchUp = await find(member);
      if (catchUp === undefined) return member;
      const standsStill = catchUp.entriesPerSecond === 0 && catchUp.problem === undefined;
      return { ...member, isBehind: true, ...(standsStill ? {} : { catchUp }) };
    }),
  );
}

function reportedCatchUp(metrics: Metrics, member: string): CatchUp | undefined {
  const labels = (name: string): Readonly<Record<string, string>> | undefined =>
    activeLabels(metrics, `etcd_ts_catch_up_${name}`).find((each) => each.member === member);
  const value = (name: string): number | undefined => metricValue(metrics, `etcd_ts_catch_up_${name}`, { member });
  const phase = CATCH_UP_PHASES.find((each) => each === labels("phase")?.phase);
  const cause = labels("not_gaining")?.cause ?? "";
  return (
    phase && {
      phase,
      entriesBehind: value("entries_behind"),
      entriesPerSecond: value("entries_per_second"),
      receivedBytes: value("received_bytes"),
      totalBytes: value("database_bytes"),
      bytesPerSecond: value("bytes_per_second"),
      secondsLeft: value("remaining_seconds"),
      problem: Object.hasOwn(CATCH_UP_PROBLEMS, cause) ? (cause as CatchUpProblem) : undefined,
    }
  );
}

async function sampled(
  member: MemberSurvey,
  leader: RespondingMember,
  prober: PositionProber,
  gapMs: number,
): Promise<CatchUp | undefined> {
  const isSuspect = isResponding(member) ? member.lagEntries! > LAG_ENTRIES_MAX : isConnected(leader, member) === true;
  const from = isSuspect ? await positionOf(member, leader, prober) : undefined;
  if (from === undefined || (!from.awaitsSnapshot && entriesBehind(from) <= LAG_ENTRIES_MAX)) return undefined;
  await delay(gapMs);
  const to = await positionOf(member, leader, prober);
  if (to === undefined) return undefined;
  if (to.awaitsSnapshot) return from.awaitsSnapshot ? { phase: "database" } : undefined;
  if (from.awaitsSnapshot) return { phase: "installing" };
  const estimate = estimateEntries({ from, to });
  return estimate.secondsLeft === undefined && to.index > from.index ? { ...estimate, problem: "slow" } : estimate;
}

/** Returns the member's applied index if the member responds, and otherwise the leader's match index for it. */
async function positionOf(
  member: MemberSurvey,
  { endpoint }: RespondingMember,
  prober: PositionProber,
): Promise<Position | undefined> {
  const [variables, leaderStatus, status] = await Promise.all([
    prober.page(endpoint.url, "/debug/vars"),
    prober.status(endpoint.url),
    isResponding(member) ? prober.status(member.endpoint.url) : undefined,
  ]);
  const progress = variables.ok ? progressOf(variables.value.text, member.id) : undefined;
  const index = status?.ok === true ? status.value.raftAppliedIndex : progress?.match;
  if (!leaderStatus.ok || index === undefined) return undefined;
  const awaitsSnapshot = progress?.awaitsSnapshot === true;
  return { atMs: performance.now(), index, commitIndex: leaderStatus.value.raftIndex, awaitsSnapshot };
}

function progressOf(variables: string, id: string): { match: number; awaitsSnapshot: boolean } | undefined {
  const parsed = parseBigJson(variables);
  let json = parsed.ok ? parsed.value : undefined;
  for (const name of ["raft.status", "progress", id]) json = isJsonObject(json) ? json[name] : undefined;
  return isJsonObject(json) ? { match: Number(json.match), awaitsSnapshot: json.state === "StateSnapshot" } : undefined;
}
