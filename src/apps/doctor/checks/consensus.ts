/** Checks the quorum and fault tolerance, lagging members, and members that were added but never started. */
import { CATCH_UP_PROBLEMS, type CatchUp, catchUpText } from "../../../base/catch-up.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import {
  hasOnlySharedUrls,
  isAvailable,
  isCatchingUp,
  isServing,
  isStalled,
  isStuck,
  isUnstarted,
  mayBeFrozen,
  nameOf,
  namesOf,
  peerCertificateStep,
  type Quorum,
  quorumOf,
  reportsDifference,
  responding,
  strayEndpoint,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { isResponding, LAG_ENTRIES_MAX, type MemberSurvey, type RespondingMember, type Survey } from "../survey.ts";
import { lostMajority, recoverySteps, SEE_MAJORITY_LOST } from "./lost-majority.ts";
import { sicknessText } from "./sickness.ts";

export function* checkQuorum(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  if (!members.some((member) => isServing(member) && (!member.isLearner || !survey.hasMemberList))) {
    yield noQuorum(survey, etcdctl);
    return;
  }
  const quorum = quorumOf(survey);
  const stalled = survey.members.filter((member) => !member.isLearner && isStalled(survey, member));
  const fixDisks = `Fix the disk of ${namesOf(stalled)}`;
  // Reads need only heartbeats, so they go on.
  if (stalled.length > 0 && quorum !== undefined && quorum.available < quorum.needed) {
    yield {
      code: "no-quorum",
      severity: "critical",
      summary: "writes have stopped, because too few voters have a working disk",
      evidence: [availability(quorum)],
      remedy: [statusStep(survey, etcdctl, `${fixDisks}, or start the missing members. That loses no data.`)],
    };
    return;
  }
  for (const member of members.filter((each) => !isServing(each) && !isCatchingUp(each)))
    yield {
      code: "member-isolated",
      severity: "warning",
      memberId: member.id,
      summary: `member ${nameOf(member)} cannot serve requests, although the cluster has a quorum`,
      evidence: [outage(member)],
      remedy: [statusStep(survey, etcdctl, adviceForIsolated(survey, member))],
    };
  for (const member of survey.members.filter((each) => !each.isLearner && mayBeFrozen(survey, each)))
    yield {
      skipped: `a stock etcd follower cannot tell whether ${nameOf(member)} is frozen; run doctor on the leader`,
    };
  if (quorum === undefined)
    yield { skipped: survey.hasMemberList ? "the state of some voters is unknown" : "the member list is unavailable" };
  if (quorum === undefined || quorum.tolerance > 0 || quorum.voters === 1) return;
  // No further failure is needed then, and `data-differs` has the steps.
  if (quorum.available < quorum.needed && members.some(reportsDifference)) return;
  const missing = survey.members.filter((member) => !member.isLearner && !isAvailable(survey, member));
  const advice = missing.length > 0 ? adviceForMissingVoters(missing) : adviceForTwoVoters(survey);
  yield {
    code: "no-fault-tolerance",
    severity: missing.length > 0 ? "critical" : "warning",
    summary: "one more failure stops the cluster",
    evidence: [availability(quorum)],
    remedy: [statusStep(survey, etcdctl, stalled.length > 0 ? `${fixDisks} before any restart.` : advice)],
  };
}

function availability({ available, voters, needed }: Quorum): string {
  return `${available} of ${voters} voters are available, and a quorum needs ${needed}`;
}

function adviceForIsolated(survey: Survey, member: RespondingMember): string {
  const sickness = sicknessText(survey, member);
  return sickness === undefined
    ? "Check its network path to the peer URLs, and its peer certificates."
    : `Fix this first: ${sickness}.`;
}

/** Returns advice for a cluster with two voters, both available. A third member may already be joining. */
function adviceForTwoVoters(survey: Survey): string {
  const behind = survey.members.filter(isCatchingUp);
  if (behind.length > 0) return adviceForMissingVoters(behind);
  const joining = [...survey.members.filter(({ isLearner }) => isLearner), ...(survey.unlisted ?? [])];
  const names = joining.flatMap(({ name, activity }) => (activity === undefined ? [] : name));
  if (names.length > 0) return `Let ${names.join(", ")} become a voter before any restart.`;
  const learners = survey.members.filter((member) => member.isLearner && isAvailable(survey, member));
  if (learners.length === 0) return "Add a third member with etcd --join.";
  return `The learner ${namesOf(learners)} can be the third voter. Promote it, unless it joins by itself.`;
}

function adviceForMissingVoters(missing: readonly MemberSurvey[]): string {
  const down = missing.filter((member) => !isCatchingUp(member) && member.activity === undefined);
  if (down.length > 0) return `Bring back ${namesOf(down)} before any restart.`;
  const blocked = missing.filter((member) => member.activity?.kind === "waiting" || isStuck(member));
  if (blocked.length > 0) return `Follow the steps for ${namesOf(blocked)} before you restart any other member.`;
  return `Let ${namesOf(missing)} ${missing.every(isCatchingUp) ? "catch up" : "come back"} before any restart.`;
}

