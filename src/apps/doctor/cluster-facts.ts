/**
 * Facts derived from a survey, and remedy steps, that several checks share. A survey is everything that doctor observed
 * about a cluster (survey.ts).
 */

import { DIFFERS_PREFIX, reportedDamage } from "../../base/errors/damage-refusal.ts";
import type { Step } from "../../base/remedy/problem.ts";
import { withLead } from "../../base/remedy/problem.ts";
import { recoverMovedCluster, replaceMember } from "../../base/remedy/procedures.ts";
import { changing, reading } from "../../base/text/printed-command.ts";
import type { Etcdctl } from "./finding.ts";
import { activeLabels, type Labels, type Metrics, metricValue } from "./metrics.ts";
import {
  type EndpointSurvey,
  isResponding,
  type MemberSurvey,
  ownUrls,
  type RespondingMember,
  type Survey,
} from "./survey.ts";

export interface Quorum {
  readonly voters: number;
  readonly needed: number;
  readonly available: number;
  /** How many more voters may fail. */
  readonly tolerance: number;
}

export function nameOf(member: MemberSurvey): string {
  return member.name || member.id;
}

export function namesOf(members: readonly MemberSurvey[]): string {
  return members.map(nameOf).join(", ");
}

export function responding(survey: Survey): RespondingMember[] {
  return survey.members.filter(isResponding);
}

/**
 * True if the member has never started. A member publishes its client URLs at its first start. The name is no
 * indicator, because founding members have one before that.
 */
export function isUnstarted(member: MemberSurvey): boolean {
  return member.clientUrls.length === 0 && !isResponding(member);
}

/**
 * Returns the given endpoint at which a member that has never started in this cluster runs on another cluster's data,
 * under its name or peer URL.
 */
export function strayEndpoint(survey: Survey, member: MemberSurvey): EndpointSurvey | undefined {
  if (!isUnstarted(member)) return undefined;
  return survey.endpoints.find(({ state, list }) => {
    const isOther = state?.clusterId !== undefined && state.clusterId !== survey.clusterId;
    const self = isOther && list.ok ? list.value.find(({ id }) => id === state.id) : undefined;
    return (
      self !== undefined && (self.name === member.name || self.peerUrls.some((url) => member.peerUrls.includes(url)))
    );
  });
}

/** True if other members also advertise each client URL of the member, as behind a load balancer. */
export function hasOnlySharedUrls({ members }: Survey, member: MemberSurvey): boolean {
  return member.clientUrls.length > 0 && ownUrls(member, members).length === 0;
}

/**
 * True if the leader is bringing the member up to date. That explains why the member is not serving, and a restart
 * would only delay it.
 */
export function isCatchingUp({ catchUp }: MemberSurvey): boolean {
  return catchUp !== undefined && catchUp.problem !== "stalled";
}

/** A join or repair that has been blocked for this long needs an operator. */
const STUCK_SECONDS = 30;

/**
 * True if the member's join or repair has been blocked for too long. A member that waits for other members is not
 * stuck.
 */
export function isStuck({
  activity,
  isBehind,
  catchUp,
}: Pick<MemberSurvey, "activity" | "isBehind" | "catchUp">): boolean {
  if (activity === undefined || activity.kind === "waiting") return false;
  if (catchUp !== undefined) return catchUp.problem === "stalled";
  return (isBehind === true ? activity.stepSeconds : (activity.blockedSeconds ?? 0)) >= STUCK_SECONDS;
}

/**
 * Returns whether the member runs etcd or etcd-ts, or undefined if unknown. The version is no indicator, because
 * etcd-ts reports the etcd version that it is compatible with.
 */
export function productOf(member: MemberSurvey): { name: "etcd" | "etcd-ts"; release: string | undefined } | undefined {
  const metrics = isResponding(member) ? metricsOf(member) : undefined;
  const release = member.release ?? (metrics && activeLabels(metrics, "etcd_ts_build_info")[0]?.version);
  if (release !== undefined) return { name: "etcd-ts", release };
  return metrics?.has("go_info") === true ? { name: "etcd", release } : undefined;
}

export function metricsOf({ endpoint }: RespondingMember): Metrics | undefined {
  return endpoint.metrics.ok ? endpoint.metrics.value : undefined;
}

export function isStockEtcd(member: RespondingMember): boolean {
  return productOf(member)?.name === "etcd";
}

/** True for a standby, which is a read-only cluster of one member. False for a Raft follower. */
export function isStandby({ endpoint }: MemberSurvey): boolean {
  return endpoint?.follow !== undefined;
}

