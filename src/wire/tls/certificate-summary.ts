/** Describes a certificate for operators. */
import type { X509Certificate } from "node:crypto";
import type { CertificateSummary } from "../../base/proto/certificate-methods.ts";
import { commonName } from "../format/subject-name.ts";

/** Names are chosen by whoever issues a certificate. */
const NAME_LENGTH_MAX = 200;

export function summaryOf(certificate: X509Certificate): CertificateSummary {
  return {
    commonName: commonName(certificate.raw).slice(0, NAME_LENGTH_MAX),
    issuer: (certificate.issuer ?? "").replaceAll("\n", ", ").slice(0, NAME_LENGTH_MAX),
    serial: certificate.serialNumber.slice(0, NAME_LENGTH_MAX),
    fingerprint: certificate.fingerprint256,
    notBeforeMs: Date.parse(certificate.validFrom),
    notAfterMs: Date.parse(certificate.validTo),
  };
}
