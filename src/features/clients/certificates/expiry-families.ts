/** The dates of the member's own certificates and CAs. No client's certificate is in these metrics. */
import { X509Certificate } from "node:crypto";
import type { MetricFamilies, Sample } from "../../../base/metric-families.ts";
import { pemCertificates } from "../../../wire/tls/pem-blocks.ts";
import type { ServerTls } from "../../../wire/tls/server-tls.ts";
import { trustAnchor } from "../../../wire/tls/trust-anchor.ts";
import { WatchedFiles } from "../../../wire/tls/watched-files.ts";
import { type CertificateHost, certificatesIn, chainOf } from "./port-files.ts";

/** A CA file may be the system's bundle. Only this many of its certificates get a series: those that expire first. */
const SERIES_PER_FILE_MAX = 20;

/** The certificates in a file, by the flag that names it. */
type Files = ReadonlyMap<string, readonly X509Certificate[]>;

export function expiryFamilies(families: MetricFamilies, host: CertificateHost, tls: ServerTls | undefined): void {
  const current = tls === undefined ? (): Files => new Map() : filesInUse(host, tls);
  const samples = (date: "validFrom" | "validTo") => (): Sample[] =>
    [...reported(current(), host.clock.wallNow())].flatMap(([file, certificates]) =>
      // Serial numbers are unique only for one issuer, and many CAs have the number 0 or 1.
      [...new Map(certificates.map((each) => [each.fingerprint256, each]))].map(([fingerprint, each]) => ({
        labels: { file, sha256: fingerprint.slice(0, 11) },
        value: Date.parse(each[date]) / 1000,
      })),
    );
  families.gauge(
    "etcd_ts_certificate_not_after_timestamp_seconds",
    "When each of the member's own certificates and CAs expires, by the flag of its file and the start of its fingerprint.",
    samples("validTo"),
  );
  families.gauge(
    "etcd_ts_certificate_not_before_timestamp_seconds",
    "When each of the member's own certificates and CAs became valid.",
    samples("validFrom"),
  );
}

/**
 * A listener keeps its previous files while the new ones are unusable, so its certificates are taken from the listener.
 * They are parsed again only after a change.
 */
function filesInUse({ config }: CertificateHost, tls: ServerTls): () => Files {
  const dialed = { "peer-client-cert-file": config.peerTls.clientCertFile, "join-cert": config.joinCert };
  const watched = new WatchedFiles(Object.values(dialed));
  const parse = (pem: unknown): X509Certificate[] =>
    pemCertificates([pem].flat().join("\n")).map((each) => new X509Certificate(each));
  let last: { readonly materials: readonly unknown[]; readonly files: Files } | undefined;
  return () => {
    const materials = [tls.client?.material(), tls.peer?.material()];
    if (!watched.changed() && last?.materials.every((each, at) => each === materials[at])) return last.files;
    const files = new Map(Object.entries(dialed).map(([flag, path]) => [flag, certificatesIn(path)]));
    for (const [at, { kind, files: paths }] of [tls.settings.client, tls.settings.peer].entries()) {
      const [material, prefix] = [materials[at], kind === "peer" ? "peer-" : ""];
      if (material === undefined) continue;
      files.set(`${prefix}cert-file`, parse(material.cert));
      if (paths.trustedCaFile !== "") files.set(`${prefix}trusted-ca-file`, parse(material.ca));
    }
    last = { materials, files };
    return files;
  };
}

/** Leaves out the expired CAs that a bundle keeps beside valid ones, unless a certificate of the member needs them. */
function reported(files: Files, nowMs: number): Files {
  const endMs = ({ validTo }: X509Certificate): number => Date.parse(validTo);
  const isBundle = (flag: string): boolean => flag.endsWith("trusted-ca-file");
  const own = [...files].flatMap(([flag, chain]) =>
    isBundle(flag) || chain.length === 0 ? [] : chainOf(chain.map(({ raw }) => raw)),
  );
  return new Map(
    [...files].map(([flag, all]) => {
      const valid = all.filter((each) => endMs(each) >= nowMs);
      const keepsAll = !isBundle(flag) || valid.length === 0 || valid.length === all.length;
      const kept = keepsAll ? all : [...new Set([...valid, ...own.flatMap((c) => trustAnchor(c, all, nowMs) ?? [])])];
      return [flag, kept.toSorted((a, b) => endMs(a) - endMs(b)).slice(0, SERIES_PER_FILE_MAX)];
    }),
  );
}
