/**
 * Derives election, alarm and repair events from consecutive surveys. A member that does not respond produces no event.
 */
import type { ActivityKind } from "../../../base/member-activity.ts";
import { metricsOf, nameOf, responding } from "../../doctor/cluster-facts.ts";
import { metricValue, type Sample } from "../../doctor/metrics.ts";
import type { Survey } from "../../doctor/survey.ts";
import type { ClusterEvent } from "../protocol.ts";

type Found = Iterable<Omit<ClusterEvent, "timeMs">>;

const EVENTS_MAX = 100;

const ACTIVITY_START_TEXTS: Partial<Record<ActivityKind, string>> = {
  joining: "began to join the cluster",
  repairing: "began to repair itself",
  restoring: "began to restore its data",
};

/**
 * Event texts for a member that has joined, by the `action` label of `etcd_ts_maintenance_actions_total`. The first
 * entry with a nonzero counter is reported.
 */
const JOIN_TEXTS = [
  ["replace", "rejoined the cluster under a new ID"],
  ["restore", "restored its data from a backup or snapshot"],
  ["join", "joined the cluster"],
] as const;

export class EventLog {
  #events: readonly ClusterEvent[] = [];
  /** The last known leader. Undefined until a member has responded, and null if there is no leader. */
  #leaderId: string | null | undefined;
  /** The leader's count of leader changes. An increase reveals that the same member was elected again. */
  #leaderChanges: number | undefined;
  /** The texts of the active alarms, by alarm type and member ID. */
  #alarms = new Map<string, string>();
  /** The repair counters from the previous survey, by member ID. */
  readonly #repairs = new Map<string, readonly Sample[]>();
  /**
   * The kind of activity (joining, repairing or restoring) whose start was last reported, by member name. The entry is
   * removed once the member serves again.
   */
  readonly #reportedStarts = new Map<string, ActivityKind>();
  /** The IDs of the members whose join or restore has already been reported. */
  readonly #reportedJoins = new Set<string>();

  /** Adds the events that a new survey reveals. Returns all events, newest first. */
  add(survey: Survey, leaderId: string | undefined): readonly ClusterEvent[] {
    const isFirst = this.#leaderId === undefined && this.#reportedStarts.size === 0;
    const found = [
      ...(responding(survey).length === 0 ? [] : [...this.#elections(survey, leaderId), ...this.#alarmChanges(survey)]),
      ...this.#joins(survey, isFirst),
      ...this.#newRepairs(survey),
      ...this.#activityStarts(survey),
    ];
    this.#events = [...found.map((event) => ({ ...event, timeMs: survey.atMs })), ...this.#events].slice(0, EVENTS_MAX);
    return this.#events;
  }

  *#elections(survey: Survey, leaderId: string | undefined): Found {
    // During an election, members may still report a leader that is gone. Wait for a later survey.
    if (leaderId === undefined && responding(survey).some(({ state }) => state.hasLeader)) return;
    const leader = responding(survey).find(({ id }) => id === leaderId);
    const metrics = leader && metricsOf(leader);
    const changes = metrics && metricValue(metrics, "etcd_server_leader_changes_seen_total");
    const isReelected = changes !== undefined && changes > (this.#leaderChanges ?? changes);
    if (leaderId === undefined && this.#leaderId) yield { type: "election", tone: "bad", text: "The leader was lost" };
    if (leaderId !== undefined && this.#leaderId !== undefined && (leaderId !== this.#leaderId || isReelected))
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

  *#activityStarts(survey: Survey): Found {
    for (const member of responding(survey))
      if (member.activity === undefined) this.#reportedStarts.delete(nameOf(member));
    const listed = survey.members.map((member) => ({ name: nameOf(member), activity: member.activity }));
    for (const { name, activity } of [...listed, ...(survey.unlisted ?? [])]) {
      const text = activity && ACTIVITY_START_TEXTS[activity.kind];
      if (activity === undefined || text === undefined || this.#reportedStarts.get(name) === activity.kind) continue;
      this.#reportedStarts.set(name, activity.kind);
      yield { type: "repair", tone: "warn", text: `${name} ${text}` };
    }
  }

  /**
   * Reports members that have joined or restored their data. This uses the members' counters, so it works even if no
   * page was open at the time.
   */
  *#joins(survey: Survey, isFirst: boolean): Found {
    for (const member of responding(survey)) {
      const metrics = metricsOf(member);
      if (metrics === undefined || this.#reportedJoins.has(member.id)) continue;
      const found = JOIN_TEXTS.find(([action]) =>
        metricValue(metrics, "etcd_ts_maintenance_actions_total", { action }),
      );
      if (found === undefined) continue;
      this.#reportedJoins.add(member.id);
      yield {
        type: "repair",
        tone: "good",
        text: `${nameOf(member)} ${found[1]}${isFirst ? " at its last start" : ""}`,
      };
    }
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
