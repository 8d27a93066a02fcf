/** Alarms, and the size of the databases. */
import { DAMAGED_PREFIX } from "../../base/errors/damage-refusal.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { changing, reading } from "../../base/text/printed-command.ts";
import { clearNoSpaceStep, nameOf, replaceStep, responding, snapshotName, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results, Step } from "../finding.ts";
import type { MemberState, RespondingMember, Survey } from "../survey.ts";
import { guardOffTexts, hasKubernetes } from "./guard-off.ts";
import {
  compactionStep,
  disarmFirstStep,
  forecast,
  fullPrefixes,
  historyBytesOf,
  holdsMuchHistory,
  largestResources,
  restriction,
} from "./resources.ts";

/** As the alert rules. Automatic maintenance acts before these are reached. */
const QUOTA_SHARE_MAX = 0.85;
const IN_USE_SHARE_MIN = 0.5;
const FRAGMENTED_BYTES_MIN = 100 << 20;

export function* checkAlarms(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  const alarms = members.flatMap(({ state }) => state.alarms);
  const raised = (type: string): string[] => [
    ...new Set(alarms.filter((alarm) => alarm.type === type).map(({ memberId }) => memberId)),
  ];
  if (raised("NOSPACE").length > 0) yield noSpace(survey, raised("NOSPACE"), etcdctl);
  for (const id of raised("CORRUPT")) yield corrupt(survey, id, etcdctl);
  for (const member of members.filter(({ state }) => state.errors.some((text) => !text.startsWith(DAMAGED_PREFIX))))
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
          text: "Read its log. Save its data before you stop it:",
          command: changing`${etcdctl(member.endpoint.url)} snapshot save ${snapshotName(survey, `rescue-${member.id}`)}`,
        },
      ],
    };
}

function noSpace(survey: Survey, ids: readonly string[], etcdctl: Etcdctl): Finding {
  const members = responding(survey);
  const full = members.filter(({ state }) => exceedsShare(state, state.sizeBytes));
  const names = ids.map((id) => survey.members.find((member) => member.id === id)?.name || id);
  const alarmed = members.filter(({ id }) => ids.includes(id));
  const steps = full.length > 0 ? shrinkSteps(survey, full, etcdctl) : fullDiskSteps(survey, alarmed, etcdctl);
  const disarmFirst = disarmFirstStep(survey, etcdctl);
  return {
    code: "alarm-nospace",
    severity: "critical",
    summary: "the NOSPACE alarm blocks writes",
    evidence: [`raised for ${names.join(", ")}`, ...members.map(sizeText), ...largestResources(full)],
    remedy:
      disarmFirst === undefined
        ? [...steps, clearNoSpaceStep(survey, etcdctl, "Then clear the alarms:")]
        : [disarmFirst, { text: "Then follow the other steps of quota-restricted." }],
  };
}

function fullDiskSteps(survey: Survey, members: readonly RespondingMember[], etcdctl: Etcdctl): Step[] {
  const check = {
    text: "No database is near its quota. If a disk is full, free space on it or enlarge it. To check, on that member's machine:",
    command: reading`df -h DATA_DIR`,
  };
  const withHistory = members.filter(holdsMuchHistory);
  const shrinkable = members.filter((member) => withHistory.includes(member) || isMostlyFree(member.state));
  if (shrinkable.length === 0) return [check];
  const history = withHistory.map(
    (member) => ` ${nameOf(member)} holds ${humanBytes(historyBytesOf(member))} of history.`,
  );
  return [
    check,
    {
      text: `If it is full and holds nothing else, shrink the database. Delete no file of the member.${history.join("")}`,
    },
    ...(withHistory.length > 0 ? [compactionStep(survey, withHistory, etcdctl)] : []),
    ...defragmentSteps(shrinkable, etcdctl),
    {
      text: "These need a little space, for which the member deletes old WAL segments. If they fail, enlarge the disk.",
    },
  ];
}

function corrupt(survey: Survey, id: string, etcdctl: Etcdctl): Finding {
  const member = survey.members.find((each) => each.id === id);
  return {
    code: "alarm-corrupt",
    severity: "critical",
    summary: "the CORRUPT alarm blocks reads and writes",
    evidence: [`raised for ${member === undefined ? `member ID ${id}` : nameOf(member)}`],
    remedy: [
      {
        text: "Find the member whose data differs:",
        command: reading`${etcdctl(workingEndpoint(survey))} endpoint hashkv --cluster`,
      },
      member === undefined
        ? { text: "Replace that member." }
        : replaceStep(survey, member, `If it is ${nameOf(member)}, stop it and`),
      disarmStep(survey, etcdctl),
    ],
  };
}

function disarmStep(survey: Survey, etcdctl: Etcdctl): Step {
  return { text: "Then clear the alarms:", command: changing`${etcdctl(workingEndpoint(survey))} alarm disarm` };
}

export function* checkSpace(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  for (const member of members)
    if (member.state.quotaBytes === undefined) yield { skipped: `${nameOf(member)} does not report its quota` };
  const full = members.filter(({ state }) => exceedsShare(state, state.sizeBytes));
  // A restriction has a cure of its own, which needs no compaction by hand.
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
  // Nobody is told to drop history where defragmentation is enough.
  if (members.every(({ state }) => isMostlyFree(state))) return defragmentSteps(members, etcdctl);
  return [
    compactionStep(survey, members, etcdctl),
    ...defragmentSteps(members, etcdctl),
    { text: "If the file stays large, delete keys or raise --quota-backend-bytes." },
  ];
}

/** The leader goes last. */
function defragmentSteps(members: readonly RespondingMember[], etcdctl: Etcdctl): Step[] {
  return members
    .toSorted((a, b) => Number(a.state.isLeader) - Number(b.state.isLeader))
    .map((member) => ({
      text: `Defragment ${nameOf(member)} (stock etcd serves no requests meanwhile):`,
      command: changing`${etcdctl(member.endpoint.url)} defrag --command-timeout=10m`,
    }));
}
