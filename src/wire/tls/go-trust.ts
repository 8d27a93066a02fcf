/**
 * The "second opinion": re-verifies a certificate chain that OpenSSL has rejected, by the rules of Go's crypto/x509
 * (ADR 0048). Go finds an issuer by its name and signature alone, and ignores the leaf certificate's key usage.
 *
 * Invariant: we trust no chain that Go rejects (`test/real/go-trust.test.ts`), except a valid path that Go misses
 * because of its limit on signature checks. We are stricter than Go in that we reject name or policy constraints, and
 * RSA keys below 2048 bits.
 */
import type { Clock } from "../../base/io/clock.ts";
import { type SecondOpinion, secondOpinionOf } from "../socket/second-opinion.ts";
import { type CertificateTerms, certificateTerms, idOf } from "./certificate-terms.ts";
import type { SecondOpinionPolicy } from "./second-opinion-policy.ts";

const PURPOSE_IDS = { server: idOf("1.3.6.1.5.5.7.3.1"), client: idOf("1.3.6.1.5.5.7.3.2") };
const ANY_PURPOSE = idOf("2.5.29.37.0");
const RSA_BITS_MIN = 2048;
const CURVES: readonly string[] = ["prime256v1", "secp384r1", "secp521r1"];

/** The TLS role of the remote side, whose certificate is being verified. */
export type Purpose = "server" | "client";

/** A trusted CA, and how many more intermediate CAs may be below it. */
interface Issuer {
  readonly terms: CertificateTerms;
  readonly pathLength: number;
  /** The CA that signed this one. Undefined for a CA from the trusted list. */
  readonly parent: Issuer | undefined;
}

/**
 * Returns a verifier that applies Go's rules. `authorities` are the trusted certificates, one PEM block each. They are
 * parsed lazily, when OpenSSL first rejects a chain.
 */
export function goTrust(
  authorities: readonly string[],
  purpose: Purpose,
  clock: Pick<Clock, "wallNow">,
): SecondOpinion {
  let trusted: (CertificateTerms | undefined)[] | undefined;
  return secondOpinionOf((chain) => {
    const isUsable = (terms: CertificateTerms | undefined): terms is CertificateTerms =>
      terms !== undefined && isValid(terms, clock.wallNow()) && allowsPurpose(terms, purpose);
    const [leaf, ...offered] = chain.map(certificateTerms);
    trusted ??= authorities.map(certificateTerms);
    return (
      isUsable(leaf) && descendsFrom(leaf, trusted.filter(isUsable).filter(hasStrongKey), offered.filter(isUsable))
    );
  });
}

/**
 * Returns the verifier of {@link goTrust}, wrapped by the policy, which counts and logs the chains that it accepts.
 * Returns undefined if the policy disables second opinions.
 */
export function permittedGoTrust(
  policy: SecondOpinionPolicy | undefined,
  ...args: Parameters<typeof goTrust>
): SecondOpinion | undefined {
  return policy === undefined ? goTrust(...args) : policy.apply(goTrust(...args));
}

/**
 * Whether a chain leads from a trusted root to `leaf`. The search goes downwards from the roots, so that a key is used
 * only after its own certificate has been verified.
 */
function descendsFrom(leaf: CertificateTerms, roots: CertificateTerms[], offered: CertificateTerms[]): boolean {
  if (roots.some(({ certificate }) => certificate.raw.equals(leaf.certificate.raw))) return true;
  const issuers: Issuer[] = roots
    .filter(({ isAuthority, isVersion1 }) => isAuthority || isVersion1)
    .map((terms) => ({ terms, pathLength: terms.pathLength, parent: undefined }));
  const unverified = new Set(offered.filter(({ isAuthority }) => isAuthority));
  // Breadth-first search: `issuers` grows during the iteration.
  for (const issuer of issuers) {
    if (isValidIssuerOf(issuer, leaf)) return true;
    if (issuer.pathLength === 0) continue;
    for (const next of unverified) {
      if (!isValidIssuerOf(issuer, next)) continue;
      unverified.delete(next);
      issuers.push({ terms: next, pathLength: Math.min(issuer.pathLength - 1, next.pathLength), parent: issuer });
    }
  }
  return false;
}

function isValidIssuerOf(issuer: Issuer, signed: CertificateTerms): boolean {
  if (signed.issuer !== issuer.terms.subject || !signed.hasStrongSignature) return false;
  // Go treats a repeated subject and key in a chain as a loop, and rejects it.
  for (let next: Issuer | undefined = issuer; next !== undefined; next = next.parent)
    if (next.terms.subject === signed.subject && next.terms.keyInfo === signed.keyInfo) return false;
  return signed.certificate.verify(issuer.terms.key) && hasStrongKey(signed);
}

function isValid({ certificate }: CertificateTerms, nowMs: number): boolean {
  return Date.parse(certificate.validFrom) <= nowMs && nowMs <= Date.parse(certificate.validTo);
}

/**
 * Whether the extended key usage allows the purpose. CAs are checked too, as their usage restricts the certificates
 * below them.
 */
function allowsPurpose({ purposes }: CertificateTerms, purpose: Purpose): boolean {
  return purposes === undefined || purposes.includes(PURPOSE_IDS[purpose]) || purposes.includes(ANY_PURPOSE);
}

/**
 * Call this only for a trusted or verified certificate: Node aborts when asked for the details of some malformed keys.
 */
function hasStrongKey({ key }: CertificateTerms): boolean {
  if (key.asymmetricKeyType === "rsa") return (key.asymmetricKeyDetails?.modulusLength ?? 0) >= RSA_BITS_MIN;
  if (key.asymmetricKeyType === "ec") return CURVES.includes(key.asymmetricKeyDetails?.namedCurve ?? "");
  return key.asymmetricKeyType === "ed25519";
}
