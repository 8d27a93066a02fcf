/** Checks for members and endpoints that do not respond, or that belong to another cluster. */
import type { Step } from "../../../base/remedy/problem.ts";
import { reading } from "../../../base/text/printed-command.ts";
import { connectionAdvice } from "../../../wire/client/connection-advice.ts";
import {
  hasOnlySharedUrls,
  isAvailabilityUnknown,
  isAvailable,
  isCatchingUp,
  isConnected,
  isHung,
  isReplaceable,
  isServing,
  isStandby,
  movedMembersSteps,
  nameOf,
  namesOf,
  notCheckedReason,
  peerCertificateStep,
  replaceSteps,
  responding,
  saveStep,
  strayEndpoint,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { type EndpointSurvey, isResponding, type MemberSurvey, type Survey } from "../survey.ts";
import { separations } from "./identity.ts";

const USE_OTHER_ENDPOINTS: Step = {
  text: "If its process runs, it may be joining or repairing itself, with its client port closed. Do not restart it: give doctor the URLs of the other members.",
};

const LOG_FIRST = "If it was started, read its log first: it may be exiting in a loop, and the last line says why.";

export function* checkReachability(survey: Survey, etcdctl: Etcdctl): Results {
  yield* checkProxies(survey, etcdctl);
  yield* checkSharedUrls(survey, etcdctl);
  for (const member of survey.members) {
    if (isResponding(member) || member.endpoint === undefined || member.catchUp !== undefined) continue;
    if (member.activity !== undefined && !isForeign(survey, member.endpoint)) continue;
    const mayBeUp = isAvailable(survey, member) || isAvailabilityUnknown(survey, member);
    const isNamed = survey.endpoints.includes(member.endpoint);
    const isOutOfReach = survey.isForwarded && !isNamed && !member.endpoint.port.isOpen;
    if (mayBeUp && (isOutOfReach || isBehindSharedUrl(survey, member)))
      yield { skipped: notCheckedReason(survey, member) };
    else yield { ...unresponsiveMember(survey, member, member.endpoint, etcdctl), memberId: member.id };
  }
  // A member serves no clients until it has had a quorum, so an endpoint that hangs or drops connections may still be
  // starting.
  const mayBeStarting = (each: EndpointSurvey): boolean =>
    isHung(each) || each.connectionFailure?.behaviour === "drops";
  const unexplained = survey.endpoints.filter(({ url, isProxy }) => !isProxy && !survey.busyEndpoints?.includes(url));
  const firstHung = responding(survey).length === 0 ? unexplained.find(mayBeStarting) : undefined;
  // True if doctor has no reports from starting members (activity-survey.ts): no member responded, and no endpoint said
  // that it is starting. A closed client port may then belong to a member that is still starting.
  const hasNoActivityReports = responding(survey).length === 0 && unexplained.length === survey.endpoints.length;
  const firstClosed = hasNoActivityReports
    ? unexplained.find(({ port, statusFailure }) => !port.isOpen && statusFailure?.kind === "refused")
    : undefined;
  for (const endpoint of unexplained) {
    if (survey.members.some((member) => member.endpoint === endpoint)) continue;
    const { state } = endpoint;
    if (state === undefined) {
      const severity = responding(survey).length === 0 ? "critical" : "warning";
      const finding = unresponsiveEndpoint(endpoint, endpoint.url, etcdctl);
      yield {
        ...finding,
        severity,
        remedy: [
          ...finding.remedy,
          ...(endpoint === firstHung ? noQuorumSteps(etcdctl) : []),
          ...(endpoint === firstClosed ? [USE_OTHER_ENDPOINTS] : []),
        ],
      };
    } else if (isForeign(survey, endpoint) && !isSeparate(survey, endpoint))
      yield foreignEndpoint(survey, endpoint, etcdctl);
  }
  yield* failedCalls(survey, etcdctl);
  yield* lostDuringSurvey(survey, etcdctl);
}

function* checkProxies(survey: Survey, etcdctl: Etcdctl): Results {
  for (const { url } of survey.endpoints.filter(({ isProxy }) => isProxy)) {
    if (responding(survey).length > 0) yield { note: `${url} is a gRPC proxy, and was not checked` };
    else
      yield {
        code: "proxy-endpoint",
        severity: "warning",
        summary: `${url} is a gRPC proxy, so no member was checked`,
        evidence: ["it lists proxies in place of the members, and passes each request to a member of its choice"],
        remedy: [
          {
            text: "Give doctor the client URL of a member, such as one of the proxy's --endpoints:",
            command: reading`${etcdctl("MEMBER_URL")} doctor`,
          },
        ],
      };
  }
}

/** True if the member did not respond because the client URL that it shares led to another member, or to a proxy. */
function isBehindSharedUrl(survey: Survey, member: MemberSurvey): boolean {
  const { endpoint } = member;
  if (isResponding(member) || endpoint === undefined || !hasOnlySharedUrls(survey, member)) return false;
  return endpoint.isProxy === true || (endpoint.state !== undefined && !isForeign(survey, endpoint));
}

/** Members may share a client URL on purpose, so it is a finding only if it keeps doctor from checking one of them. */
function* checkSharedUrls(survey: Survey, etcdctl: Etcdctl): Results {
  const sharing = survey.members.filter((member) => hasOnlySharedUrls(survey, member));
  if (sharing.length === 0) return;
  const urls = [...new Set(sharing.flatMap(({ clientUrls }) => clientUrls))].join(", ");
  const cause = `several members advertise ${urls}, which leaves ${namesOf(sharing)} without a client URL of their own`;
  const unchecked = sharing.filter((member) => isBehindSharedUrl(survey, member));
  if (unchecked.length === 0) yield { note: `${cause}. Commands with --cluster may not reach each member` };
  else
    yield {
      code: "shared-client-url",
      severity: "warning",
      summary: `a shared client URL kept doctor from checking ${namesOf(unchecked)}`,
      evidence: [cause],
      remedy: [
        {
          text: "Add each member's own address to its --advertise-client-urls, or give doctor all those addresses:",
          command: reading`${etcdctl("MEMBER_URLS")} doctor`,
        },
      ],
    };
}

/**
 * Reports members that became unreachable during the survey. The hash request is the survey's last call, so its failure
 * reveals them.
 */
function* lostDuringSurvey(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of responding(survey)) {
    const { hash, endpoint } = member;
    if (hash?.ok !== false || hash.kind !== "refused" || endpoint.statusFailure !== undefined) continue;
    yield {
      code: "unreachable",
      severity: "warning",
      memberId: member.id,
      summary: `member ${nameOf(member)} became unreachable while doctor ran`,
      evidence: [hash.reason],
      remedy: [
        {
          text: "The rest of this report is from before that. Run it again:",
          command: reading`${etcdctl(workingEndpoint(survey, member))} doctor`,
        },
      ],
    };
  }
}

