/** The finding for a member that has found at its start that its data is not that of other voters. */
import { NO_MAJORITY_TEXT } from "../../../base/errors/damage-refusal.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { withLead } from "../../../base/remedy/problem.ts";
import { recoverCluster } from "../../../base/remedy/procedures.ts";
import { damageOf, nameOf, namesOf, replaceSteps } from "../cluster-facts.ts";
import type { Finding } from "../finding.ts";
import { isResponding, type RespondingMember, type Survey } from "../survey.ts";

export function dataDiffers(survey: Survey, member: RespondingMember): Finding {
  const evidence = damageOf(member);
  const isOutvoted = !evidence.some((text) => text.includes(NO_MAJORITY_TEXT));
  return {
    code: "data-differs",
    severity: "critical",
    memberId: member.id,
    summary: `member ${nameOf(member)} serves no data, because it differs from other voters`,
    evidence: [...evidence, `its revision is ${member.state.revision}`],
    remedy: isOutvoted
      ? [
          { text: "By default it sets its database aside and copies the majority's. Its log says what holds that up." },
          ...replaceSteps(survey, member, "If it cannot, stop it, keep its data directory, and"),
        ]
      : disputeSteps(survey, member),
  };
}

function disputeSteps(survey: Survey, member: RespondingMember): Step[] {
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  const silent = voters.filter((other) => !isResponding(other));
  const serving = voters.filter((other) => isResponding(other) && damageOf(other).length === 0);
  if (serving.length > voters.length / 2)
    return replaceSteps(
      survey,
      member,
      `To keep what ${namesOf(serving)} serve, stop it, keep its data directory, and`,
    );
  return [
    ...(silent.length === 0 ? [] : [{ text: `Start ${namesOf(silent)}: a majority that agrees repairs the others.` }]),
    ...withLead(
      `If no majority agrees, choose the member whose data to keep. To keep that of ${nameOf(member)},`,
      recoverCluster({ member: { name: member.name }, isChosen: true }),
    ),
  ];
}
