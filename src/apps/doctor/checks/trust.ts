/** Checks for members and connected clients whose certificate a new handshake would reject (trust-survey.ts). */
import type { CertificateSummary, PortKind } from "../../../base/proto/certificate-methods.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { authoritiesOf, datedName, distinct, isNeeded, quotedName } from "../authorities.ts";
import { isAvailable, isUnstarted, nameOf, namesOf, notCheckedReason } from "../cluster-facts.ts";
import type { Finding, Results } from "../finding.ts";
import { isResponding, type MemberSurvey, type Offer, type Survey, type TrustSurvey } from "../survey.ts";
import { usesTls } from "../trust-survey.ts";
import { timeText, validity } from "./expiry.ts";

/** A finding describes this many clients or CAs. */
const DESCRIBED_MAX = 20;

const RENEW: Step = {
  text:
    'Renew it, or correct the CA file, revocation list or allowed names of those that reject it. If its CA was dropped too early, put that back, and see "Replace the CAs" in the guide to TLS. ' +
    "etcd-ts reads changed files without a restart.",
};

const UNEXPLAINED =
  "it closes the connection after the handshake, and its log says why. The certificate may lack the address that it comes from";

/** `judge` would reject the certificate that a member presents as `use`. */
interface Rejection {
  readonly judge: MemberSurvey;
  readonly use: Offer["use"];
  readonly reason: string;
}

export function* checkTrust(survey: Survey): Results {
  const { trust } = survey;
  if (!usesTls(survey)) return;
  if (trust === undefined) {
    yield { skipped: "new handshakes between the members were not tried" };
    return;
  }
  if (!survey.hasMemberList) yield { skipped: "the member list is unavailable" };
  for (const member of survey.members) {
    yield* uncheckedParts(survey, trust, member);
    yield* unusableFiles(trust, member);
    for (const port of ["peer", "client"] as const) {
      const rejections = rejectionsOf(survey, trust, member, port);
      if (rejections.length > 0) yield rejectedMember(trust, member, port, rejections);
    }
  }
  yield* rejectedClients(survey, trust);
  yield* unseenExpiries(survey, trust);
}

function* uncheckedParts(survey: Survey, trust: TrustSurvey, member: MemberSurvey): Results {
  const name = nameOf(member);
  const [list, trial] = [trust.lists.get(member.id), trust.trials.get(member.id)];
  if (list === undefined && !isUnstarted(member)) yield { skipped: notCheckedReason(survey, member) };
  if (list?.ok === false) yield { skipped: `the CAs and the connected clients of ${name}: ${list.reason}` };
  if (list?.ok && list.value.uncheckedClients > 0)
    yield { skipped: `${list.value.uncheckedClients} certificates of clients of ${name}: raise --command-timeout` };
  if (trial?.ok === false) yield { skipped: `what ${name} says of the others' certificates: ${trial.reason}` };
  for (const { outcome, memberId, url, reason } of trial?.ok ? trial.value.handshakes : []) {
    const other = survey.members.find(({ id }) => id === memberId);
    // A member that is down has its own line.
    if (other === undefined || !isUp(survey, other)) continue;
    if (outcome === "unknown") yield { skipped: `a new handshake from ${name} to ${url}: ${reason}` };
  }
}

function isUp(survey: Survey, member: MemberSurvey): boolean {
  return isResponding(member) || isAvailable(survey, member);
}

function* unusableFiles({ lists }: TrustSurvey, member: MemberSurvey): Results {
  const list = lists.get(member.id);
  for (const { port, loadError } of list?.ok ? list.value.ports : []) {
    if (loadError === undefined) continue;
    yield { skipped: `the ${port} port of ${nameOf(member)}: its TLS files cannot be loaded` };
    yield {
      code: "tls-files-unusable",
      severity: "critical",
      memberId: member.id,
      summary: `member ${nameOf(member)} would not start again with the TLS files of its ${port} port`,
      evidence: [loadError, "it still uses the files that it loaded before"],
      remedy: [{ text: `Correct those files before ${nameOf(member)} restarts. It then loads them by itself.` }],
    };
  }
}

/** Returns the other members' rejections of the certificates that `member` presents to a port of this kind. */
function rejectionsOf(survey: Survey, trust: TrustSurvey, member: MemberSurvey, port: PortKind): Rejection[] {
  const dials = (from: MemberSurvey, to: MemberSurvey, wanted: string): string | undefined => {
    const trial = trust.trials.get(from.id);
    const handshakes = trial?.ok && port === "peer" ? trial.value.handshakes : [];
    return handshakes.find(({ memberId, outcome }) => memberId === to.id && outcome === wanted)?.reason;
  };
  const at = trust.offers.findIndex(
    (each) => each.memberId === member.id && each.port === port && each.use !== "server",
  );
  return survey.members.flatMap((judge): Rejection[] => {
    if (judge === member) return [];
    const trial = trust.trials.get(judge.id);
    // A member that is moving to TLS may listen on a port that the others do not dial yet.
    const isDialed = port === "client" || judge.peerUrls.some((url) => /^(https|unixs):/.test(url));
    const explained = trial?.ok && isDialed ? trial.value.verdicts[at]?.rejection : undefined;
    // A member that is starting or stopping also closes connections.
    const closed = isUp(survey, judge) ? dials(member, judge, "rejected") : undefined;
    const asClient = explained ?? (closed && (trial?.ok ? UNEXPLAINED : closed));
    const asServer = dials(judge, member, "rejects");
    return [
      ...(asServer === undefined ? [] : [{ judge, use: "server", reason: asServer } as const]),
      ...(asClient === undefined
        ? []
        : [{ judge, use: port === "peer" ? "client" : "join", reason: asClient } as const]),
    ];
  });
}

