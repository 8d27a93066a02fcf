/** Finds the certificate in a CA file on which the trust in a chain rests. It does not decide whether to trust it. */
import { X509Certificate } from "node:crypto";
import type { OfferedChain } from "../socket/second-opinion.ts";

/** Each step down from a CA tries every issuer that was sent, so their number is limited. */
const ISSUERS_MAX = 16;

/**
 * Returns the CA that signed the chain, whatever its dates. Of several, as after the renewal of a CA with its old key,
 * returns the valid one that lasts longest, so that the others can be dropped.
 */
export function trustAnchor(
  chain: OfferedChain,
  authorities: readonly X509Certificate[],
  nowMs: number,
): X509Certificate | undefined {
  const leaf = new X509Certificate(chain.raw);
  const direct = best(
    authorities.filter((ca) => ca.raw.equals(leaf.raw) || hasSigned(ca, leaf)),
    nowMs,
  );
  // Read the issuers only if needed, because Node leaks their memory (peer-chain.ts).
  if (direct !== undefined && isValid(direct, nowMs)) return direct;
  const issuers = chain
    .issuers()
    .slice(0, ISSUERS_MAX)
    .map(({ raw }) => new X509Certificate(raw));
  const leadsToLeaf = (ca: X509Certificate): boolean => {
    // The set grows during the iteration. A key is used only once its own certificate has been verified.
    const signers = new Set([ca]);
    for (const signer of signers) {
      if (hasSigned(signer, leaf)) return true;
      for (const next of issuers) if (!signers.has(next) && hasSigned(signer, next)) signers.add(next);
    }
    return false;
  };
  return best(authorities.filter(leadsToLeaf), nowMs) ?? direct;
}

function hasSigned(issuer: X509Certificate, signed: X509Certificate): boolean {
  return (signed.issuer === issuer.subject || signed.checkIssued(issuer)) && signed.verify(issuer.publicKey);
}

function isValid({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo);
}

function best(candidates: readonly X509Certificate[], nowMs: number): X509Certificate | undefined {
  return candidates.toSorted(
    (a, b) => Number(isValid(b, nowMs)) - Number(isValid(a, nowMs)) || Date.parse(b.validTo) - Date.parse(a.validTo),
  )[0];
}
