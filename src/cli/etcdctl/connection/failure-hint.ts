/**
 * The cause and the next step for errors whose text, which is etcd's, names neither. A hint only adds a line, so it
 * can go by the messages of the system, of TLS and of the server.
 */
import { terminalText } from "../../../base/text/terminal-text.ts";

/** An endpoint that did not respond. */
export interface Silence {
  readonly endpoint: string;
  readonly reason: string;
  readonly usesTls: boolean;
}

type Rules = readonly (readonly [RegExp, string])[];

const CHECK_MEMBERS = "`etcdctl endpoint status -w table` with every member in --endpoints";
const NO_RESPONSE = `The cluster may have no quorum: run ${CHECK_MEMBERS}. For a slow request raise --command-timeout.`;

const CONNECTION_RULES: Rules = [
  [/^connected/, `accepted the connection but did not respond in time. ${NO_RESPONSE}`],
  [
    /not a host and a port/,
    "is not an address. Write --endpoints as HOST:PORT or a URL, such as https://10.0.0.1:2379.",
  ],
  [
    /ECONNREFUSED|ENOENT/,
    "is not listening (connection refused). Start etcd, or set --endpoints to one of its --listen-client-urls.",
  ],
  [/ENOTFOUND|EAI_|no such host/, "has a host name that does not resolve. Check --endpoints and DNS."],
  [
    /remote error: tls: (certificate required|handshake failure)/,
    "requires a client certificate. Pass --cert and --key.",
  ],
  [
    /remote error: tls: .*certificate/,
    "requires a valid client certificate. Pass a --cert and --key that its --trusted-ca-file signed and that have not expired.",
  ],
  [/expired|not yet valid/, "has a certificate that has expired or is not yet valid. Renew it, or correct the clock."],
  [
    /altnames|is valid for|not valid for|SANs|ALTNAME/,
    "has a certificate for another name. Use a name from the certificate in --endpoints, or reissue it.",
  ],
  [
    /failed to verify certificate/,
    "has a certificate that is not trusted. Pass the certificate of its CA with --cacert.",
  ],
  [/does not look like a TLS|wrong version|before secure TLS/, "does not seem to use TLS. Try http:// in --endpoints."],
  [
    /in time|timed out|ETIMEDOUT|UNREACH/,
    "did not complete the connection. Check the address, the firewall and the member's log: a starting member waits for a quorum.",
  ],
];

const ERROR_RULES: Rules = [
  [
    /database space exceeded: .* --prefix-quota of /,
    "delete keys under that prefix, which frees its quota at once, or raise --prefix-quota on every member.",
  ],
  [
    /database space exceeded: /,
    "the member refuses the resources that filled --quota-backend-bytes. `etcdctl doctor` names them and prints the fix.",
  ],
  [
    /database space exceeded/,
    "the database file has reached --quota-backend-bytes or filled its disk, and deleting keys does not shrink it. Run " +
      "`etcdctl compaction REVISION` (`etcdctl endpoint status -w json` shows the revision), `etcdctl defrag --cluster`, " +
      "then `etcdctl alarm disarm`.",
  ],
  [/context deadline exceeded|etcdserver: request timed out/, `the member did not finish in time. ${NO_RESPONSE}`],
  [
    /etcdserver: (unhealthy cluster|re-configuration failed due to not enough started members)/,
    "the change could cost the quorum: a member is down, not started, or connected for less than 5 s. " +
      "Run `etcdctl endpoint health --cluster`, and remove a dead member first.",
  ],
  [
    /this member's disk is damaged|desc = there is no connection available$/,
    "the member refuses requests because its disk is damaged. Add other members to --endpoints, and run `etcdctl doctor`.",
  ],
  [
    /code = Unavailable desc = .*(EOF|connection|ECONNRESET)/,
    "the connection broke, so a write may or may not have been applied. Check the member's log and `etcdctl endpoint health`.",
  ],
];

/** `reason` is the text after `Error:`. Commands that list their failures by endpoint have none. */
export function failureHint(reason: string | undefined, silences: readonly Silence[]): string | undefined {
  const silence = silences.find((each) => each.reason.startsWith("connected")) ?? silences[0];
  const isForSilence = reason === undefined || /context deadline exceeded|^unhealthy cluster/.test(reason);
  return silence !== undefined && isForSilence ? connectionHint(silence) : match(ERROR_RULES, reason ?? "");
}

export function connectionHint({ endpoint, reason, usesTls }: Silence): string {
  const shown = terminalText(endpoint.replace(/\/\/[^/]*@/, "//")) || '""';
  const closed = usesTls
    ? "closed the connection. It may require a valid client certificate (--cert, --key), or not be a client port; its log says why."
    : "closed the connection. It may expect TLS (use https:// with --cacert, --cert and --key), or not be a client port.";
  const peerPort = /:2380\/?$/.test(endpoint) ? " 2380 is usually the peer port; clients use 2379." : "";
  return `${shown} ${match(CONNECTION_RULES, reason) ?? closed}${peerPort}`;
}

function match(rules: Rules, text: string): string | undefined {
  return rules.find(([pattern]) => pattern.test(text))?.[1];
}