function noQuorumSteps(etcdctl: Etcdctl): Step[] {
  const useOtherEndpoints =
    "If other members run, give doctor their URLs first: one that is catching up serves no clients yet.";
  const certificate = peerCertificateStep(etcdctl);
  return [{ ...certificate, text: `${useOtherEndpoints} ${certificate.text}` }, ...movedMembersSteps("")];
}

/** True if `separate-clusters` covers the endpoint. It may be the side whose data to keep. */
function isSeparate(survey: Survey, endpoint: EndpointSurvey): boolean {
  return separations(survey).some(({ ends }) => ends.some(({ url }) => url === endpoint.url));
}

function isForeign({ clusterId, members }: Survey, { state }: EndpointSurvey): boolean {
  if (state === undefined) return false;
  return (state.clusterId ?? clusterId) !== clusterId || !members.some(({ id }) => id === state.id);
}

function unresponsiveMember(survey: Survey, member: MemberSurvey, endpoint: EndpointSurvey, etcdctl: Etcdctl): Finding {
  if (isForeign(survey, endpoint)) return foreignEndpoint(survey, endpoint, etcdctl);
  const finding = unresponsiveEndpoint(endpoint, `member ${nameOf(member)}`, etcdctl);
  if (finding.code !== "unreachable") return finding;
  // An etcd-ts learner keeps its client port closed while it joins. If `release` is set here, it comes from the
  // member's own report that it is serving, so that member is no longer joining.
  const mayBeJoining = member.isLearner && member.release === undefined && endpoint.statusFailure?.kind === "refused";
  const advice = mayBeJoining
    ? "An etcd-ts learner that joins by itself opens its client port once it votes: wait for that. Otherwise its client URL is wrong or blocked."
    : "Check its --advertise-client-urls and the firewall.";
  if (isAvailable(survey, member))
    return {
      ...finding,
      code: "client-url-unreachable",
      summary: `member ${nameOf(member)} is connected to its peers, but cannot be reached from here`,
      remedy: [confirmStep(advice, endpoint, etcdctl)],
    };
  const remedy =
    survey.isForwarded || hasOnlySharedUrls(survey, member)
      ? [
          {
            text: "Start it, or fix its network. Then confirm:",
            command: reading`${etcdctl(workingEndpoint(survey))} doctor`,
          },
        ]
      : finding.remedy;
  const serving = responding(survey).filter(isServing);
  if (serving.length === 0) return { ...finding, remedy };
  const witnesses = serving.filter((peer) => isConnected(peer, member) === false);
  return {
    ...finding,
    ...(witnesses.length > 0 && {
      summary: `member ${nameOf(member)} is unreachable, also for its peers: it is down or cut off`,
      evidence: [...finding.evidence, `not connected to it: ${namesOf(witnesses)}`],
    }),
    remedy: isReplaceable(survey, member)
      ? [...remedy, ...replaceSteps(survey, member, "If its data is lost,")]
      : remedy,
  };
}

