/** Checks alarms and database sizes. */
import { reportedDamage } from "../../../base/errors/damage-refusal.ts";
import { STOPPED_PREFIX } from "../../../base/proto/follow-methods.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import {
  alarmedIds,
  clearNoSpaceStep,
  isStandby,
  isStockEtcd,
  metricsOf,
  nameOf,
  namesOf,
  responding,
  snapshotName,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { metricValue } from "../metrics.ts";
import type { MemberState, RespondingMember, Survey } from "../survey.ts";
import { corruptAlarm } from "./corrupt-alarm.ts";
import { guardOffTexts, hasKubernetes } from "./guard-off.ts";
import {
  compactionStep,
  disarmFirstStep,
  forecast,
  fullPrefixes,
  historyBytesOf,
  holdsMuchHistory,
  largestResources,
  mayHoldMuchHistory,
  restriction,
} from "./resources.ts";

/** The same thresholds as in the Prometheus alert rules. Automatic maintenance acts before they are reached. */
const QUOTA_SHARE_MAX = 0.85;
const IN_USE_SHARE_MIN = 0.5;
const FRAGMENTED_BYTES_MIN = 100 << 20;

export function* checkAlarms(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  const noSpaceIds = alarmedIds(survey, "NOSPACE");
  if (noSpaceIds.length > 0) yield noSpace(survey, noSpaceIds, etcdctl);
  for (const id of alarmedIds(survey, "CORRUPT")) yield corruptAlarm(survey, id, etcdctl);
  const hasOwnCheck = (text: string): boolean => reportedDamage(text) !== undefined || text.startsWith(STOPPED_PREFIX);
  for (const member of members.filter(({ state }) => !state.errors.every(hasOwnCheck)))
    yield {
      code: "member-error",
      severity: "critical",
      memberId: member.id,
      summary: `member ${nameOf(member)} reports an error`,
      evidence: member.state.errors,
      remedy: [
        ...(member.state.errors.some((text) => text.endsWith("was removed, moved or replaced"))
          ? [{ text: "If its files were moved, move them back: writes then resume." }]
          : []),
        {
          text: "Read its log. Save its data before you stop it. Without a quorum, the command fails but writes the file:",
          command: changing`${etcdctl(member.endpoint.url)} snapshot save ${snapshotName(survey, `rescue-${member.id}`)}`,
        },
      ],
    };
}

function noSpace(survey: Survey, ids: readonly string[], etcdctl: Etcdctl): Finding {
  const members = responding(survey);
  const full = members.filter(({ state }) => exceedsShare(state, state.sizeBytes));
  const names = ids.map((id) => survey.members.find((member) => member.id === id)?.name || id);
  const diskFull = members.filter(isDiskFull);
  return {
    code: "alarm-nospace",
    severity: "critical",
    summary: `the NOSPACE alarm blocks ${members.some(isStandby) ? "copying from the source" : "writes"}`,
    evidence: [
      `raised for ${names.join(", ")}`,
      ...diskFull.map((member) => `${nameOf(member)} reports that its disk is full`),
      ...members.map(sizeText),
      ...largestResources(full),
    ],
    remedy: diskFull.length > 0 ? fullDiskSteps(survey, diskFull, etcdctl) : quotaSteps(survey, ids, etcdctl),
  };
}

/**
 * Returns true if the member's disk is full, or undefined if the member does not report that. False for stock etcd,
 * which would have exited on a full disk.
 */
function isDiskFull(member: RespondingMember): boolean | undefined {
  if (isStockEtcd(member)) return false;
  const value = metricValue(metricsOf(member) ?? new Map(), "etcd_ts_disk_full");
  return value === undefined ? undefined : value > 0;
}

function fullDiskSteps(survey: Survey, members: readonly RespondingMember[], etcdctl: Etcdctl): Step[] {
  return [
    diskStep(`Free space on the disk of ${namesOf(members)}, or enlarge it. Delete no file of the member.`),
    ...reclaimSteps(survey, members, etcdctl, "If the disk holds nothing else, shrink the database."),
    { text: "The alarm of a full disk ends by itself once there is space. If one stays, run doctor again." },
  ];
}

/** Steps for a NOSPACE alarm when no member reports a full disk. */
function quotaSteps(survey: Survey, ids: readonly string[], etcdctl: Etcdctl): Step[] {
  const disarmFirst = disarmFirstStep(survey, etcdctl);
  if (disarmFirst !== undefined) return [disarmFirst, { text: "Then follow the other steps of quota-restricted." }];
  const members = responding(survey);
  const alarmed = members.filter(({ id }) => ids.includes(id));
  const mayBeDisk = alarmed.some((member) => isDiskFull(member) === undefined);
  const guess = "The cause may be the quota or a full disk: the member does not tell which.";
  const disk = mayBeDisk ? [diskStep(`${guess} If the disk is full, free space on it or enlarge it.`)] : [];
  const clear = clearNoSpaceStep(survey, etcdctl, "Then clear the alarms:");
  const full = members.filter(({ state }) => exceedsShare(state, state.sizeBytes));
  if (full.length > 0) return [...disk, ...shrinkSteps(survey, full, etcdctl), clear];
  const large = alarmed.filter(({ state }) => mayBeDisk || state.sizeBytes > (state.quotaBytes ?? 0) / 2);
  return [
    ...disk,
    {
      text:
        "No database is near its quota. Perhaps one write was larger than the rest of the quota, or the alarm has " +
        "outlived its cause. If such writes must fit, raise --quota-backend-bytes.",
    },
    ...reclaimSteps(survey, large, etcdctl, "If that is no option, shrink the database."),
    clear,
  ];
}

