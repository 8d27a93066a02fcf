/**
 * Runs all checks on a survey (doctor's observations of a cluster, survey.ts). The report is plain data that
 * `JSON.stringify` accepts.
 */

import type { CatchUp } from "../../base/catch-up.ts";
import type { Activity } from "../../base/member-activity.ts";
import type { FollowStatus } from "../../base/proto/follow-methods.ts";
import { CONFIG_FILE_NOTE } from "../../base/text/settings-form.ts";
import { type Authority, authoritiesOf } from "./authorities.ts";
import { checkActivity } from "./checks/activity.ts";
import { checkHashes, checkVersions } from "./checks/agreement.ts";
import { checkLag, checkQuorum, checkUnstarted } from "./checks/consensus.ts";
import { checkDamage } from "./checks/damage.ts";
import { checkBackup, checkCertificates } from "./checks/expiry.ts";
import { checkFollow, isTakingSnapshot, lacksCopy } from "./checks/follow.ts";
import { checkIdentity } from "./checks/identity.ts";
import { checkDisks, checkPeerLatency } from "./checks/latency.ts";
import { checkLoad, hasLoad } from "./checks/load.ts";
import { checkLostMajority } from "./checks/lost-majority.ts";
import { checkMemory } from "./checks/memory.ts";
import { checkPeerAccess } from "./checks/peer-access.ts";
import { checkPeers } from "./checks/peers.ts";
import { checkReachability } from "./checks/reachability.ts";
import { checkRejoin } from "./checks/rejoin.ts";
import { checkSickness } from "./checks/sickness.ts";
import { checkAlarms, checkSpace } from "./checks/storage.ts";
import { checkTrust } from "./checks/trust.ts";
import {
  isAvailabilityUnknown,
  isAvailable,
  isStandby,
  isStuck,
  isUnstarted,
  leaderIdOf,
  metricsOf,
  notCheckedReason,
  productOf,
  type Quorum,
  quorumOf,
  responding,
} from "./cluster-facts.ts";
import type { Check, Etcdctl, Finding, Results, Severity } from "./finding.ts";
import { activeLabels } from "./metrics.ts";
import { withoutNeedlessRecovery } from "./recovery-guard.ts";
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
  /** Whether the member takes part in Raft, even if it is unreachable from this machine. Undefined if unknown. */
  readonly isAvailable?: boolean | undefined;
  readonly endpoint: string | undefined;
  readonly lagEntries: number | undefined;
  readonly state: MemberState | undefined;
  readonly catchUp?: CatchUp;
  /** The server that the member runs. Absent if unknown. */
  readonly product?: "etcd" | "etcd-ts";
  /** The etcd-ts release. */
  readonly release?: string;
  /** What the member is doing. Present only while it is starting or repairing itself. */
  readonly activity?: ReportedActivity;
  /** The replication status. Present only for a standby. */
  readonly follow?: FollowStatus;
}

export interface ReportedActivity extends Activity {
  readonly isStuck: boolean;
}

export interface CheckReport {
  readonly name: string;
  /** `incomplete` means that there is no finding, but all or part of the check could not run. */
  readonly status: "passed" | "failed" | "incomplete";
  readonly skipped: readonly string[];
  /** Informational messages. Absent if there are none. */
  readonly notes?: readonly string[];
}

export interface Report {
  readonly status: Severity | "healthy";
  readonly clusterId: string | undefined;
  readonly leaderId?: string | undefined;
  readonly quorum: Quorum | undefined;
  readonly members: readonly MemberReport[];
  /** Starting members that are not in the member list. Absent if there are none. */
  readonly unlisted?: readonly (UnlistedMember & { readonly activity: ReportedActivity })[];
  /** The CAs that the members' ports trust. Absent if none is known. */
  readonly authorities?: readonly Authority[];
  /** The findings, critical ones first. */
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
  membership: needsOneMember(function* (survey, etcdctl): Results {
    yield* checkIdentity(survey, etcdctl);
    yield* checkUnstarted(survey, etcdctl);
  }),
  "peer-urls": needsEachMember(checkPeers),
  rejoin: needsEachMember(checkRejoin),
  lag: needsEachMember(function* (survey, etcdctl): Results {
    yield* checkSickness(survey);
    yield* checkLag(survey, etcdctl);
  }),
  alarms: needsOneMember(checkAlarms),
  damage: needsEachMember(checkDamage),
  space: needsEachMember(checkSpace),
  memory: needsEachMember(checkMemory),
  load: needsEachMember(checkLoad),
  hashes: needsEachMember(checkHashes),
  "disk-latency": needsEachMember(checkDisks),
  "peer-latency": needsEachMember(checkPeerLatency),
  *certificates(survey) {
    yield* checkCertificates(survey);
    yield* checkTrust(survey);
    yield* checkPeerAccess(survey);
  },
  versions: needsEachMember(checkVersions),
  backup: checkBackup,
};