function unresponsiveEndpoint(endpoint: EndpointSurvey, subject: string, etcdctl: Etcdctl): Finding {
  const { statusFailure, port, url, state } = endpoint;
  const finding = (code: string, summary: string, advice: string): Finding => ({
    code,
    severity: "warning",
    summary,
    evidence: [statusFailure?.reason ?? `${url} leads to member ${state?.id}`],
    remedy: [confirmStep(advice, endpoint, etcdctl)],
  });
  if (statusFailure?.kind === "denied") return accessDenied(endpoint, etcdctl);
  const failure =
    endpoint.connectionFailure ??
    (statusFailure && { endpoint: url, reason: statusFailure.reason, usesTls: port.isTls });
  const advice =
    failure === undefined ? "Start it, or fix the address or the network." : `It ${connectionAdvice(failure)}`;
  if (isHung(endpoint))
    return finding(
      "unresponsive",
      `${subject} accepts connections but does not respond`,
      failure?.proxy === undefined
        ? "It may be frozen or overloaded, or have had no quorum since it started. Read its log, and start stopped members."
        : advice,
    );
  if (port.isOpen && statusFailure?.kind === "refused")
    return finding(
      "handshake-failed",
      failure?.behaviour === "drops"
        ? `${subject} closes new connections at once`
        : `the ${port.isTls ? "TLS" : "gRPC"} handshake with ${subject} failed`,
      advice,
    );
  return finding(
    "unreachable",
    `${subject} is unreachable`,
    advice.replace(" Start etcd,", ` ${LOG_FIRST} Start etcd if it is stopped,`),
  );
}

function confirmStep(advice: string, { url }: EndpointSurvey, etcdctl: Etcdctl): Step {
  return { text: `${advice} Then confirm:`, command: reading`${etcdctl(url)} endpoint status` };
}

function foreignEndpoint(survey: Survey, endpoint: EndpointSurvey, etcdctl: Etcdctl): Finding {
  const { url, state, follow } = endpoint;
  // One of the two clusters may be a standby that copies the other. Never advise stopping the cluster that is being
  // copied.
  const hasStandby = follow !== undefined || responding(survey).some(isStandby);
  const advice = hasStandby
    ? "A standby is a cluster of its own. Run doctor on each alone, and give no client the endpoints of both."
    : "Clients that use it see other data. Stop it, or take it out of their endpoints.";
  const stray = hasStandby ? undefined : survey.members.find((each) => strayEndpoint(survey, each) === endpoint);
  const finding: Finding = {
    code: "foreign-member",
    severity: "critical",
    summary: `${url} is not a member of cluster ${survey.clusterId}`,
    evidence: [`it responds as member ${state!.id} of cluster ${state!.clusterId ?? "unknown"}`],
    remedy: [
      {
        text: `${advice} Its own view:`,
        command: reading`${etcdctl(url)} member list --consistency=s -w table`,
      },
    ],
  };
  if (stray === undefined) return finding;
  const name = nameOf(stray);
  return {
    ...finding,
    evidence: [...finding.evidence, `it runs as ${name}, but on earlier data, so its --initial-cluster has no effect`],
    remedy: [
      saveStep(survey, { subject: "foreign", name: url }, etcdctl(url)),
      { text: `If that data is not needed, stop ${name}, move its data directory aside, and start it again.` },
      {
        text: `If it is the data to keep, save the others' data too. Stop them, move their data directories aside, and add them to ${name} with --join.`,
      },
    ],
  };
}

/** Reports members whose metrics could be read, but whose gRPC calls fail. */
function* failedCalls(survey: Survey, etcdctl: Etcdctl): Results {
  // Only voters with a leader count, because authentication always fails on a learner or without a leader.
  const voters = responding(survey).filter(({ state }) => state.hasLeader && !state.isLearner);
  const denied = voters.find(({ endpoint }) => !endpoint.list.ok && endpoint.list.kind === "denied");
  if (denied !== undefined) yield accessDenied(denied.endpoint, etcdctl);
  for (const member of voters) {
    const { statusFailure } = member.endpoint;
    if (statusFailure === undefined || statusFailure.kind === "denied" || isCatchingUp(member)) continue;
    yield { ...unresponsiveEndpoint(member.endpoint, `member ${nameOf(member)}`, etcdctl), memberId: member.id };
  }
}

function accessDenied({ url, list }: EndpointSurvey, etcdctl: Etcdctl): Finding {
  return {
    code: "access-denied",
    severity: "warning",
    summary: `${url} denied access, so this report is incomplete`,
    evidence: list.ok ? [] : [list.reason],
    remedy: [{ text: "Log in as a user with the root role:", command: reading`${etcdctl(url, "root")} doctor` }],
  };
}