/** Returns the damage that a member has detected on its disk, from its Status response or else from its metrics. */
export function damageOf(member: RespondingMember): string[] {
  const reported = member.state.errors.flatMap((text) => reportedDamage(text) ?? []);
  if (reported.length > 0) return reported;
  const parts = activeLabels(metricsOf(member) ?? new Map(), "etcd_ts_disk_damaged");
  return parts.map(({ part }) => `etcd_ts_disk_damaged is set for its ${part}`);
}

/** True if the member refuses all requests for its data, including snapshots, because that data differs. */
export function reportsDifference(member: RespondingMember): boolean {
  return member.state.errors.some((text) => text.startsWith(DIFFERS_PREFIX));
}

/** Returns whether `from` reports a peer connection to `to`, or undefined if the metrics of `from` are unavailable. */
export function isConnected(from: RespondingMember, to: MemberSurvey): boolean | undefined {
  if (to.isHeardByLeader === false) return false;
  const metrics = metricsOf(from);
  return metrics && (metricValue(metrics, "etcd_network_active_peers", { Remote: to.id }) ?? 0) > 0;
}

/** True if the port accepts connections, but the Status request timed out. */
export function isHung({ port, statusFailure }: EndpointSurvey): boolean {
  return port.isOpen && statusFailure?.kind === "timeout";
}

export function isServing({ state, endpoint }: RespondingMember): boolean {
  // A CORRUPT alarm makes reads fail although Raft works, so a failed read is ignored while it is raised.
  const isFenced = state.alarms.some(({ type }) => type === "CORRUPT");
  return state.hasLeader && (endpoint.readFailure === undefined || isFenced);
}

/** Returns the leader's ID according to the serving members. The leader itself may be unreachable from this machine. */
export function leaderIdOf(survey: Survey): string | undefined {
  const serving = responding(survey).filter(isServing);
  return serving.find(({ state }) => state.isLeader)?.id ?? serving.find(({ state }) => state.leaderId)?.state.leaderId;
}

/** Returns the members that name this member as sick, with this cause. */
export function witnessesOf(survey: Survey, { id, cause }: { id: string; cause: string }): RespondingMember[] {
  return responding(survey).filter((witness) =>
    activeLabels(metricsOf(witness) ?? new Map(), "etcd_ts_member_sick").some(
      (labels) => labels.member === id && labels.cause === cause,
    ),
  );
}

/** True if the member's WAL has stalled. It may still serve, but it acknowledges no write. */
export function isStalled(survey: Survey, { id }: MemberSurvey): boolean {
  return witnessesOf(survey, { id, cause: "wal-stalled" }).length > 0;
}

/**
 * True if the member takes part in Raft with the cluster's data. For a member that this machine cannot reach, its
 * peers' metrics decide.
 */
export function isAvailable(survey: Survey, member: MemberSurvey): boolean {
  if (isStalled(survey, member)) return false;
  if (isResponding(member)) return isServing(member) && !reportsDifference(member);
  if (member.endpoint === undefined || (isHung(member.endpoint) && !hasOnlySharedUrls(survey, member))) return false;
  // A lagging member is unavailable even if connected: it cannot acknowledge a new entry until it has the older ones.
  if (member.isBehind === true || member.catchUp !== undefined) return false;
  const serving = responding(survey).filter(isServing);
  // A stock etcd follower stays connected to a frozen member even after the leader has lost contact with that member.
  // In that case, do not count such a follower's connection.
  const isLost = serving.some((peer) => peer.state.isLeader && isConnected(peer, member) === false);
  return serving.some(
    (peer) => !(isLost && isStockEtcd(peer)) && (isConnected(peer, member) ?? peer.state.leaderId === member.id),
  );
}

/**
 * True if doctor cannot tell whether the member is up. With a port-forward or a shared client URL, a missing response
 * proves nothing, and only the peers' metrics show which members are up.
 */
export function isAvailabilityUnknown(survey: Survey, member: MemberSurvey): boolean {
  if (member.activity !== undefined) return false;
  if (!survey.isForwarded && !hasOnlySharedUrls(survey, member)) return false;
  if (isResponding(member) || isUnstarted(member) || isAvailable(survey, member)) return false;
  return responding(survey).every((peer) => metricsOf(peer) === undefined);
}

/**
 * True if the member counts as available only because stock etcd is connected to it. Stock etcd also stays connected to
 * a frozen member.
 */
