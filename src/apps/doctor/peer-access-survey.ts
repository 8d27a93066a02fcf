/**
 * Tests whether a member's peer port accepts doctor's client certificate. Only needed for members that do not report
 * this themselves, such as stock etcd.
 */
import { CLIENTS_AS_PEERS_METRIC } from "./checks/peer-access.ts";
import { metricValue } from "./metrics.ts";
import { fetchPage, ownCertificates, type ProbeOptions } from "./socket-probes.ts";
import { isResponding, type MemberSurvey, type PortSurvey, type Probe } from "./survey.ts";

export async function withPeerAccess(
  members: readonly MemberSurvey[],
  options: ProbeOptions,
  isAuthEnabled: (url: string) => Promise<Probe<boolean>>,
): Promise<readonly MemberSurvey[]> {
  const own = ownCertificates(options).find(({ role }) => role === "client");
  // Skip the test if doctor uses a member's own certificate, which peer ports are supposed to accept.
  const memberNames = members.flatMap(({ peerPorts }) => peerPorts.flatMap(servedName));
  if (own === undefined || memberNames.includes(own.commonName)) return members;
  // Do not verify the peer port's certificate, which may be from a CA that clients do not trust. Nothing secret is
  // sent.
  const unverified = { ...options, tls: { ...options.tls, rejectUnauthorized: false } };
  const admits = async (member: MemberSurvey): Promise<boolean> => {
    const port = member.peerPorts.find(({ isTls, certificates }) => isTls && certificates.ok);
    if (port === undefined || !isResponding(member) || !member.endpoint.metrics.ok) return false;
    const metrics = member.endpoint.metrics.value;
    // Auth revision 1 means that the cluster has never had a user, so authentication is off.
    if (metrics.has(CLIENTS_AS_PEERS_METRIC) || metricValue(metrics, "etcd_debugging_auth_revision") === 1)
      return false;
    const page = await fetchPage(port.url, "/version", unverified);
    if (!page.ok || page.value.status !== 200) return false;
    const enabled = await isAuthEnabled(member.endpoint.url);
    return enabled.ok ? enabled.value : enabled.kind === "denied";
  };
  return await Promise.all(
    members.map(async (member) => ((await admits(member)) ? { ...member, admitsClientAsPeer: true } : member)),
  );
}

function servedName({ certificates }: PortSurvey): string[] {
  return certificates.ok
    ? certificates.value.flatMap(({ role, commonName }) => (role === "server" ? commonName : []))
    : [];
}
