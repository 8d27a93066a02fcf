/**
 * Checks for peer ports that accept client certificates. A peer port exposes the whole database, regardless of the
 * user's permissions.
 */
import { changing } from "../../../base/text/printed-command.ts";
import { metricsOf, nameOf, responding } from "../cluster-facts.ts";
import type { Results } from "../finding.ts";
import { metricValue } from "../metrics.ts";
import type { Survey } from "../survey.ts";

export const CLIENTS_AS_PEERS_METRIC = "etcd_ts_maintenance_clients_pass_as_peers";

export function* checkPeerAccess(survey: Survey): Results {
  for (const member of responding(survey)) {
    const isReported = metricValue(metricsOf(member) ?? new Map(), CLIENTS_AS_PEERS_METRIC) === 1;
    if (!isReported && member.admitsClientAsPeer !== true) continue;
    yield {
      code: "clients-pass-as-peers",
      severity: "warning",
      memberId: member.id,
      summary: `a client's certificate opens the peer port of member ${nameOf(member)}, and with it the whole database`,
      evidence: [
        isReported
          ? "its --peer-trusted-ca-file also vouches for the clients' CA, and any name is allowed"
          : "its peer port served a request with the certificate given with --cert",
        "authentication is enabled, but the peer port asks for no login",
      ],
      remedy: [
        { text: "Give the peers a CA of their own in --peer-trusted-ca-file." },
        {
          text:
            "Or list the common names of all certificates with which members dial and serve peers. No client may have " +
            "one of them. One member at a time, restart it with its usual flags and:",
          command: changing`etcd --peer-cert-allowed-cn=PEER_COMMON_NAMES`,
        },
      ],
    };
  }
}
