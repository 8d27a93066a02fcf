/** Advice for the "next-step" log field when a listener rejects a TLS connection, in terms of this member's flags. */

interface Side {
  readonly caller: string;
  /** The prefix of this listener's TLS flags. */
  readonly prefix: string;
  readonly keyPair: string;
  readonly crl: string;
  readonly allowed: string;
  readonly otherAddress: string;
  readonly plain: string;
}

const UNNAMED_ADDRESS = "it connects from remote-addr, which its certificate does not name. Add that address to it";

const SIDES: Readonly<Record<"client" | "peer", Side>> = {
  client: {
    caller: "client",
    prefix: "--",
    keyPair: "etcdctl's --cert and --key",
    crl: "--client-crl-file",
    allowed: "--client-cert-allowed-hostname",
    // Among the client listeners, only the metrics listeners check the remote address against the certificate.
    otherAddress: `${UNNAMED_ADDRESS}, or serve --listen-metrics-urls over http`,
    plain: "Use https:// in its endpoints. For probes without TLS, add an http URL to --listen-metrics-urls",
  },
  peer: {
    caller: "peer",
    prefix: "--peer-",
    keyPair: "its --peer-cert-file and --peer-key-file",
    crl: "--peer-crl-file",
    allowed: "--peer-cert-allowed-cn or --peer-cert-allowed-hostname",
    otherAddress:
      `${UNNAMED_ADDRESS}. If its machine has several addresses, --feature-gates=SetMemberLocalAddr=true there makes ` +
      "it dial from its advertised one. Behind NAT or a proxy, set --peer-skip-client-san-verification here: any " +
      "certificate of --peer-trusted-ca-file is then accepted from anywhere, unless --peer-cert-allowed-cn limits them",
    plain: "This member's peer URL in the member list may have http://, while its --listen-peer-urls has https://",
  },
};

const RULES: readonly (readonly [pattern: RegExp, advice: (side: Side) => string])[] = [
  [
    /^closed by the peer/,
    () =>
      "the caller hung up without a reason. If it is a member, it probably rejects this member's --peer-cert-file, " +
      'and its log says why under "prober detected unhealthy status"',
  ],
  [
    /^remote error: tls: .*certificate/,
    ({ caller, prefix }) =>
      `the ${caller} rejects this member's ${prefix}cert-file. It must trust that certificate's CA, and the ` +
      "certificate must be valid now and name the host that it dials",
  ],
  [/is valid for|not valid for|IP SANs|does not match any of DNSNames/, ({ otherAddress }) => otherAddress],
  [/does not look like a TLS/, ({ caller, plain }) => `the ${caller} does not use TLS. ${plain}`],
  [
    /didn't provide a certificate/,
    ({ caller, prefix, keyPair }) =>
      `the ${caller} sent no certificate, which ${prefix}trusted-ca-file and ${prefix}client-cert-auth each require. ` +
      `Set ${keyPair}`,
  ],
  [
    /unknown authority/,
    ({ caller, prefix }) =>
      `no CA in ${prefix}trusted-ca-file has signed the ${caller}'s certificate. Reissue it, add its CA to that file, ` +
      "or append a missing intermediate CA to the certificate",
  ],
  [
    /expired or is not yet valid/,
    ({ caller }) =>
      `by this machine's clock, the ${caller}'s certificate or its CA is not valid now. Renew it, or correct the clock`,
  ],
  [
    /incompatible key usage/,
    ({ caller }) =>
      `the ${caller}'s certificate does not allow clientAuth. Reissue it with that usage` +
      (caller === "peer" ? ", or give that member --peer-client-cert-file and --peer-client-key-file" : ""),
  ],
  [
    /client certificate authentication failed/,
    ({ caller, allowed }) =>
      `the ${caller}'s certificate has no name that ${allowed} lists. If it belongs here, add its name`,
  ],
  [
    /serial \S+ revoked/,
    ({ caller, crl }) => `${crl} revokes the ${caller}'s certificate or its CA. If it belongs here, reissue it`,
  ],
  [/revocation list/, ({ crl }) => `${crl} cannot be used, so every certificate is rejected. Replace that file`],
  [
    /unsupported versions/,
    ({ caller }) => `the ${caller} offers no TLS version between --tls-min-version and --tls-max-version`,
  ],
  [
    /no cipher suite/,
    ({ caller, prefix }) => `the ${caller} offers none of --cipher-suites that fits the key in ${prefix}key-file`,
  ],
];

/** Returns advice for an error text from `tlsErrorText()`, or undefined if no flag can fix the error. */
export function rejectionStep(error: string, endpoint: "client" | "peer"): string | undefined {
  return RULES.find(([pattern]) => pattern.test(error))?.[1](SIDES[endpoint]);
}