function rejectedMember(trust: TrustSurvey, member: MemberSurvey, port: PortKind, rejections: Rejection[]): Finding {
  const name = nameOf(member);
  const judges = [...new Set(rejections.map(({ judge }) => judge))];
  const offers = trust.offers.filter(
    (offer) => offer.memberId === member.id && offer.port === port && rejections.some(({ use }) => use === offer.use),
  );
  const causes = Map.groupBy(rejections, ({ use, reason }) => `${use} ${reason}`);
  const isPeer = port === "peer";
  return {
    code: isPeer ? "certificate-rejected" : "cannot-rejoin",
    severity: isPeer ? "critical" : "warning",
    memberId: member.id,
    summary: `a new handshake would reject the ${isPeer ? "peer" : "join"} certificate of member ${name}`,
    evidence: [
      ...distinct(offers).map(described),
      ...[...causes.values()].map((same) => {
        const [{ use, reason }, others] = [same[0]!, namesOf(same.map(({ judge }) => judge))];
        return `${use === "server" ? `dialed by ${others}` : `dialing ${others}`}: ${reason}`;
      }),
      ...trustedLines(trust, judges, port),
    ],
    remedy: [
      isPeer
        ? {
            text: `Restart no other member until this is fixed, nor ${name} while it serves: only connections that are already open work.`,
          }
        : { text: `${name} needs it to rejoin after a loss of its data.` },
      RENEW,
    ],
  };
}

function* rejectedClients(survey: Survey, trust: TrustSurvey): Results {
  const groups = survey.members.flatMap((member) => {
    const list = trust.lists.get(member.id);
    return (list?.ok ? list.value.clients : []).flatMap((group) => (group.isRejected ? { member, ...group } : []));
  });
  if (groups.length === 0) return;
  const connections = groups.reduce((sum, group) => sum + group.connections, 0);
  const listed = groups.flatMap(({ member, listed }) => listed.map((client) => ({ member, ...client })));
  const clients = [...Map.groupBy(listed, ({ fingerprint }) => fingerprint).values()];
  const hasMore = clients.length > DESCRIBED_MAX || groups.some((group) => group.certificates > group.listed.length);
  yield {
    code: "client-certificate-rejected",
    severity: "warning",
    summary: `a new handshake would reject the certificate of ${connections} open client connection${connections === 1 ? "" : "s"}`,
    evidence: [
      ...clients.slice(0, DESCRIBED_MAX).map((same) => {
        const [client, members] = [same[0]!, namesOf(same.map(({ member }) => member))];
        return `${described(client)}, connected from ${client.host} to ${members}: ${client.rejection}`;
      }),
      ...(hasMore ? ["there are more, which doctor names once these are fixed"] : []),
      ...trustedLines(trust, [...new Set(groups.map(({ member }) => member))], "client"),
    ],
    remedy: [
      { text: "Give each a new certificate before it reconnects. If its CA was dropped too early, put that back." },
      {
        text: "If it has a new one already, restart it or let it reconnect: a connection keeps its first certificate.",
      },
      { text: "If it is meant to be locked out, restart the member that it is connected to." },
    ],
  };
}

/** Checks the dates of the members' certificates and needed CAs that no port has shown to doctor. */
function* unseenExpiries(survey: Survey, trust: TrustSurvey): Results {
  const ports = [...survey.endpoints, ...survey.members.flatMap(({ endpoint }) => endpoint ?? [])].map(
    ({ port }) => port,
  );
  const seen = [...ports, ...survey.members.flatMap(({ peerPorts }) => peerPorts)]
    .flatMap(({ certificates }) => (certificates.ok ? certificates.value : []))
    .concat(survey.ownCertificates ?? []);
  const subjects = distinct([
    ...trust.offers.flatMap((offer) => (offer.port === "peer" ? { ...offer, role: "peer" } : [])),
    ...authoritiesOf(survey).flatMap((authority) => (isNeeded(authority) ? { ...authority, role: "CA" } : [])),
  ]);
  for (const subject of subjects) {
    const verdict = validity(subject, survey.atMs);
    const isSeen = seen.some(
      ({ serial, notAfterMs }) => serial === subject.serial && notAfterMs === subject.notAfterMs,
    );
    if (verdict === undefined || isSeen) continue;
    yield {
      ...verdict,
      summary: `the ${subject.role} certificate ${quotedName(subject)} ${verdict.summary}`,
      evidence: [described(subject)],
      remedy: [{ text: "Check this machine's clock, then renew the certificate and replace its file on the members." }],
    };
  }
}

function described(certificate: CertificateSummary): string {
  const { commonName, issuer, serial, notBeforeMs, notAfterMs } = certificate;
  const dates = `valid from ${timeText(notBeforeMs)} to ${timeText(notAfterMs)}`;
  return `${commonName === "" ? "" : `"${commonName}", `}issued by "${issuer}", serial ${serial}, ${dates}`;
}

function trustedLines({ lists }: TrustSurvey, judges: readonly MemberSurvey[], kind: PortKind): string[] {
  const trusted = (judge: MemberSurvey): string => {
    const list = lists.get(judge.id);
    const all = (list?.ok ? list.value.ports.find(({ port }) => port === kind)?.authorities : undefined) ?? [];
    return all.slice(0, DESCRIBED_MAX).map(datedName).join(", ") + (all.length > DESCRIBED_MAX ? " and more" : "");
  };
  return [...Map.groupBy(judges, trusted)].flatMap(([names, same]) =>
    names === "" ? [] : `the ${kind} port of ${namesOf(same)} trusts ${names}`,
  );
}
