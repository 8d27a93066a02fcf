/** Options of certificate verification. */

export const CERTIFICATE_OPTIONS = {
  tlsSecondOpinion: {
    name: "tls-second-opinion",
    kind: "bool",
    default: "true",
    help: "Trust, log and count certificate chains that OpenSSL rejects but etcd accepts. If false, reject them.",
  },
} as const;