function outage(member: RespondingMember): string {
  const reason = member.endpoint.readFailure?.reason;
  return `${nameOf(member)} ${reason === undefined ? "has no leader" : `failed a linearizable read: ${reason}`}`;
}

function noQuorum(survey: Survey, etcdctl: Etcdctl): Finding {
  const members = responding(survey);
  const quorum = quorumOf(survey);
  const count = members.filter(({ isLearner }) => !isLearner).length;
  const evidence = members.filter((member) => !isServing(member)).map(outage);
  const advised = survey.members.filter((member) => !isResponding(member) && member.activity?.nextStep !== undefined);
  if (quorum !== undefined)
    evidence.unshift(`${count} of ${quorum.voters} voters responded, and a quorum needs ${quorum.needed}`);
  return {
    code: "no-quorum",
    severity: "critical",
    summary: "the members that respond have no quorum",
    evidence,
    remedy:
      lostMajority(survey).length > 0
        ? [SEE_MAJORITY_LOST]
        : [
            { text: "If the leader has just failed, wait a few seconds for an election and run doctor again." },
            { text: "Start the missing members, or fix the network between the members. That loses no data." },
            ...(survey.isForwarded
              ? [{ text: "The members that are not reachable from here may have a quorum: run doctor on them too." }]
              : []),
            ...(survey.hasMemberList && !survey.isForwarded ? [] : [peerCertificateStep(etcdctl)]),
            ...(advised.length > 0
              ? [{ text: `Follow the advice of ${namesOf(advised)} below, which may make a recovery needless.` }]
              : []),
            ...recoverySteps(survey, "Only if a majority is lost for good,"),
          ],
  };
}

export function* checkLag(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of survey.members) {
    const { lagEntries = 0, state, catchUp } = member;
    if (catchUp !== undefined) yield catchUpCost(survey, member, catchUp, etcdctl);
    if (catchUp !== undefined || state === undefined || lagEntries <= LAG_ENTRIES_MAX) continue;
    const isApplySlow = state.committedIndex - state.appliedIndex > lagEntries / 2;
    const advice = isApplySlow
      ? "It applies entries too slowly: check its CPU and disk."
      : "It lacks the entries: check its network and free disk space. A new member may still be catching up.";
    yield {
      code: "member-lagging",
      severity: "warning",
      memberId: member.id,
      summary: `member ${nameOf(member)} is ${lagEntries} entries behind`,
      evidence: [`its commit index is ${state.committedIndex}, and its applied index ${state.appliedIndex}`],
      remedy: [statusStep(survey, etcdctl, advice)],
    };
  }
}

function catchUpCost(survey: Survey, member: MemberSurvey, catchUp: CatchUp, etcdctl: Etcdctl): Finding {
  const { problem } = catchUp;
  const advice =
    problem === undefined ? "Wait, and restart no member until it has caught up." : CATCH_UP_PROBLEMS[problem];
  const command = reading`${etcdctl(workingEndpoint(survey, member))} doctor --skip-hashes`;
  return {
    code: problem === undefined ? "member-catching-up" : "member-lagging",
    severity: "warning",
    memberId: member.id,
    summary: `member ${nameOf(member)} is ${problem === undefined ? "catching up" : "behind and not gaining"}`,
    evidence: [catchUpText(catchUp), ...(member.state === undefined ? ["it does not serve clients yet"] : [])],
    remedy: [{ text: `${advice} Follow the progress with:`, command }],
  };
}

export function* checkUnstarted(survey: Survey, etcdctl: Etcdctl): Results {
  if (!survey.hasMemberList) yield { skipped: "the member list is unavailable" };
  // `foreign-member` covers a member that runs on another cluster's data.
  const unstarted = survey.members.filter((each) => isUnstarted(each) && strayEndpoint(survey, each) === undefined);
  for (const member of unstarted.filter((each) => !isCatchingUp(each) && !each.activity))
    yield {
      code: "member-unstarted",
      severity: "warning",
      memberId: member.id,
      summary: `member ${nameOf(member)} was added but has never started`,
      evidence: [
        `its peer URL is ${member.peerUrls.join(",")}`,
        member.isLearner ? "it occupies a learner slot" : "it counts as a failed voter",
      ],
      remedy: [
        {
          text: "Start it. If it was added by mistake, remove it (this needs a quorum):",
          command: changing`${etcdctl(workingEndpoint(survey))} member remove ${member.id}`,
        },
      ],
    };
}

function statusStep(survey: Survey, etcdctl: Etcdctl, advice: string): Step {
  // This step suggests `endpoint status --cluster`, which dials the advertised client URLs and so fails through a
  // port-forward, or if the members share them.
  const url = workingEndpoint(survey);
  // `endpoint status --cluster` also fails while a member is not serving yet. In both cases, suggest `doctor` instead.
  const isStarting = survey.members.some(({ activity }) => activity) || (survey.unlisted ?? []).length > 0;
  const command =
    survey.isForwarded || isStarting || survey.members.some((member) => hasOnlySharedUrls(survey, member))
      ? reading`${etcdctl(url)} doctor`
      : reading`${etcdctl(url)} endpoint status --cluster -w table`;
  return { text: `${advice} Follow the progress with:`, command };
}
