/** Checks that each standby (`features/standby/standby.ts`) keeps up with its source cluster. */

import { type FollowStatus, NO_COPY, STOPPED_PREFIX } from "../../../base/proto/follow-methods.ts";
import { progressText } from "../../../base/text/human-bytes.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import { isStandby, metricsOf, nameOf, responding } from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { activeLabels, metricValue } from "../metrics.ts";
import type { RespondingMember, Survey } from "../survey.ts";

/** The same threshold as in the Prometheus alert rule. */
const LAG_SECONDS_MAX = 30;

type Progress = Pick<FollowStatus, "problem" | "lagSeconds" | "snapshot"> & { readonly state: string };

export function* checkFollow(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of responding(survey).filter(isStandby)) {
    const follow = member.endpoint.follow!;
    if (!follow.ok) yield { skipped: `${nameOf(member)} does not give its follow status: ${follow.reason}` };
    const progress = progressOf(member);
    if (progress === undefined) continue;
    const facts = follow.ok && follow.value.state !== "copying" ? factsOf(follow.value) : [];
    const finding = findingOf(progress, etcdctl(member.endpoint.url));
    if (finding !== undefined) yield { ...finding, memberId: member.id, evidence: [...finding.evidence, ...facts] };
    else yield { note: [`member ${nameOf(member)} is a read-only standby`, ...facts].join("; ") };
  }
}

/**
 * Returns a standby's replication progress from its follow status. That status may require a login, so the fallback is
 * the standby's metrics and Status response.
 */
export function progressOf(member: RespondingMember): Progress | undefined {
  const { follow } = member.endpoint;
  if (follow?.ok === true) return follow.value;
  const metrics = metricsOf(member) ?? new Map();
  const problem = member.state.errors.find((text) => text.startsWith(STOPPED_PREFIX))?.slice(STOPPED_PREFIX.length);
  const state = problem === undefined ? activeLabels(metrics, "etcd_ts_follow_state")[0]?.state : "stopped";
  const lagSeconds = metricValue(metrics, "etcd_ts_follow_lag_seconds") ?? 0;
  return state === undefined ? undefined : { state, problem: problem ?? "", lagSeconds };
}

export function lacksCopy(member: RespondingMember): boolean {
  return member.state.errors.includes(NO_COPY) || progressOf(member)?.state === "copying";
}

export function isTakingSnapshot(member: RespondingMember): boolean {
  return progressOf(member)?.snapshot !== undefined;
}

function factsOf(status: FollowStatus): string[] {
  const { lastEqual: equal } = status;
  const method = equal?.hash === undefined ? "keys and values" : `hash ${equal.hash}`;
  return [
    `source ${status.endpoint || status.source.join(",")}, last seen at revision ${status.sourceRevision}`,
    `copy at revision ${status.revision}, lag ${status.lagSeconds.toFixed(1)} s`,
    `revisions copied since its start: ${status.revisionsCopied}`,
    equal === undefined
      ? "not found equal since its start"
      : `last equal at revision ${equal.revision} (${method}, ${new Date(equal.timeMs).toISOString()})`,
  ];
}

function findingOf(progress: Progress, etcdctl: readonly string[]): Finding | undefined {
  const { state, problem, lagSeconds, snapshot } = progress;
  const evidence = [
    ...(problem === "" ? [] : [problem]),
    ...(snapshot === undefined ? [] : [`it has received ${progressText(snapshot)} of a snapshot`]),
  ];
  const warning = (code: string, summary: string, advice: string): Finding => ({
    code,
    severity: "warning",
    summary,
    evidence,
    remedy: [{ text: `${advice} Follow the progress with:`, command: reading`${etcdctl} follow status` }],
  });
  if (state === "stopped")
    return {
      code: "follower-stopped",
      severity: "critical",
      summary: "the standby has stopped, and keeps its copy",
      evidence,
      remedy: [
        { text: "The copy may be the only good one. Find out which side is right, and then do only one of these." },
        {
          text: "If the copy is right, stop the source's clients, and let the standby take writes:",
          command: changing`${etcdctl} follow promote`,
        },
        {
          text: "If the source is right, set the copy aside and take a new one:",
          command: changing`${etcdctl} follow reset`,
        },
      ],
    };
  if (state === "copying")
    return warning(
      "follower-disconnected",
      snapshot === undefined ? "the standby has no copy yet" : "the standby is taking its first copy",
      "It serves clients once it has a snapshot.",
    );
  if (state === "connecting")
    return warning(
      "follower-disconnected",
      "the standby is not copying from its source",
      "It keeps trying, and serves its copy meanwhile. Fix the cause if it lasts, and keep its data directory.",
    );
  if (lagSeconds <= LAG_SECONDS_MAX) return undefined;
  return warning(
    "follower-lagging",
    `the standby is ${Math.round(lagSeconds)} s behind its source`,
    "It may be catching up. Otherwise check its CPU and disk, the network, and that the source has a quorum.",
  );
}
