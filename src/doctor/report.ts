/** Runs all checks on a survey. The report is plain data that `JSON.stringify` accepts. */

import type { CatchUp } from "../base/catch-up.ts";
import type { Activity } from "../base/member-activity.ts";
import type { ServerOptions } from "../base/text/settings-form.ts";
import type { FollowStatus } from "../proto/follow-methods.ts";
import { checkActivity } from "./checks/activity.ts";
import { checkHashes, checkVersions } from "./checks/agreement.ts";
import { checkLag, checkQuorum, checkUnstarted } from "./checks/consensus.ts";
import { checkDamage } from "./checks/damage.ts";
import { checkBackup, checkCertificates } from "./checks/expiry.ts";
import { checkFollow, isTakingSnapshot, lacksCopy } from "./checks/follow.ts";
import { checkDisks, checkPeerLatency } from "./checks/latency.ts";
import { checkLostMajority } from "./checks/lost-majority.ts";
import { checkMemory } from "./checks/memory.ts";
import { checkPeerAccess } from "./checks/peer-access.ts";
import { checkPeers } from "./checks/peers.ts";
import { checkReachability } from "./checks/reachability.ts";
import { checkRejoin } from "./checks/rejoin.ts";
import { checkAlarms, checkSpace } from "./checks/storage.ts";
import {
  isAvailabilityUnknown,
  isAvailable,
  isFollower,
  isStuck,
  isUnstarted,
  leaderIdOf,
  productOf,
  type Quorum,
  quorumOf,
  responding,
  silenceOf,
} from "./cluster-facts.ts";
import type { Check, Etcdctl, Finding, Results, Severity } from "./finding.ts";
import { inMembersForm } from "./remedy-form.ts";
import {
  isResponding,
  type ListedMember,
  type MemberState,
  type MemberSurvey,
  type Survey,
  type UnlistedMember,
} from "./survey.ts";

export interface MemberReport extends ListedMember {
  readonly role: "leader" | "follower" | "learner" | "leaderless" | "unreachable" | "unstarted";
  /** Whether it takes part in Raft, even if it is unreachable from here. Undefined if nothing shows that. */
  readonly isAvailable?: boolean | undefined;
  readonly endpoint: string | undefined;
  readonly lagEntries: number | undefined;
  readonly state: MemberState | undefined;
  readonly catchUp?: CatchUp;
  /** Absent if nothing shows it. */
  readonly product?: "etcd" | "etcd-ts";
  /** Of etcd-ts. 0.4.0 and earlier do not report it. */
  readonly release?: string;
  /** Only while it starts or repairs itself. */
  readonly activity?: ReportedActivity;
  /** Only for a member with --follow. */
  readonly follow?: FollowStatus;
}

export interface ReportedActivity extends Activity {
  readonly isStuck: boolean;
}

export interface CheckReport {
  readonly name: string;
  /** `incomplete`: no finding, but all or a part of the check could not run. */
  readonly status: "passed" | "failed" | "incomplete";
  readonly skipped: readonly string[];
  /** Absent if there are none. */
  readonly notes?: readonly string[];
}

export interface Report {
  readonly status: Severity | "healthy";
  readonly clusterId: string | undefined;
  readonly leaderId?: string | undefined;
  readonly quorum: Quorum | undefined;
  readonly members: readonly MemberReport[];
  /** Absent if there are none. */
  readonly unlisted?: readonly (UnlistedMember & { readonly activity: ReportedActivity })[];
  /** Critical ones first. */
  readonly findings: readonly (Finding & { readonly check: string })[];
  readonly checks: readonly CheckReport[];
}

const CHECKS: Readonly<Record<string, Check>> = {
  reachability: function* (survey, etcdctl): Results {
    yield* checkActivity(survey, etcdctl);
    yield* checkReachability(survey, etcdctl);
  },
  *quorum(survey, etcdctl) {
    yield* checkLostMajority(survey);
    yield* needsOneMember(checkQuorum)(survey, etcdctl);
  },
  membership: needsOneMember(checkUnstarted),
  "peer-urls": needsEachMember(checkPeers),
  rejoin: needsEachMember(checkRejoin),
  lag: needsEachMember(checkLag),
  alarms: needsOneMember(checkAlarms),
  damage: needsEachMember(checkDamage),
  space: needsEachMember(checkSpace),
  memory: needsEachMember(checkMemory),
  hashes: needsEachMember(checkHashes),
  "disk-latency": needsEachMember(checkDisks),
  "peer-latency": needsEachMember(checkPeerLatency),
  *certificates(survey) {
    yield* checkCertificates(survey);
    yield* checkPeerAccess(survey);
  },
  versions: needsEachMember(checkVersions),
  backup: checkBackup,
};

const CHECKS_WITHOUT_COPY = ["follow", "reachability", "damage", "memory", "certificates"];

