/**
 * Detects frozen peers of a stock etcd leader. Stock etcd still reports a frozen peer as active, because no connection
 * is closed. Only the peer's responses to the leader's heartbeats show that it is up.
 */
import { setTimeout as delay } from "node:timers/promises";
import { isConnected, isHung, isServing, isStockEtcd, metricsOf } from "./cluster-facts.ts";
import { type Metrics, metricValue } from "./metrics.ts";
import { isResponding, type MemberSurvey, type Probe } from "./survey.ts";

const SCRAPES_MAX = 8;

/** Sets `isHeardByLeader` for the members that did not respond, but that a stock etcd leader reports as connected. */
export async function withLeaderContact(
  members: readonly MemberSurvey[],
  scrape: (url: string) => Promise<Probe<Metrics>>,
  waitMs: number,
): Promise<readonly MemberSurvey[]> {
  const leader = members.filter(isResponding).find((member) => member.state.isLeader && isServing(member));
  if (leader === undefined || !isStockEtcd(leader)) return members;
  const possiblyFrozen = members.filter(
    (member) => !isResponding(member) && member.endpoint && !isHung(member.endpoint) && isConnected(leader, member),
  );
  let silent = possiblyFrozen;
  for (let i = 0; i < SCRAPES_MAX && silent.length > 0; i++) {
    await delay(waitMs / SCRAPES_MAX);
    const metrics = await scrape(leader.endpoint.url);
    // Give up if the leader has changed: followers send nothing to a former leader, so they would all look frozen.
    if (!metrics.ok || metricValue(metrics.value, "etcd_server_is_leader") !== 1) return members;
    silent = silent.filter((member) => bytesFrom(member, metrics.value) === bytesFrom(member, metricsOf(leader)!));
  }
  return members.map((member) =>
    possiblyFrozen.includes(member) ? { ...member, isHeardByLeader: !silent.includes(member) } : member,
  );
}

function bytesFrom({ id }: MemberSurvey, metrics: Metrics): number | undefined {
  return metricValue(metrics, "etcd_network_peer_received_bytes_total", { From: id });
}
