/**
 * Chains of certificates that Go's crypto/x509 trusts, asked about those that OpenSSL has refused (ADR 0048). Go finds
 * an issuer by its name and signature alone, and does not look at the key usage of the last certificate.
 *
 * Invariant: nothing is trusted that Go refuses (`test/real/go-trust.test.ts`), but for a valid path that it misses
 * within its limit of signature checks. Less is: no constraints on names or policies, no RSA below 2048 bits.
 */
import type { Clock } from "../io/clock.ts";
import { type SecondOpinion, secondOpinionOf } from "../net/transport/socket/second-opinion.ts";
import { type CertificateTerms, certificateTerms, idOf } from "./certificate-terms.ts";
import type { SecondOpinionPolicy } from "./second-opinion-policy.ts";

const PURPOSE_IDS = { server: idOf("1.3.6.1.5.5.7.3.1"), client: idOf("1.3.6.1.5.5.7.3.2") };
const ANY_PURPOSE = idOf("2.5.29.37.0");
const RSA_BITS_MIN = 2048;
const CURVES: readonly string[] = ["prime256v1", "secp384r1", "secp521r1"];

/** What the other side of a connection is. */
export type Purpose = "server" | "client";

/** An authority that is trusted, and how many more may follow it. */
interface Issuer {
  readonly terms: CertificateTerms;
  readonly pathLength: number;
  /** Who vouches for it. */
  readonly above: Issuer | undefined;
}

/** `authorities`: the trusted certificates, one PEM block each. They are parsed when the first chain is refused. */
export function goTrust(
  authorities: readonly string[],
  purpose: Purpose,
  clock: Pick<Clock, "wallNow">,
): SecondOpinion {
  let trusted: (CertificateTerms | undefined)[] | undefined;
  return secondOpinionOf((chain) => {
    const isUsable = (terms: CertificateTerms | undefined): terms is CertificateTerms =>
      terms !== undefined && isValid(terms, clock.wallNow()) && serves(terms, purpose);
    const [leaf, ...offered] = chain.map(certificateTerms);
    trusted ??= authorities.map(certificateTerms);
    return (
      isUsable(leaf) && descendsFrom(leaf, trusted.filter(isUsable).filter(hasStrongKey), offered.filter(isUsable))
    );
  });
}

/** {@link goTrust} under a policy, which may turn it off. */
export function permittedGoTrust(
  policy: SecondOpinionPolicy | undefined,
  ...args: Parameters<typeof goTrust>
): SecondOpinion | undefined {
  return policy === undefined ? goTrust(...args) : policy.apply(goTrust(...args));
}

/** From the trusted ones downwards, so that no key is used before somebody vouches for it. */
function descendsFrom(leaf: CertificateTerms, roots: CertificateTerms[], offered: CertificateTerms[]): boolean {
  if (roots.some(({ certificate }) => certificate.raw.equals(leaf.certificate.raw))) return true;
  const issuers: Issuer[] = roots
    .filter(({ isAuthority, isVersion1 }) => isAuthority || isVersion1)
    .map((terms) => ({ terms, pathLength: terms.pathLength, above: undefined }));
  const unproved = new Set(offered.filter(({ isAuthority }) => isAuthority));
  // The list grows while it is read.
  for (const issuer of issuers) {
    if (vouchesFor(issuer, leaf)) return true;
    if (issuer.pathLength === 0) continue;
    for (const next of unproved) {
      if (!vouchesFor(issuer, next)) continue;
      unproved.delete(next);
      issuers.push({ terms: next, pathLength: Math.min(issuer.pathLength - 1, next.pathLength), above: issuer });
    }
  }
  return false;
}

function vouchesFor(issuer: Issuer, signed: CertificateTerms): boolean {
  if (signed.issuer !== issuer.terms.subject || !signed.hasStrongSignature) return false;
  // Go takes a name that comes again with its key for a loop.
  for (let next: Issuer | undefined = issuer; next !== undefined; next = next.above)
    if (next.terms.subject === signed.subject && next.terms.keyInfo === signed.keyInfo) return false;
  return signed.certificate.verify(issuer.terms.key) && hasStrongKey(signed);
}

function isValid({ certificate }: CertificateTerms, nowMs: number): boolean {
  return Date.parse(certificate.validFrom) <= nowMs && nowMs <= Date.parse(certificate.validTo);
}

/** An authority's extended key usage bounds those below it. */
function serves({ purposes }: CertificateTerms, purpose: Purpose): boolean {
  return purposes === undefined || purposes.includes(PURPOSE_IDS[purpose]) || purposes.includes(ANY_PURPOSE);
}

/** Only of a key that somebody vouches for: Node aborts at the details of some malformed ones. */
function hasStrongKey({ key }: CertificateTerms): boolean {
  if (key.asymmetricKeyType === "rsa") return (key.asymmetricKeyDetails?.modulusLength ?? 0) >= RSA_BITS_MIN;
  if (key.asymmetricKeyType === "ec") return CURVES.includes(key.asymmetricKeyDetails?.namedCurve ?? "");
  return key.asymmetricKeyType === "ed25519";
}
