/**
 * Keeps the steps that stop and rebuild a whole cluster out of every finding while a quorum serves. They lose the
 * writes that the quorum has acknowledged since, and a fault of one member or of doctor's own access never needs them.
 */
import type { Step } from "../../base/remedy/problem.ts";
import { damageOf, isAvailable, isServing, responding } from "./cluster-facts.ts";
import type { Finding } from "./finding.ts";
import { type EndpointSurvey, isResponding, type Survey } from "./survey.ts";

const INSTEAD: Step = {
  text: "Stop no other member, and restore nothing: a quorum may be serving. Run doctor on each member.",
};

export function withoutNeedlessRecovery<F extends Finding>(survey: Survey, finding: F): F {
  if (!finding.remedy.some(rebuildsCluster) || !mayQuorumServe(survey)) return finding;
  return { ...finding, remedy: [...finding.remedy.filter((step) => !rebuildsCluster(step)), INSTEAD] };
}

function rebuildsCluster({ command = [] }: Step): boolean {
  return command[0] === "etcdutl" && (command[1] === "recover" || command[2] === "restore");
}

/** True if a quorum with intact data serves, or if enough members for one turn doctor away. */
function mayQuorumServe(survey: Survey): boolean {
  const intact = responding(survey).filter((member) => damageOf(member).length === 0);
  if (!survey.hasMemberList) return intact.some(isServing) || survey.endpoints.some((each) => turnsAway(survey, each));
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  const candidates = voters.filter((member) => {
    if (isResponding(member)) return intact.includes(member) && isAvailable(survey, member);
    const isTurnedAway =
      member.activity === undefined && member.endpoint !== undefined && turnsAway(survey, member.endpoint);
    return isTurnedAway || (intact.length > 0 && isAvailable(survey, member));
  });
  return candidates.length > voters.length / 2;
}

/** A client port presents its certificate only once its member has had a quorum, or to say why it does not serve. */
function turnsAway({ busyEndpoints = [] }: Survey, { url, state, port }: EndpointSurvey): boolean {
  return state === undefined && port.isTls && port.certificates.ok && !busyEndpoints.includes(url);
}
