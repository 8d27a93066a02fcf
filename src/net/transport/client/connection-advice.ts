/** The cause of a failed connection and its fix in terms of etcdctl's flags, for etcdctl's hints and for doctor. */

const CONNECTION_RULES: readonly (readonly [RegExp, string])[] = [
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

/** Continues a sentence whose subject is the endpoint. `reason` is the message of the system or of TLS. */
export function connectionAdvice(failure: { endpoint: string; reason: string; usesTls: boolean }): string {
  const { endpoint, reason, usesTls } = failure;
  const closed = usesTls
    ? "closed the connection. It may require a valid client certificate (--cert, --key), or not be a client port; its log says why."
    : "closed the connection. It may expect TLS (use https:// with --cacert, --cert and --key), or not be a client port.";
  return (CONNECTION_RULES.find(([pattern]) => pattern.test(reason))?.[1] ?? closed) + peerPortNote(endpoint);
}

export function peerPortNote(endpoint: string): string {
  return /:2380\/?$/.test(endpoint) ? " 2380 is usually the peer port; clients use 2379." : "";
}
