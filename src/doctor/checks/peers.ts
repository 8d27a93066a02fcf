/** Peer URLs that no longer lead to their member, and members that cannot reach each other. */
import { changing, reading } from "../../base/text/printed-command.ts";
import {
  isConnected,
  isServing,
  metricsOf,
  movedMembersStep,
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
        : movedMembersStep(member.name),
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
      // Peer ports are often closed to clients, so a failed connection from here proves nothing alone.
      const isException = others.length > 0 && others.every(({ peerPorts }) => peerPorts.some(({ isOpen }) => isOpen));
      if (cutOff.length > 0 || (kind === "refused" && isException)) yield stale(`${url}: ${reason}`, ...witnesses);
      else yield { skipped: `${url} cannot be reached from here: ${reason}` };
    }
}

function isLocal({ peerUrls }: RespondingMember): boolean {
  return peerUrls.every((url) => LOOPBACK.test(url));
}