function diskStep(text: string): Step {
  return { text: `${text} To check, on that member's machine:`, command: reading`df -h DATA_DIR` };
}

/** Steps that shrink the database. Empty unless a member is known to hold much history or many free pages. */
function reclaimSteps(survey: Survey, members: readonly RespondingMember[], etcdctl: Etcdctl, lead: string): Step[] {
  const withHistory = members.filter(holdsMuchHistory);
  const shrinkable = members.filter((member) => withHistory.includes(member) || isMostlyFree(member.state));
  if (shrinkable.length === 0) return [];
  const history = withHistory.map(
    (member) => ` ${nameOf(member)} holds ${humanBytes(historyBytesOf(member))} of history.`,
  );
  return [
    { text: lead + history.join("") },
    ...(withHistory.length > 0 ? [compactionStep(survey, withHistory, etcdctl)] : []),
    ...defragmentSteps(shrinkable, etcdctl),
    {
      text: "These need a little space, for which the member deletes old WAL segments. If they fail, enlarge the disk.",
    },
  ];
}

export function* checkSpace(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  for (const member of members)
    if (member.state.quotaBytes === undefined) yield { skipped: `${nameOf(member)} does not report its quota` };
  const full = members.filter(({ state }) => exceedsShare(state, state.sizeBytes));
  // If the quota guard is rejecting writes to the key prefixes that filled the database (quota-guard.ts), report that
  // instead of the finding quota-near. It has its own remedy, which needs no manual compaction.
  const restricted = restriction(survey, etcdctl);
  const growth = restricted ?? forecast(survey, etcdctl);
  if (growth !== undefined) yield growth;
  yield* fullPrefixes(survey, etcdctl);
  if (hasKubernetes(survey) || full.length > 0 || growth !== undefined)
    for (const note of guardOffTexts(survey)) yield { note };
  if (full.length > 0 && restricted === undefined)
    yield {
      code: "quota-near",
      severity: "warning",
      summary: `the database takes more than ${QUOTA_SHARE_MAX * 100}% of its quota`,
      evidence: [...full.map(sizeText), ...largestResources(full)],
      remedy: shrinkSteps(survey, full, etcdctl),
    };
  const fragmented = members.filter((member) => !full.includes(member) && isFragmented(member.state));
  if (fragmented.length > 0)
    yield {
      code: "fragmented",
      severity: "warning",
      summary: "more than half of the database file is unused",
      evidence: fragmented.map(sizeText),
      remedy: defragmentSteps(fragmented, etcdctl),
    };
}

function exceedsShare({ quotaBytes = 0 }: MemberState, bytes: number): boolean {
  return quotaBytes > 0 && bytes > quotaBytes * QUOTA_SHARE_MAX;
}

function isFragmented({ sizeBytes, sizeInUseBytes }: MemberState): boolean {
  return sizeBytes > FRAGMENTED_BYTES_MIN && sizeInUseBytes < sizeBytes * IN_USE_SHARE_MIN;
}

function isMostlyFree({ sizeBytes, sizeInUseBytes }: MemberState): boolean {
  return sizeInUseBytes < sizeBytes * IN_USE_SHARE_MIN;
}

function sizeText(member: RespondingMember): string {
  const { sizeBytes, sizeInUseBytes, quotaBytes = 0 } = member.state;
  const quota = quotaBytes > 0 ? `, quota ${humanBytes(quotaBytes)}` : "";
  return `${nameOf(member)}: file ${humanBytes(sizeBytes)}, in use ${humanBytes(sizeInUseBytes)}${quota}`;
}

function shrinkSteps(survey: Survey, members: readonly RespondingMember[], etcdctl: Etcdctl): Step[] {
  // Do not advise discarding history if defragmentation is enough.
  if (members.every(({ state }) => isMostlyFree(state))) return defragmentSteps(members, etcdctl);
  return [
    ...(members.some(mayHoldMuchHistory) ? [compactionStep(survey, members, etcdctl)] : []),
    ...defragmentSteps(members, etcdctl),
    members.some(isStandby)
      ? { text: "If the file stays large, raise --quota-backend-bytes: a standby needs at least its source's." }
      : { text: "If the file stays large, raise --quota-backend-bytes, or delete keys and run doctor again." },
  ];
}

/** Returns one defragmentation step per member, with the leader last. */
function defragmentSteps(members: readonly RespondingMember[], etcdctl: Etcdctl): Step[] {
  return members
    .toSorted((a, b) => Number(a.state.isLeader) - Number(b.state.isLeader))
    .map((member) => ({
      text: `Defragment ${nameOf(member)} (stock etcd serves no requests meanwhile):`,
      command: changing`${etcdctl(member.endpoint.url)} defrag --command-timeout=10m`,
    }));
}