export function mayBeFrozen(survey: Survey, member: MemberSurvey): boolean {
  if (isResponding(member) || member.isHeardByLeader || member.id === leaderIdOf(survey)) return false;
  const witnesses = responding(survey).filter((peer) => isConnected(peer, member));
  return isAvailable(survey, member) && witnesses.every(isStockEtcd);
}

/** Explains why a member that did not respond was not checked. */
export function notCheckedReason(survey: Survey, member: MemberSurvey): string {
  if (isCatchingUp(member)) return `${nameOf(member)} is catching up`;
  if (member.activity !== undefined) return `${nameOf(member)} is ${member.activity.kind}`;
  if (isAvailable(survey, member)) return `${nameOf(member)} is up, but not reachable from here`;
  return `${nameOf(member)} ${isAvailabilityUnknown(survey, member) ? "is not reachable from here" : "did not respond"}`;
}

export function quorumOf(survey: Survey): Quorum | undefined {
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  if (!survey.hasMemberList || voters.some((member) => isAvailabilityUnknown(survey, member))) return undefined;
  const needed = Math.floor(voters.length / 2) + 1;
  const available = voters.filter((member) => isAvailable(survey, member)).length;
  return { voters: voters.length, needed, available, tolerance: Math.max(0, available - needed) };
}

/** Picks an endpoint for cluster-wide commands, preferring an undamaged voter that is serving. */
export function workingEndpoint(survey: Survey, except?: MemberSurvey): string {
  const voters = responding(survey).filter((member) => !member.isLearner && member !== except);
  const intact = voters.filter((member) => damageOf(member).length === 0);
  return ((intact.find(isServing) ?? voters.find(isServing) ?? voters[0])?.endpoint ?? survey.endpoints[0]!).url;
}

/** Returns the IDs of the members for which an alarm of this type is raised. */
export function alarmedIds(survey: Survey, type: "NOSPACE" | "CORRUPT"): string[] {
  const alarms = responding(survey).flatMap(({ state }) => state.alarms);
  return [...new Set(alarms.filter((alarm) => alarm.type === type).map(({ memberId }) => memberId))];
}

/**
 * Returns the step that clears NOSPACE, or a warning not to if CORRUPT is also raised. `alarm disarm` clears every
 * alarm, and a member would serve wrong data without its CORRUPT alarm.
 */
export function clearNoSpaceStep(survey: Survey, etcdctl: Etcdctl, text: string): Step {
  if (alarmedIds(survey, "CORRUPT").length > 0)
    return {
      text: "Do not clear the alarm yet: that would clear CORRUPT too. Follow the steps of alarm-corrupt first.",
    };
  return { text, command: changing`${etcdctl(workingEndpoint(survey))} alarm disarm` };
}

/**
 * Returns a timestamped snapshot file name. `snapshot save` overwrites existing files, and an earlier snapshot may be
 * the only good copy.
 */
export function snapshotName({ atMs }: Survey, subject: string): string {
  return `${subject}-${new Date(atMs).toISOString().replace(/[-:]|\.\d+/g, "")}.db`;
}

/** Returns the step that saves a snapshot. `etcdctl` is the start of a command for the endpoint that has the data. */
export function saveStep(
  survey: Survey,
  { subject, name }: { readonly subject: string; readonly name: string },
  etcdctl: readonly string[],
): Step {
  return {
    text: `Save the data of ${name}:`,
    command: changing`${etcdctl} snapshot save ${snapshotName(survey, subject)}`,
  };
}

/**
 * True if the member can be replaced. A replacement removes the stopped member and adds a new one, and the other voters
 * must be able to commit both changes without it.
 */
export function isReplaceable(survey: Survey, member: MemberSurvey): boolean {
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  const others = voters.filter((other) => other !== member && isAvailable(survey, other));
  const isDown = !isResponding(member) && !isAvailable(survey, member) && !isAvailabilityUnknown(survey, member);
  // If the cluster is serving while the member is down, the other voters have a quorum, even if doctor did not see them
  // all.
  const servesWithout = isDown && responding(survey).some(isServing);
  return survey.hasMemberList && (servesWithout || others.length > voters.length / 2);
}

/**
 * Returns the steps that replace a member, or advises against a replacement that cannot work. `lead` starts the
 * sentence, for example "If its data is lost,".
 */
