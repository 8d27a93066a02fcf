/**
 * Reports the members that the cluster itself finds sick right now. Every etcd-ts member names its peers too, so this
 * works even if the sick member does not respond.
 */
import type { Step } from "../../../base/remedy/problem.ts";
import { reading } from "../../../base/text/printed-command.ts";
import { isConnected, nameOf, namesOf, responding, witnessesOf } from "../cluster-facts.ts";
import type { Results } from "../finding.ts";
import { isResponding, type RespondingMember, type Survey } from "../survey.ts";

interface Sickness {
  readonly text: string;
  readonly step: Step;
  /** True if another check reports this, in more detail, for a member that responds. */
  readonly isSelfReported?: boolean;
}

const DISK_LOAD: Step = { text: "To see the load on its disks, run there:", command: reading`iostat -dx 1 5` };
const READ_LOG: Step = { text: "Its log names the files and the next step." };

/** By the `cause` label of `etcd_ts_member_sick`, gravest first. */
const SICKNESSES: Readonly<Record<string, Sickness>> = {
  "files-missing": { text: "its files were removed or moved", step: READ_LOG, isSelfReported: true },
  "disk-full": { text: "its disk is full", step: { text: "Free space on its disk." }, isSelfReported: true },
  "wal-stalled": { text: "the disk of its WAL has stalled", step: DISK_LOAD },
  "database-stalled": { text: "the disk of its database has stalled", step: DISK_LOAD },
  "data-differs": { text: "its data differs from the majority's", step: READ_LOG, isSelfReported: true },
  "disk-damaged": { text: "its disk is damaged", step: READ_LOG, isSelfReported: true },
  "cpu-starved": {
    text: "it is starved of CPU",
    step: { text: "Raise its CPU limit. To see what else uses the CPU, run there:", command: reading`top -b -n 1` },
  },
  "network-slow": {
    text: "its network is slow or loses packets",
    step: {
      text: "To see the delay and the loss, run this on another member:",
      command: reading`ping -c 10 PEER_HOST`,
    },
  },
  "disk-slow": { text: "its disk is much slower than the others'", step: DISK_LOAD },
  "link-cut": {
    text: "its link to another member is cut",
    step: { text: "Check the routes and firewalls between the peer URLs of the members that have this finding." },
  },
};

export function* checkSickness(survey: Survey): Results {
  for (const member of survey.members)
    for (const [cause, { text, step, isSelfReported }] of Object.entries(SICKNESSES)) {
      const witnesses = witnessesOf(survey, { id: member.id, cause });
      if (witnesses.length === 0) continue;
      if (!(isResponding(member) && (isSelfReported || (cause === "link-cut" && isDisconnected(survey, member)))))
        yield {
          code: "member-sick",
          severity: "warning",
          memberId: member.id,
          summary: `member ${nameOf(member)} is sick: ${text}`,
          evidence: [`reported by ${namesOf(witnesses)} as ${cause}`],
          remedy: [step],
        };
      break;
    }
}

/** Describes the gravest cause for which any member names this one as sick, if there is one. */
export function sicknessText(survey: Survey, { id }: { readonly id: string }): string | undefined {
  return Object.entries(SICKNESSES).find(([cause]) => witnessesOf(survey, { id, cause }).length > 0)?.[1].text;
}

/** True if the finding `peers-disconnected` names the member. */
function isDisconnected(survey: Survey, member: RespondingMember): boolean {
  return responding(survey).some(
    (peer) => peer !== member && isConnected(member, peer) === false && isConnected(peer, member) === false,
  );
}