/** Causes come before their effects. An invalid certificate causes failed handshakes and lost quorums. */
const FIRST = ["certificate-invalid", "majority-lost"];
/** A recovery stops all members, and a damaged one may have the last copy of the data only while it runs. */
const FIRST_WITHOUT_QUORUM = ["disk-damaged", ...FIRST];

const plainEtcdctl: Etcdctl = (url, user) => ["etcdctl", `--endpoints=${url}`, ...(user ? [`--user=${user}`] : [])];

/** With `options`, remedies name the server's options as each member was given them. Without, they name flags. */
export function diagnose(survey: Survey, etcdctl: Etcdctl = plainEtcdctl, options?: ServerOptions): Report {
  const formNotes = new Set<string>();
  const findings: (Finding & { check: string })[] = [];
  const applicable = responding(survey).some(isFollower) ? { follow: checkFollow, ...CHECKS } : CHECKS;
  const checks = Object.entries(applicable).map(([name, check]): CheckReport => {
    const reason = standbyReason(survey, name);
    const results = reason === undefined ? [...check(survey, etcdctl)] : [{ skipped: reason }];
    const found = results.filter((result) => "code" in result);
    const skipped = [...new Set(results.flatMap((result) => ("skipped" in result ? result.skipped : [])))];
    const notes = results.flatMap((result) => ("note" in result ? result.note : []));
    for (const plain of found) {
      const { finding, note } = options === undefined ? { finding: plain } : inMembersForm(survey, plain, options);
      findings.push({ check: name, ...finding });
      if (note === undefined || formNotes.has(note)) continue;
      formNotes.add(note);
      notes.push(note);
    }
    const status = found.length > 0 ? "failed" : skipped.length > 0 ? "incomplete" : "passed";
    return { name, status, skipped, ...(notes.length > 0 ? { notes } : {}) };
  });
  const first = findings.some(({ code }) => code === "no-quorum") ? FIRST_WITHOUT_QUORUM : FIRST;
  findings.sort((a, b) => urgency(b, first) - urgency(a, first));
  const unlisted = (survey.unlisted ?? []).map((each) => ({
    ...each,
    activity: { ...each.activity, isStuck: isStuck(each) },
  }));
  return {
    status: findings[0]?.severity ?? "healthy",
    clusterId: survey.clusterId,
    leaderId: leaderIdOf(survey),
    quorum: quorumOf(survey),
    members: survey.members.map((member) => memberReport(survey, member)),
    ...(unlisted.length > 0 && { unlisted }),
    findings,
    checks,
  };
}

/** Why a check says nothing about a standby now. It has no leader while it installs a snapshot. */
function standbyReason(survey: Survey, check: string): string | undefined {
  const members = responding(survey);
  if (members.some(lacksCopy) && !CHECKS_WITHOUT_COPY.includes(check)) return "the standby has no copy yet";
  return check === "quorum" && members.some(isTakingSnapshot) ? "the standby is taking a snapshot" : undefined;
}

function urgency({ code, severity }: Finding, first: readonly string[]): number {
  return first.includes(code) ? 1 + first.length - first.indexOf(code) : Number(severity === "critical");
}

function needsOneMember(check: Check): Check {
  return (survey, etcdctl) =>
    responding(survey).length === 0 ? [{ skipped: "no member responded" }] : check(survey, etcdctl);
}

function needsEachMember(check: Check): Check {
  return needsOneMember(function* (survey, etcdctl): Results {
    if (!survey.hasMemberList) yield { skipped: "the member list is unavailable" };
    for (const member of survey.members)
      if (!isResponding(member) && !isUnstarted(member)) yield { skipped: silenceOf(survey, member) };
    yield* check(survey, etcdctl);
  });
}

function memberReport(survey: Survey, member: MemberSurvey): MemberReport {
  const { id, name, isLearner, peerUrls, clientUrls, endpoint, lagEntries, state, activity } = member;
  const product = productOf(member);
  return {
    id,
    name,
    role: roleOf(member),
    isAvailable: isAvailabilityUnknown(survey, member) ? undefined : isAvailable(survey, member),
    isLearner,
    peerUrls,
    clientUrls,
    endpoint: endpoint?.url,
    lagEntries,
    state,
    ...(member.catchUp !== undefined && { catchUp: member.catchUp }),
    ...(product !== undefined && { product: product.name }),
    ...(product?.release !== undefined && { release: product.release }),
    ...(activity !== undefined && { activity: { ...activity, isStuck: isStuck(member) } }),
    ...(endpoint?.follow?.ok === true && { follow: endpoint.follow.value }),
  };
}

function roleOf(member: MemberSurvey): MemberReport["role"] {
  if (!isResponding(member)) return isUnstarted(member) ? "unstarted" : "unreachable";
  if (member.isLearner) return "learner";
  if (!member.state.hasLeader) return "leaderless";
  return member.state.isLeader ? "leader" : "follower";
}