const CHECKS_WITHOUT_COPY = ["follow", "reachability", "damage", "memory", "certificates"];

/**
 * Codes of the findings to list first, so that causes come before their effects. For example, an invalid certificate
 * causes failed handshakes and a lost quorum.
 */
const FIRST = ["certificate-invalid", "certificate-rejected", "separate-clusters", "data-differs", "majority-lost"];
/**
 * Without a quorum, disk damage is listed first. A recovery stops all members, and a damaged member may hold the last
 * copy of the data only while it keeps running.
 */
const FIRST_WITHOUT_QUORUM = ["disk-damaged", ...FIRST];

const plainEtcdctl: Etcdctl = (url, user) => ["etcdctl", `--endpoints=${url}`, ...(user ? [`--user=${user}`] : [])];

/** Runs all checks. */
export function diagnose(survey: Survey, etcdctl: Etcdctl = plainEtcdctl): Report {
  const findings: (Finding & { check: string })[] = [];
  const applicable = responding(survey).some(isStandby) ? { follow: checkFollow, ...CHECKS } : CHECKS;
  const named = Object.entries(applicable).filter(([name]) => name !== "load" || hasLoad(survey));
  const checks = named.map(([name, check]): CheckReport => {
    const reason = standbyReason(survey, name);
    const results = reason === undefined ? [...check(survey, etcdctl)] : [{ skipped: reason }];
    const found = results.filter((result) => "code" in result);
    const skipped = [...new Set(results.flatMap((result) => ("skipped" in result ? result.skipped : [])))];
    const notes = results.flatMap((result) => ("note" in result ? result.note : []));
    if (needsConfigFileNote(survey, found) && !needsConfigFileNote(survey, findings)) notes.push(CONFIG_FILE_NOTE);
    findings.push(...found.map((finding) => withoutNeedlessRecovery(survey, { check: name, ...finding })));
    const status = found.length > 0 ? "failed" : skipped.length > 0 ? "incomplete" : "passed";
    return { name, status, skipped, ...(notes.length > 0 ? { notes } : {}) };
  });
  const first = findings.some(({ code }) => code === "no-quorum") ? FIRST_WITHOUT_QUORUM : FIRST;
  findings.sort((a, b) => urgency(b, first) - urgency(a, first));
  const unlisted = (survey.unlisted ?? []).map((each) => ({
    ...each,
    activity: { ...each.activity, isStuck: isStuck(each) },
  }));
  const authorities = authoritiesOf(survey);
  return {
    status: findings[0]?.severity ?? "healthy",
    clusterId: survey.clusterId,
    leaderId: leaderIdOf(survey),
    quorum: quorumOf(survey),
    members: survey.members.map((member) => memberReport(survey, member)),
    ...(unlisted.length > 0 && { unlisted }),
    ...(authorities.length > 0 && { authorities }),
    findings,
    checks,
  };
}

/**
 * Returns the reason to skip a check while a standby has not yet copied its source cluster's data, or is installing a
 * snapshot of it. A standby has no leader during the installation.
 */
function standbyReason(survey: Survey, check: string): string | undefined {
  const members = responding(survey);
  if (members.some(lacksCopy) && !CHECKS_WITHOUT_COPY.includes(check)) return "the standby has no copy yet";
  return check === "quorum" && members.some(isTakingSnapshot) ? "the standby is taking a snapshot" : undefined;
}

/** True if a remedy names flags for members that have a configuration file, or starts one that may have it. */
function needsConfigFileNote(survey: Survey, findings: readonly Finding[]): boolean {
  const forms = responding(survey)
    .flatMap((member) => activeLabels(metricsOf(member) ?? new Map(), "etcd_ts_maintenance_configured_by"))
    .map(({ form }) => form);
  const hasFile = forms.includes("file");
  return findings
    .flatMap(({ remedy }) => remedy)
    .some(({ text, command }) =>
      command?.[0] === "etcd" ? hasFile || forms.length === 0 : hasFile && text.includes("--"),
    );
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
      if (!isResponding(member) && !isUnstarted(member)) yield { skipped: notCheckedReason(survey, member) };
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
