/**
 * Checks for members that are starting, waiting, joining, repairing or restoring, and reports which of them are stuck.
 * An activity is what an etcd-ts member reports that it is doing while it starts or repairs itself
 * (member-activity.ts).
 */
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { Activity } from "../../../base/member-activity.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { withLead } from "../../../base/remedy/problem.ts";
import { checkVolume, finishRestore } from "../../../base/remedy/procedures.ts";
import { reading } from "../../../base/text/printed-command.ts";
import {
  isServing,
  isStuck,
  movedMembersSteps,
  nameOf,
  peerCertificateStep,
  responding,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { isResponding, type Survey } from "../survey.ts";
import { busyMembers, lostMajority, restoreSteps, SEE_MAJORITY_LOST } from "./lost-majority.ts";

const START_OTHERS = "Start the members that are down, and read the log of any that exits again.";
const IF_LOST = 'If they are lost for good, follow "Most members are lost" in the runbook.';

const VERBS: Readonly<Record<Activity["kind"], string>> = {
  starting: "starting",
  waiting: "waiting for other members",
  joining: "joining the cluster",
  repairing: "repairing itself",
  restoring: "restoring its data",
};

interface Subject {
  readonly id?: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly activity: Activity;
  readonly isStuck: boolean;
}

export function* checkActivity(survey: Survey, etcdctl: Etcdctl): Results {
  // Members that are catching up or responding are covered by the lag and damage checks.
  const listed = survey.members.flatMap((member) =>
    member.activity === undefined || member.catchUp !== undefined || isResponding(member)
      ? []
      : {
          id: member.id,
          name: nameOf(member),
          peerUrls: member.peerUrls,
          activity: member.activity,
          isStuck: isStuck(member),
        },
  );
  const unlisted = (survey.unlisted ?? []).map((each) => ({ ...each, isStuck: isStuck(each) }));
  for (const subject of [...listed, ...unlisted]) yield findingOf(survey, subject, etcdctl);
}

/** Returns evidence lines for an activity: its current step, and what is blocking that step. */
export function activityEvidence({ step, stepSeconds, obstacle, blockedSeconds = 0 }: Activity): string[] {
  const since = (seconds: number): string => goDurationTextMs(Math.ceil(seconds) * 1000);
  return [
    `${step} (${since(stepSeconds)} so far)`,
    ...(obstacle === undefined ? [] : [`held up for ${since(blockedSeconds)}: ${obstacle}`]),
  ];
}

function findingOf(survey: Survey, subject: Subject, etcdctl: Etcdctl): Finding {
  const { id, name, activity, isStuck } = subject;
  const { kind, clusterId = survey.clusterId } = activity;
  const evidence = [...activityEvidence(activity), "it does not serve clients yet"];
  if (hasQuorum(survey) && survey.clusterId !== undefined && clusterId !== survey.clusterId)
    return {
      code: "foreign-member",
      severity: "critical",
      ...(id !== undefined && { memberId: id }),
      summary: `member ${name} runs on the data of another cluster`,
      evidence: [`its cluster is ${clusterId}, and that of the members that serve is ${survey.clusterId}`, ...evidence],
      remedy: [
        ...withLead("Waiting does not help. If the others were restored or recovered without it,", finishRestore()),
        {
          text: 'Otherwise check its --data-dir, or keep its data and replace it: see "One member is lost" in the runbook.',
        },
      ],
    };
  return {
    code: isStuck ? "member-stuck" : `member-${kind}`,
    severity: responding(survey).length === 0 ? "critical" : "warning",
    ...(id !== undefined && { memberId: id }),
    summary: `member ${name} is ${VERBS[kind]}${isStuck ? ", but makes no progress" : ""}`,
    evidence,
    remedy: remedyOf(survey, subject, etcdctl),
  };
}

function hasQuorum(survey: Survey): boolean {
  return responding(survey).some(isServing);
}

/**
 * Chooses the remedy, trying the most specific case first. The choice hardly depends on how long a step has taken,
 * because a crash-looping member resets that time at each start.
 */
function remedyOf(survey: Survey, subject: Subject, etcdctl: Etcdctl): Step[] {
  const url = responding(survey).length === 0 ? survey.busyEndpoints?.[0] : undefined;
  const follow = (text: string): Step => ({
    text: `${text} Follow the progress with:`,
    command: reading`${etcdctl(url ?? workingEndpoint(survey))} doctor --skip-hashes`,
  });
  const { kind, obstacle, nextStep, data } = subject.activity;
  const isServed = hasQuorum(survey);
  const all = busyMembers(survey);
  if (lostMajority(survey).length > 0) return [SEE_MAJORITY_LOST];
  if (kind === "waiting" && !isServed && all.some(({ activity }) => activity.kind === "restoring"))
    return [follow("Other members are still restoring. Wait, and restart none of them.")];
  if (nextStep !== undefined)
    return [...(isServed ? [] : [{ text: START_OTHERS }]), follow(`Its own advice: ${nextStep}.`)];
  const restored = all.filter(({ activity }) => activity.data === "restored").map(({ name }) => name);
  if (!isServed && restored.length > 0 && (data === "none" || data === "stored") && obstacle !== undefined)
    return withLead(
      `It cannot start with what was restored on ${restored.join(", ")}. If you are restoring the cluster,`,
      finishRestore(),
    ).map(({ text }) => follow(text));
  if (kind === "waiting" && isServed) {
    const path = data === "none" ? "the URLs that it dials" : "their peer URLs";
    return [
      follow(
        `The others have a quorum. If this lasts, read its log, and check its path to ${path}, and its certificates.`,
      ),
    ];
  }
  if (kind === "waiting") return waitingSteps(survey, subject, follow, etcdctl);
  if (!isServed && (kind === "joining" || obstacle !== undefined))
    return [follow(`It needs other members, and none serves. ${START_OTHERS}`), { text: IF_LOST }];
  if (subject.isStuck)
    return [follow("Its log has the details. Fix what holds it up: it keeps trying, and then goes on by itself.")];
  if (obstacle !== undefined)
    return [follow("It keeps trying, so restart no member. If the obstacle stays, its log has the details.")];
  if (isServed || kind === "restoring")
    return [follow("It needs no help. Wait, and restart no member until it serves.")];
  return [follow("Let it finish this step. If the step keeps beginning again, it is exiting in a loop: read its log.")];
}

function waitingSteps(survey: Survey, own: Subject, follow: (text: string) => Step, etcdctl: Etcdctl): Step[] {
  const start = follow(`Leave it running. ${START_OTHERS} If they run, check the network between them.`);
  const usesTls = own.peerUrls.some((url) => url.startsWith("https:"));
  const mayHaveMoved = survey.endpoints.some(({ activities }) => activities?.[0]?.isRestarted === true);
  // If no member has data, doctor cannot tell a new cluster from one that has lost all its data.
  const isAllEmpty =
    responding(survey).length === 0 && busyMembers(survey).every(({ activity }) => activity.data === "none");
  const check = withLead("No member that responds has data. Unless this is a new cluster,", checkVolume("--data-dir"));
  return [
    ...(isAllEmpty ? check : []),
    start,
    ...(isAllEmpty ? restoreSteps(survey, "If the cluster has run before, and no member has data left,") : []),
    ...(usesTls ? [peerCertificateStep(etcdctl)] : []),
    ...(mayHaveMoved ? movedMembersSteps("") : []),
  ];
}
