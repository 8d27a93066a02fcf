/** Checks for stale peer URLs, and for members that cannot reach each other. */
import { parseGoUrl } from "../../../base/go/go-url.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import {
  isConnected,
  isServing,
  metricsOf,
  movedMembersSteps,
  nameOf,
  namesOf,
  responding,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { activeLabels } from "../metrics.ts";
import type { Failure, RespondingMember, Survey } from "../survey.ts";

const LOOPBACK = /^https?:\/\/(localhost|127\.[\d.]+|\[::1\]):/;

export function* checkPeers(survey: Survey, etcdctl: Etcdctl): Results {
  if (!survey.hasMemberList) return;
  const members = responding(survey);
  yield* checkPacketSizes(survey);
  for (const [at, member] of members.entries()) {
    yield* checkPeerUrls(survey, member, etcdctl);
    for (const peer of members.slice(at + 1))
      if (isConnected(member, peer) === false && isConnected(peer, member) === false)
        yield {
          code: "peers-disconnected",
          severity: "warning",
          summary: `members ${nameOf(member)} and ${nameOf(peer)} are running, but not connected to each other`,
          evidence: ["neither has the other in etcd_network_active_peers"],
          remedy: [
            {
              text: 'Their logs give the cause and the fix under "rejected connection" and "prober detected unhealthy status". It may be a firewall, a peer certificate, or NAT. To list the peer URLs:',
              command: reading`${etcdctl(workingEndpoint(survey))} member list --consistency=s -w table`,
            },
          ],
        };
  }
}

function* checkPacketSizes(survey: Survey): Results {
  for (const member of survey.members) {
    const witnesses = responding(survey).filter((other) =>
      activeLabels(metricsOf(other) ?? new Map(), "etcd_ts_network_peer_large_packets_lost").some(
        ({ To }) => To === member.id,
      ),
    );
    if (witnesses.length === 0) continue;
    const url = parseGoUrl(member.peerUrls[0] ?? "");
    yield {
      code: "large-packets-lost",
      severity: "warning",
      memberId: member.id,
      summary: `small packets reach member ${nameOf(member)}, but large ones do not: the MTU is probably wrong`,
      evidence: [`it responds to small probes from ${namesOf(witnesses)}, and not to those of 10 kB`],
      remedy: [
        {
          text: `Lower the MTU of the members' interfaces to that of the path, or let ICMP's "fragmentation needed" and "packet too big" through the firewalls. To find the path's MTU, run this on ${nameOf(witnesses[0]!)} with smaller sizes until it passes, and add 28 (48 for IPv6):`,
          command: reading`ping -c 3 -M do -s 1472 ${url.ok ? url.url.hostname : "PEER_HOST"}`,
        },
      ],
    };
  }
}

function* checkPeerUrls(survey: Survey, member: RespondingMember, etcdctl: Etcdctl): Results {
  const advertised = activeLabels(metricsOf(member) ?? new Map(), "etcd_ts_maintenance_peer_urls_unregistered")[0]
    ?.urls;
  const stale = (...evidence: string[]): Finding => ({
    code: "stale-peer-url",
    severity: "warning",
    memberId: member.id,
    summary: `member ${nameOf(member)} is running, but cannot be reached at its peer URL`,
    evidence,
    remedy: [
      responding(survey).some(isServing)
        ? {
            text: "If it has moved, register the URL at which it listens now. Otherwise check the firewall.",
            command: changing`${etcdctl(workingEndpoint(survey))} member update ${member.id} --peer-urls=${advertised ?? "PEER_URL"}`,
          }
        : movedMembersSteps(member.name)[0]!,
    ],
  });
  const others = responding(survey).filter((other) => other !== member);
  const cutOff = others.filter((other) => isConnected(other, member) === false);
  const witnesses = cutOff.length === 0 ? [] : [`not connected to it: ${namesOf(cutOff)}`];
  if (advertised !== undefined)
    yield stale(
      `it advertises ${advertised}, but is registered at the default ${member.peerUrls.join(",")}`,
      ...witnesses,
    );
  else if (isLocal(member) && cutOff.some((other) => !isLocal(other)))
    yield stale(`${member.peerUrls.join(",")} is a loopback address`, ...witnesses);
  else if (member.peerPorts.length === 0) yield { skipped: "peer ports were not probed" };
  else
    for (const { url, certificates } of member.peerPorts.filter(({ isOpen }) => !isOpen)) {
      const { kind, reason } = certificates as Failure;
      // Peer ports are often firewalled from clients, so doctor's failure to connect proves nothing by itself.
      const isException = others.length > 0 && others.every(({ peerPorts }) => peerPorts.some(({ isOpen }) => isOpen));
      if (cutOff.length > 0 || (kind === "refused" && isException)) yield stale(`${url}: ${reason}`, ...witnesses);
      else yield { skipped: `${url} cannot be reached from here: ${reason}` };
    }
}

function isLocal({ peerUrls }: RespondingMember): boolean {
  return peerUrls.every((url) => LOOPBACK.test(url));
}
