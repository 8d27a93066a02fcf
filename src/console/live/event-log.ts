/** Derives elections, alarms and repairs from consecutive surveys. A member that does not respond changes nothing. */
import { metricsOf, nameOf, responding } from "../../doctor/cluster-facts.ts";
import { metricValue, type Sample } from "../../doctor/metrics.ts";
import type { Survey } from "../../doctor/survey.ts";
import type { ClusterEvent } from "../protocol.ts";

type Found = Iterable<Omit<ClusterEvent, "timeMs">>;

const EVENTS_MAX = 100;

export class EventLog {
  #events: readonly ClusterEvent[] = [];
  /** Undefined until a member has responded; null without a leader. */
  #leaderId: string | null | undefined;
  /** The leader's own count of the leaders that it has seen. */
  #leaderChanges: number | undefined;
  /** Texts by type and member ID. */
  #alarms = new Map<string, string>();
  /** The last counts, by member ID. */
  readonly #repairs = new Map<string, readonly Sample[]>();

  /** Returns all events, newest first. */
  add(survey: Survey, leaderId: string | undefined): readonly ClusterEvent[] {
    if (responding(survey).length === 0) return this.#events;
    const found = [...this.#elections(survey, leaderId), ...this.#alarmChanges(survey), ...this.#newRepairs(survey)];
    this.#events = [...found.map((event) => ({ ...event, timeMs: survey.atMs })), ...this.#events].slice(0, EVENTS_MAX);
    return this.#events;
  }

  *#elections(survey: Survey, leaderId: string | undefined): Found {
    // During an election, members may still name a leader that is gone.
    if (leaderId === undefined && responding(survey).some(({ state }) => state.hasLeader)) return;
    const leader = responding(survey).find(({ id }) => id === leaderId);
    const metrics = leader && metricsOf(leader);
    const changes = metrics && metricValue(metrics, "etcd_server_leader_changes_seen_total");
    const isAgain = changes !== undefined && changes > (this.#leaderChanges ?? changes);
    if (leaderId === undefined && this.#leaderId) yield { type: "election", tone: "bad", text: "The leader was lost" };
    if (leaderId !== undefined && this.#leaderId !== undefined && (leaderId !== this.#leaderId || isAgain))
      yield { type: "election", tone: "info", text: `${nameIn(survey, leaderId)} became the leader` };
    this.#leaderId = leaderId ?? null;
    this.#leaderChanges = changes;
  }

  *#alarmChanges(survey: Survey): Found {
    const alarms = new Map(
      responding(survey)
        .flatMap(({ state }) => state.alarms)
        .map(({ type, memberId }) => [`${type} ${memberId}`, `${type} on ${nameIn(survey, memberId)}`]),
    );
    for (const [id, text] of alarms)
      if (!this.#alarms.has(id)) yield { type: "alarm", tone: "bad", text: `${text} was raised` };
    for (const [id, text] of this.#alarms)
      if (!alarms.has(id)) yield { type: "alarm", tone: "good", text: `${text} was cleared` };
    this.#alarms = alarms;
  }

  *#newRepairs(survey: Survey): Found {
    for (const member of responding(survey)) {
      const metrics = metricsOf(member);
      if (metrics === undefined) continue;
      const before = this.#repairs.get(member.id);
      const counts = metrics.get("etcd_ts_disk_recent_repairs") ?? [];
      this.#repairs.set(member.id, counts);
      const when = before === undefined ? " within the last 24 hours" : "";
      for (const { labels, value } of counts) {
        if (value > (before?.find((old) => old.labels.method === labels.method)?.value ?? 0))
          yield {
            type: "repair",
            tone: "warn",
            text: `${nameOf(member)} repaired damaged files${when} (method: ${labels.method})`,
          };
      }
    }
  }
}

function nameIn({ members }: Survey, memberId: string): string {
  return members.find(({ id }) => id === memberId)?.name || memberId;
}
