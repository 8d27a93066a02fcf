/**
 * The finding for a CORRUPT alarm. The alarm only proves that two hashes differed at some point, so the remedy is based
 * on the current hashes. It clears the alarm only if they agree, and replaces a member only if a majority agrees
 * without that member.
 */
import type { Step } from "../../../base/remedy/problem.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import { alarmedIds, nameOf, namesOf, replaceSteps, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl, Finding } from "../finding.ts";
import type { Survey } from "../survey.ts";
import { agreeingMajority, hashesDiffer } from "./agreement.ts";

/** etcd raises the alarm with this ID if it cannot tell which member differs. */
const UNKNOWN_ID = "0";

export function corruptAlarm(survey: Survey, id: string, etcdctl: Etcdctl): Finding {
  const member = survey.members.find((each) => each.id === id);
  const isGone = member === undefined && survey.hasMemberList && id !== UNKNOWN_ID;
  return {
    code: "alarm-corrupt",
    severity: "critical",
    summary: "the CORRUPT alarm blocks reads and writes",
    evidence: [
      `raised for ${member === undefined ? `member ID ${id}` : nameOf(member)}`,
      ...(isGone ? ["that member has since been removed or replaced"] : []),
    ],
    remedy: remedy(survey, id, etcdctl(workingEndpoint(survey))),
  };
}

function remedy(survey: Survey, id: string, etcdctl: readonly string[]): Step[] {
  const again = (text: string): Step => ({
    text: `${text} Then run doctor again, which prints how to clear the alarm once the hashes agree:`,
    command: reading`${etcdctl} doctor`,
  });
  const disarm = (text: string): Step => ({ text, command: changing`${etcdctl} alarm disarm` });
  if (hashesDiffer(survey)) return [again("Follow the steps of hash-mismatch.")];
  // `alarm disarm` clears the alarms of all members, so every alarmed member must be verified first.
  const ids = alarmedIds(survey, "CORRUPT");
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  const suspects = ids.includes(UNKNOWN_ID) ? voters : survey.members.filter((each) => ids.includes(each.id));
  if (survey.hasMemberList && voters.length === 1 && suspects.every((each) => each === voters[0]))
    return suspects.length === 0
      ? [disarm("Clear the alarms:")]
      : [
          { text: "Do not empty the only voter: no other has its data. If you doubt that data, restore a backup." },
          disarm("To serve the data as it is, clear the alarms:"),
        ];
  const majority = agreeingMajority(survey);
  if (majority.length === 0)
    return [again("No majority was seen to agree, so empty no member. Bring back the voters that are down.")];
  const unchecked = suspects.filter((each) => !majority.includes(each));
  if (unchecked.length === 0) return [disarm(`${namesOf(majority)} have the same keys now. Clear the alarms:`)];
  const named = unchecked.find((each) => each.id === id);
  const lead = "The others agree. If it cannot give a hash, stop it, keep its data directory, and";
  return [
    again(`No hash of ${namesOf(unchecked)} could be compared. Start what is down, and let it catch up.`),
    ...(named === undefined ? [] : replaceSteps(survey, named, lead)),
  ];
}