export function replaceSteps(survey: Survey, member: MemberSurvey, lead: string): Step[] {
  if (!isReplaceable(survey, member))
    return [
      {
        text:
          `Do not stop or empty ${nameOf(member)}: a replacement needs a quorum of the other voters, and none was seen. ` +
          "Bring back those that are down, or add a third voter to two. Then run doctor again.",
      },
    ];
  const url = workingEndpoint(survey, member);
  const isTls = survey.endpoints.some((endpoint) => endpoint.url === url && endpoint.port.isTls);
  const given = /^(https?|unixs?):/.test(url) ? url : `${isTls ? "https" : "http"}://${url}`;
  // The new member cannot use this machine's port-forward, so it needs the advertised URL.
  const advertised = responding(survey).find(({ endpoint }) => endpoint.url === url)?.clientUrls[0];
  const join = survey.isForwarded ? (advertised ?? given) : given;
  const isAuto = rejoinsByItself(survey, member);
  return withLead(lead, replaceMember(member, { urls: [join], credentials: joinCredentials(survey, isTls), isAuto }));
}

/**
 * True if the member rejoins automatically from an empty data directory. A member that is down is assumed to be
 * configured like the responding members.
 */
function rejoinsByItself(survey: Survey, member: MemberSurvey): boolean {
  return (isResponding(member) ? [member] : responding(survey)).every(
    (each) =>
      each.endpoint.activities?.[0]?.isAuto === true &&
      rejoinRisk(each, "credentials") !== true &&
      rejoinRisk(each, "client-urls") !== true,
  );
}

/**
 * Returns whether `reason` would prevent the member from rejoining. Undefined if the member does not report this,
 * because it is stock etcd or does not join automatically.
 */
export function rejoinRisk(member: RespondingMember, reason: string): boolean | undefined {
  const metrics = metricsOf(member);
  const value = metrics && metricValue(metrics, "etcd_ts_maintenance_rejoin_risk", { reason });
  return value === undefined ? undefined : value > 0;
}

/**
 * Returns metric labels that say how the member can log in with the root role. Empty if authentication is off, and for
 * stock etcd.
 */
export function rootLoginOf(member: RespondingMember): Partial<Labels> {
  return activeLabels(metricsOf(member) ?? new Map(), "etcd_ts_maintenance_root_login")[0] ?? {};
}

/**
 * Returns the extra credential flags that a join needs. The lost member is assumed to have the same flags as the
 * surviving members.
 */
function joinCredentials(survey: Survey, isTls: boolean): string[] {
  const members = responding(survey);
  const canJoin = (member: RespondingMember): boolean =>
    rejoinRisk(member, "credentials") === false && rejoinRisk(member, "client-urls") === false;
  if (members.every(canJoin)) return [];
  const { hasLogin = false, skipsVerification = false } = survey.access ?? {};
  const tls = isTls && skipsVerification ? ["--join-insecure-skip-tls-verify"] : [];
  const reported = members.flatMap(
    (member) => metricValue(metricsOf(member) ?? new Map(), "etcd_ts_maintenance_join_needs_root") ?? [],
  );
  const isDenied = members.some(({ endpoint }) => !endpoint.list.ok && endpoint.list.kind === "denied");
  if (!(reported.length > 0 ? reported.includes(1) : hasLogin || isDenied)) return tls;
  const method = members.map((member) => rootLoginOf(member).method).find(Boolean);
  if (method === "other-user") return [...tls, "--join-user=USER", "--join-password-file=PASSWORD_FILE"];
  // If doctor got access over TLS without a login, its client certificate identifies a user. So assume that a join also
  // needs a certificate instead of a password.
  if (method?.startsWith("certificate") || (isTls && !hasLogin && !isDenied))
    return [...tls, "--join-cert=ROOT_CERT_FILE", "--join-key=ROOT_KEY_FILE"];
  return [...tls, "--join-user=root", "--join-password-file=PASSWORD_FILE"];
}

/**
 * Returns a step that checks a peer certificate. The URL is a placeholder, because the peer URLs are unknown without a
 * member list. A peer port presents its certificate even without a quorum.
 */
export function peerCertificateStep(etcdctl: Etcdctl): Step {
  return {
    text: "If the members use TLS, an expired peer certificate prevents a quorum. To check that of a member:",
    command: reading`${etcdctl("PEER_URL")} doctor`,
  };
}

export function movedMembersSteps(name: string): Step[] {
  const steps = recoverMovedCluster({ name, peerUrls: ["NEW_PEER_URL"] });
  return withLead("If most members have new peer URLs, they cannot form a quorum.", steps);
}
