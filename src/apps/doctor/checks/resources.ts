/**
 * Checks which resources fill the database: writes rejected by the quota guard, growth towards the quota, and prefix
 * quotas. `features/quota/rules/quota-guard.ts` defines the quota guard.
 */

import type { Step } from "../../../base/remedy/problem.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import { alarmedIds, clearNoSpaceStep, metricsOf, namesOf, responding, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl, Finding } from "../finding.ts";
import { metricValue } from "../metrics.ts";
import { prefixArgument, type ResourceSpace, resourceSpaces, storedBytes } from "../resource-metrics.ts";
import type { RespondingMember, Survey } from "../survey.ts";
import { culpritSteps, groupEvidence } from "./culprit-steps.ts";
import { hasKubernetes } from "./guard-off.ts";

/** The same thresholds as in the Prometheus alert rules. */
const FORECAST_SECONDS_MIN = 6 * 3600;
const PREFIX_QUOTA_SHARE_MAX = 0.9;
const RESOURCES_SHOWN = 3;
/** Compaction is advised only if history takes more than this fraction of the database file. */
const HISTORY_SHARE_MIN = 0.1;
const HIDDEN_NAMES = "(other) includes resources whose names only root may see: run doctor as root";

const metric = (member: RespondingMember, name: string): number =>
  metricValue(metricsOf(member) ?? new Map(), name) ?? 0;
const resourcesOf = (member: RespondingMember): ResourceSpace[] => resourceSpaces(metricsOf(member) ?? new Map()) ?? [];

/** Describes the largest resources, as evidence for a full database. Empty if only stock etcd members respond. */
export function largestResources(members: readonly RespondingMember[]): string[] {
  const all = members.map(resourcesOf).find((resources) => resources.length > 0) ?? [];
  const largest = all.slice(0, RESOURCES_SHOWN).map((resource) => resourceText(resource, all));
  return members.some(hidesNames) ? [...largest, HIDDEN_NAMES] : largest;
}

function hidesNames(member: RespondingMember): boolean {
  return metric(member, "etcd_ts_resource_names_hidden") > 0;
}

/** Returns the size of the member's history. Returns 0 for stock etcd, which does not report it. */
export function historyBytesOf(member: RespondingMember): number {
  return metric(member, "etcd_ts_resource_history_bytes");
}

export function holdsMuchHistory(member: RespondingMember): boolean {
  return historyBytesOf(member) > HISTORY_SHARE_MIN * member.state.sizeBytes;
}

/** Like `holdsMuchHistory`, but also true if the member does not report the size of its history. */
export function mayHoldMuchHistory(member: RespondingMember): boolean {
  return resourcesOf(member).length === 0 || holdsMuchHistory(member);
}

export function compactionStep(survey: Survey, members: readonly RespondingMember[], etcdctl: Etcdctl): Step {
  if (alarmedIds(survey, "CORRUPT").length > 0)
    return { text: "The CORRUPT alarm blocks a compaction. Follow the steps of alarm-corrupt first." };
  const revision = Math.max(...members.map(({ state }) => state.revision));
  return {
    text: "If no client needs past revisions, compact. This discards all history, which undelete and revert need:",
    command: changing`${etcdctl(workingEndpoint(survey))} compaction --physical --command-timeout=10m ${revision}`,
  };
}

const restricting = (survey: Survey): RespondingMember[] =>
  responding(survey).filter((member) => metric(member, "etcd_ts_quota_restricted") > 0);

/**
 * Returns the step that clears NOSPACE if that alarm is raised while the quota guard is rejecting writes, and otherwise
 * undefined. This step must come first, because the alarm also blocks the steps that free space for the guard.
 */
export function disarmFirstStep(survey: Survey, etcdctl: Etcdctl): Step | undefined {
  const isAlarmed = responding(survey).some(({ state }) => state.alarms.some(({ type }) => type === "NOSPACE"));
  if (!isAlarmed || restricting(survey).length === 0) return undefined;
  return clearNoSpaceStep(
    survey,
    etcdctl,
    "Clear the NOSPACE alarm first: the members never clear one that etcd or an operator raised. If the reserve is " +
      "used up, they raise their own, which ends once there is room:",
  );
}

/**
 * Returns the names of the resources whose writes the member rejects because it saw them grow. Resources that it
 * rejects only for their size are left out.
 */
function grownNames(member: RespondingMember): string[] {
  const bySize = metricsOf(member)?.get("etcd_ts_quota_blamed_by_size") ?? [];
  return resourcesOf(member)
    .filter(({ name, isRefused }) => isRefused && !bySize.some(({ labels }) => labels.resource === name))
    .map(({ name }) => name);
}

