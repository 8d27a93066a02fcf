/**
 * Detects that so many members have lost their data that the rest cannot form a quorum. Rejoining requires a quorum, so
 * waiting does not help.
 */
import type { Activity, DataState } from "../../../base/member-activity.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { withLead } from "../../../base/remedy/problem.ts";
import { type BackupPlace, recoverCluster, restoreBackup } from "../../../base/remedy/procedures.ts";
import { damageOf, isServing, metricsOf, nameOf, namesOf, responding } from "../cluster-facts.ts";
import type { Results } from "../finding.ts";
import { isResponding, type Survey } from "../survey.ts";
import { RESTORABLE_TIME } from "./backup-evidence.ts";

export const SEE_MAJORITY_LOST: Step = { text: "Waiting does not help. Follow the steps of majority-lost." };

const LOSSES: Readonly<Partial<Record<DataState, string>>> = {
  none: "has no data",
  unusable: "cannot use its data",
  "damaged-database": "has a damaged database, and finds no intact copy",
};

export interface BusyMember {
  readonly name: string;
  readonly activity: Activity;
}

/**
 * Returns the voters that report an activity (such as starting or repairing) instead of serving. Without a member list,
 * returns all members that report an activity.
 */
export function busyMembers(survey: Survey): BusyMember[] {
  if (!survey.hasMemberList) return [...(survey.unlisted ?? [])];
  return survey.members.flatMap((member) =>
    member.isLearner || member.activity === undefined || isResponding(member)
      ? []
      : { name: nameOf(member), activity: member.activity },
  );
}

export function hasBackup(survey: Survey): boolean {
  return (
    survey.archive !== undefined ||
    survey.endpoints.some(({ activities = [] }) => activities.some(({ hasBackupUrl }) => hasBackupUrl)) ||
    responding(survey).some((member) => metricsOf(member)?.has(RESTORABLE_TIME))
  );
}

/**
 * Returns the members without usable data if the remaining voters cannot form a quorum, and otherwise an empty list.
 */
export function lostMajority(survey: Survey): BusyMember[] {
  const busy = busyMembers(survey);
  const having = (data: DataState): BusyMember[] => busy.filter(({ activity }) => activity.data === data);
  // If one member has been restored from a backup, the empty members are not lost: the restore has just not been run on
  // them yet.
  if (responding(survey).some(isServing) || having("restored").length > 0) return [];
  const hasSurvivor = responding(survey).length + having("stored").length > 0;
  // Damaged databases count as lost only if no member has intact data. One intact database is enough to repair the
  // rest.
  const damaged = hasSurvivor ? [] : having("damaged-database").filter(({ activity }) => activity.obstacle);
  const broken = [...having("unusable"), ...damaged];
  // If all members are empty, this may be a new cluster.
  if (!hasSurvivor && broken.length === 0) return [];
  const lost = [...having("none"), ...broken];
  const voters = voterCount(survey, busy);
  return voters > 1 && voters - lost.length <= voters / 2 ? lost : [];
}

function voterCount(survey: Survey, busy: readonly BusyMember[]): number {
  if (survey.hasMemberList) return survey.members.filter(({ isLearner }) => !isLearner).length;
  return Math.max(busy.length + responding(survey).length, ...busy.map(({ activity }) => activity.voters ?? 0));
}

export function* checkLostMajority(survey: Survey): Results {
  const lost = lostMajority(survey);
  if (lost.length === 0) return;
  yield {
    code: "majority-lost",
    severity: "critical",
    summary: "too few members have usable data for a quorum",
    evidence: lost.map(({ name, activity }) => `${name} ${LOSSES[activity.data!]}`),
    remedy: [
      ...recoverySteps(
        survey,
        'They cannot repair this by themselves. If a volume is only not mounted, or a member with intact data is down, fix that instead. Otherwise follow "Most members are lost" in the runbook.',
      ),
      ...restoreSteps(survey, "If no data directory is usable,"),
    ],
  };
}

function backupOf(survey: Survey): BackupPlace | undefined {
  return hasBackup(survey) ? { url: survey.archive?.url ?? "BACKUP_URL" } : undefined;
}

/** Returns the steps that restore all members. `lead` states when they apply. */
export function restoreSteps(survey: Survey, lead: string): Step[] {
  const backup = backupOf(survey);
  const state = backup === undefined ? "a snapshot" : "the backup at the members' --backup-url";
  return withLead(lead, restoreBackup({ member: { name: "" }, backup, state }));
}

/** Returns the steps for `etcdutl recover`. `lead` states when they apply. */
export function recoverySteps(survey: Survey, lead: string): Step[] {
  const members = responding(survey);
  const [newest] = members.toSorted((a, b) => b.state.committedIndex - a.state.committedIndex);
  const name = busyMembers(survey).find(({ activity }) => activity.data === "stored")?.name ?? "";
  const damaged = members.filter((member) => damageOf(member).length > 0);
  const save = {
    text: `Stop no member before you have saved the data of ${namesOf(damaged)}, as disk-damaged says: it may be the last copy.`,
  };
  const backup = backupOf(survey);
  const steps = recoverCluster({ member: { name: newest?.name ?? name }, backup });
  return [
    ...(damaged.length > 0 ? [save] : []),
    ...withLead(lead, steps),
    ...(backup === undefined ? [] : [{ text: "An encrypted backup also needs --identity." }]),
  ];
}
