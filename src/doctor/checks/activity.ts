/** Members that start, wait, join, repair or restore by themselves, and those among them that are stuck. */
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import type { Activity } from "../../base/member-activity.ts";
import { reading } from "../../base/text/printed-command.ts";
import {
  isServing,
  isStuck,
  movedMembersStep,
  nameOf,
  peerCertificateStep,
  responding,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results, Step } from "../finding.ts";
import { isResponding, type Survey } from "../survey.ts";

/** Shorter obstacles are ordinary: etcd refuses a change of the members for 5 s after one has connected. */
const MENTION_SECONDS = 10;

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
  // The checks of lag and of damage speak for the others.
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

/** The step, and what it waits for. */
export function activityEvidence({ kind, step, stepSeconds, obstacle, blockedSeconds = 0 }: Activity): string[] {
  const since = (seconds: number): string => goDurationTextMs(Math.ceil(seconds) * 1000);
  const isMentioned = obstacle !== undefined && (kind === "waiting" || blockedSeconds >= MENTION_SECONDS);
  return [
    `${step} (${since(stepSeconds)} so far)`,
    ...(isMentioned ? [`held up for ${since(blockedSeconds)}: ${obstacle}`] : []),
  ];
}

function findingOf(survey: Survey, subject: Subject, etcdctl: Etcdctl): Finding {
  const { id, name, activity, isStuck } = subject;
  const url = responding(survey).length === 0 ? survey.busyEndpoints?.[0] : undefined;
  const follow = (text: string): Step => ({
    text: `${text} Follow the progress with:`,
    command: reading`${etcdctl(url ?? workingEndpoint(survey))} doctor --skip-hashes`,
  });
  const { kind } = activity;
  return {
    code: isStuck ? "member-stuck" : `member-${kind}`,
    severity: responding(survey).length === 0 ? "critical" : "warning",
    ...(id !== undefined && { memberId: id }),
    summary: `member ${name} is ${VERBS[kind]}${isStuck ? ", but makes no progress" : ""}`,
    evidence: [...activityEvidence(activity), "it does not serve clients yet"],
    remedy: isStuck
      ? [follow("Its log has the details. Fix what holds it up: it keeps trying, and then goes on by itself.")]
      : kind === "waiting"
        ? waitingSteps(survey, subject, follow, etcdctl)
        : [follow("It needs no help. Wait, and restart no member until it serves.")],
  };
}

function waitingSteps(survey: Survey, own: Subject, follow: (text: string) => Step, etcdctl: Etcdctl): Step[] {
  if (responding(survey).some(isServing))
    return [
      follow("The others have a quorum. If this lasts, check its path to their peer URLs, and its certificates."),
    ];
  const others = [...survey.members, ...(survey.unlisted ?? [])].flatMap(({ activity }) => activity ?? []);
  if (others.some(({ kind }) => kind === "restoring"))
    return [follow("Other members are still restoring. Wait, and restart none of them.")];
  const start = follow(
    "Leave it running, and start the members that it waits for. If they run, check the network between them.",
  );
  const usesTls = own.peerUrls.some((url) => url.startsWith("https:"));
  const mayHaveMoved = survey.endpoints.some(({ activities }) => activities?.[0]?.isRestarted === true);
  return [start, ...(usesTls ? [peerCertificateStep(etcdctl)] : []), ...(mayHaveMoved ? [movedMembersStep("")] : [])];
}