export function restriction(survey: Survey, etcdctl: Etcdctl): Finding | undefined {
  const members = restricting(survey);
  if (members.length === 0) return undefined;
  const refused = members.flatMap(resourcesOf).filter(({ isRefused }) => isRefused);
  const grown = members.flatMap(grownNames);
  const culprits = refused
    .filter(({ name }, i) => refused.findIndex((each) => each.name === name) === i)
    .map((each) => ({ ...each, hasGrown: grown.includes(each.name), contents: survey.contents?.get(each.name) }));
  const all = resourcesOf(members[0]!);
  const names = culprits.map(({ name }) => name);
  const isKubernetes = hasKubernetes(survey) || all.some(({ name }) => parseObjectKey(`${name}NAME`) !== undefined);
  const isHidden = names.length === 0 && members.some(hidesNames);
  if (isHidden) names.push("a resource that only root may see");
  if (names.length === 0 || isKubernetes) names.push("events");
  const disarm = disarmFirstStep(survey, etcdctl);
  const reserveText = (member: RespondingMember): string => {
    const { sizeBytes, quotaBytes = 0 } = member.state;
    const reserve = humanBytes(metric(member, "etcd_ts_quota_reserve_bytes"));
    return `${namesOf([member])}: file ${humanBytes(sizeBytes)}, quota ${humanBytes(quotaBytes)}, reserve ${reserve}`;
  };
  return {
    code: "quota-restricted",
    severity: "critical",
    summary: `the quota is reached: writes to ${names.join(" and ")} are refused`,
    evidence: [
      ...(culprits.length > 0
        ? culprits.flatMap((each) => [resourceText(each, all), ...groupEvidence(each)])
        : largestResources(members)),
      ...members.map(reserveText),
    ],
    remedy: [
      ...(disarm === undefined ? [] : [disarm]),
      ...culprits.flatMap((culprit) => culpritSteps(culprit, etcdctl(workingEndpoint(survey)))),
      ...liftRestrictionSteps(survey, members, etcdctl),
    ],
  };
}

function liftRestrictionSteps(survey: Survey, members: readonly RespondingMember[], etcdctl: Etcdctl): Step[] {
  const ending =
    "They admit all writes when their files are below the quota. " +
    "If the data must stay, restart them with a higher --quota-backend-bytes.";
  // The metric says whether the member compacts by itself when its database is full (--rescue-compaction). Older
  // releases lack the metric, and are assumed to do so.
  const rescues = (member: RespondingMember): boolean =>
    metricValue(metricsOf(member) ?? new Map(), "etcd_ts_quota_rescue_compaction") !== 0;
  if (members.some(rescues)) {
    const retention = "Once the history is older than --rescue-compaction-retention (5 minutes by default)";
    return [{ text: `Then wait. ${retention}, the members compact and defragment. ${ending}` }];
  }
  return [
    ...(members.some(holdsMuchHistory) ? [compactionStep(survey, members, etcdctl)] : []),
    {
      text:
        "Deleted and overwritten keys take space until a compaction, and here the members start none at the quota " +
        "(--rescue-compaction=always lets them). Wait for --auto-compaction-retention if it is set, or run doctor " +
        `again after deleting: it prints the command. The members then defragment. ${ending}`,
    },
  ];
}

export function forecast(survey: Survey, etcdctl: Etcdctl): Finding | undefined {
  const [first] = responding(survey)
    .flatMap((member) =>
      (metricsOf(member)?.get("etcd_ts_quota_forecast_seconds") ?? []).map((s) => ({ member, ...s })),
    )
    .sort((a, b) => a.value - b.value);
  if (first === undefined || first.value >= FORECAST_SECONDS_MIN) return undefined;
  const all = resourcesOf(first.member);
  const resource = all.find(({ name }) => name === first.labels.resource);
  if (resource === undefined) return undefined;
  const minutes = Math.ceil(first.value / 60);
  const time = minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
  return {
    code: "quota-forecast",
    severity: "warning",
    summary: `${resource.name} grows fastest; at the present rate the quota is reached in about ${time}`,
    evidence: [resourceText(resource, all)],
    remedy: [
      {
        text: "See which keys are written, and stop their writer if that is not intended:",
        command: reading`${etcdctl(workingEndpoint(survey))} top ${prefixArgument(resource.name)} --count=5`,
      },
      { text: "Otherwise raise --quota-backend-bytes, or compact more often if it is history that grows." },
    ],
  };
}

export function fullPrefixes(survey: Survey, etcdctl: Etcdctl): Finding[] {
  const findings = new Map<string, Finding>();
  for (const metrics of responding(survey).flatMap((member) => metricsOf(member) ?? []))
    for (const { labels, value: limitBytes } of metrics.get("etcd_ts_prefix_quota_bytes") ?? []) {
      const { prefix = "" } = labels;
      const usedBytes = metricValue(metrics, "etcd_ts_prefix_quota_used_bytes", labels) ?? 0;
      if (usedBytes <= PREFIX_QUOTA_SHARE_MAX * limitBytes) continue;
      findings.set(prefix, {
        code: "prefix-quota-near",
        severity: "warning",
        summary: `${prefix} takes more than ${PREFIX_QUOTA_SHARE_MAX * 100}% of its --prefix-quota`,
        evidence: [`${humanBytes(usedBytes)} of ${humanBytes(limitBytes)}`],
        remedy: [
          {
            text: "Delete keys under it, or raise its limit on every member. See what it holds:",
            command: reading`${etcdctl(workingEndpoint(survey))} du ${prefixArgument(prefix)}`,
          },
        ],
      });
    }
  return [...findings.values()];
}

function resourceText(resource: ResourceSpace, all: readonly ResourceSpace[]): string {
  const { name, keys, liveBytes, historyBytes, growthBytesPerSecond } = resource;
  const percent = Math.round((100 * storedBytes(resource)) / all.reduce((sum, each) => sum + storedBytes(each), 0));
  const perMinute = Math.round(60 * growthBytesPerSecond);
  const growth = perMinute > 0 ? `, growing by ${humanBytes(perMinute)} a minute` : "";
  const live = `${humanBytes(liveBytes)} live in ${keys} ${keys === 1 ? "key" : "keys"}`;
  return `${name} holds ${percent}% of the data: ${live}, ${humanBytes(historyBytes)} history${growth}`;
}
