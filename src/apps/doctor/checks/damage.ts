/** Checks for members that have detected damage on their own disk. */
import type { Step } from "../../../base/remedy/problem.ts";
import { withLead } from "../../../base/remedy/problem.ts";
import { recoverCluster, restoreBackup } from "../../../base/remedy/procedures.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import {
  damageOf,
  isServing,
  isStandby,
  isStuck,
  metricsOf,
  nameOf,
  replaceSteps,
  reportsDifference,
  responding,
  snapshotName,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Results } from "../finding.ts";
import type { MemberSurvey, RespondingMember, Survey } from "../survey.ts";
import { activityEvidence } from "./activity.ts";
import { dataDiffers } from "./data-differs.ts";

export function* checkDamage(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of responding(survey)) {
    const evidence = damageOf(member);
    const repairs = repairsOf(member);
    if (evidence.length === 0 && repairs.length > 0)
      yield {
        code: "disk-repaired",
        severity: "warning",
        memberId: member.id,
        summary: `member ${nameOf(member)} has repaired damaged files within the last 24 hours`,
        evidence: repairs,
        remedy: [{ text: "Check its disk. Its log says what was damaged, and where the files were set aside." }],
      };
    if (evidence.length === 0) continue;
    if (reportsDifference(member)) {
      yield dataDiffers(survey, member);
      continue;
    }
    const isAlone = survey.hasMemberList && survey.members.every((other) => other === member || other.isLearner);
    const others = survey.members.filter((other) => other !== member && !other.isLearner);
    const intact = responding(survey).filter((other) => others.includes(other) && damageOf(other).length === 0);
    const isLastResort = survey.hasMemberList && !isAlone && intact.length === 0;
    const silent = others.filter((other) => !responding(survey).some((each) => each === other));
    const { activity } = member;
    // A member's automatic repair cannot finish while another member is missing. In that case, advise the manual steps,
    // which bring the missing member back.
    const canFinish = !isLastResort && silent.length === 0 && responding(survey).some(isServing);
    const isRepairing = activity?.kind === "repairing" && !isStuck(member) && canFinish;
    yield {
      code: "disk-damaged",
      severity: "critical",
      memberId: member.id,
      summary: `the disk of member ${nameOf(member)} is damaged`,
      evidence: [
        ...evidence,
        ...repairs,
        ...(isLastResort ? [lastResortText(silent)] : []),
        ...(activity ? activityEvidence(activity) : []),
      ],
      remedy: isRepairing
        ? [
            {
              text: "It is repairing itself. Wait, and restart no member until it has. Then check its disk. Follow the progress with:",
              command: reading`${etcdctl(workingEndpoint(survey))} doctor --skip-hashes`,
            },
          ]
        : isStandby(member)
          ? standbySteps(survey, member, etcdctl)
          : isAlone
            ? rescueSteps(survey, member, etcdctl)
            : isLastResort
              ? lastResortSteps(survey, member, silent, etcdctl)
              : replaceSteps(survey, member, "Check its disk. Stop it, keep its data directory, and"),
    };
  }
}

function repairsOf(member: RespondingMember): string[] {
  const samples = metricsOf(member)?.get("etcd_ts_disk_recent_repairs") ?? [];
  return samples.filter(({ value }) => value > 0).map(({ labels, value }) => `repairs by ${labels.method}: ${value}`);
}

function lastResortText(silent: readonly MemberSurvey[]): string {
  return silent.length === 0
    ? "all voters are damaged, so they keep serving what is intact, unless their hash is outvoted"
    : "no intact voter responds; until one is up, damaged members keep serving what is intact, unless their hash is outvoted";
}

/**
 * Steps for when no intact voter responds. Replacing the member would not help: the new one could only copy damaged
 * data.
 */
function lastResortSteps(
  survey: Survey,
  member: RespondingMember,
  silent: readonly MemberSurvey[],
  etcdctl: Etcdctl,
): Step[] {
  const file = snapshotName(survey, `rescue-${member.id}`);
  const names = silent.map(nameOf).join(", ");
  return [
    {
      text: "Do not stop or replace it: it may not start again, and one intact database is enough to repair the others.",
    },
    ...(silent.length === 0 ? [] : [{ text: `Bring back the voters that do not respond: ${names}.` }]),
    {
      text: "Rewrite its database, which works while the damaged pages are cached:",
      command: changing`${etcdctl(member.endpoint.url)} defrag`,
    },
    {
      text: "Save its data, which works if its database is intact:",
      command: changing`${etcdctl(member.endpoint.url)} snapshot save ${file}`,
    },
    ...withLead("If no voter becomes intact,", recoverCluster({ member: { name: member.name }, isDamaged: true })),
  ];
}

/**
 * Steps for a damaged standby. A restore is the last resort, because it turns the standby into a second cluster that
 * accepts writes.
 */
function standbySteps(survey: Survey, member: RespondingMember, etcdctl: Etcdctl): Step[] {
  return [
    {
      text: "Check its disk. If its source is up and has the right data, stop the standby, move its data directory aside, and start it again: it takes a new copy.",
    },
    { text: "Only if its source is lost or wrong, rescue the copy as follows. A restore ends the following." },
    ...rescueSteps(survey, member, etcdctl),
  ];
}

function rescueSteps(survey: Survey, member: RespondingMember, etcdctl: Etcdctl): Step[] {
  const file = snapshotName(survey, `rescue-${member.id}`);
  const alone = { member: { name: member.name }, isAlone: true };
  return [
    {
      text: "Do not stop it: it would not start again. Rewrite its database, which works while the damaged pages are cached:",
      command: changing`${etcdctl(member.endpoint.url)} defrag`,
    },
    {
      text: "Save its data, which works if the database is intact:",
      command: changing`${etcdctl(member.endpoint.url)} snapshot save ${file}`,
    },
    ...withLead("If the damage stays,", restoreBackup({ ...alone, file, state: "that file or else a backup" })),
    ...withLead("If there is no such file,", recoverCluster({ ...alone, isDamaged: true })),
  ];
}
