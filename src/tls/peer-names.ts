/** Which names a certificate must carry (etcd client/pkg/transport: AllowedCNs, AllowedHostnames, checkCertSAN). */
import type { X509Certificate } from "node:crypto";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { commonName } from "../codec/subject-name.ts";
import {
  alternativeNames,
  hostMismatch,
  matchesHost,
  printedNames,
} from "../net/transport/socket/certificate-names.ts";
import { hostAddresses, hostNames } from "../net/transport/socket/host-lookup.ts";

/** What is asked of DNS; tests answer themselves. */
export interface Dns {
  /** Names of an address. Rejects when there are none. */
  reverse(address: string): Promise<readonly string[]>;
  /** Addresses of a name. Rejects when there are none. */
  addresses(name: string): Promise<readonly string[]>;
}

export const SYSTEM_DNS: Dns = {
  reverse: hostNames,
  addresses: hostAddresses,
};

/**
 * The refusal of a verified certificate that carries none of the allowed names; undefined when allowed, or when all
 * are.
 */
export function refuseNames(
  certificate: X509Certificate,
  allowed: { readonly allowedCNs: readonly string[]; readonly allowedHostnames: readonly string[] },
): string | undefined {
  const { allowedCNs, allowedHostnames } = allowed;
  // At most one of the two is set: `requireConsistent` in server-tls.ts refuses both.
  const isAllowed =
    allowedHostnames.length > 0
      ? allowedHostnames.some((host) => matchesHost(alternativeNames(printedNames(certificate)), host))
      : allowedCNs.length === 0 || allowedCNs.includes(commonName(certificate.raw));
  return isAllowed ? undefined : "client certificate authentication failed";
}

/**
 * Whether a peer connects from a host that its certificate names: by IP entries, else by what DNS says of the names. A
 * certificate without alternative names passes. Resolves to the refusal; rejects if Node cannot print the names.
 */
export async function refuseAddress(
  certificate: X509Certificate,
  remoteHost: string,
  dns: Dns,
): Promise<string | undefined> {
  const listed = alternativeNames(certificate.subjectAltName);
  const { dnsNames, ipAddresses } = listed;
  if (dnsNames.length === 0 && ipAddresses.length === 0) return undefined;
  if (ipAddresses.length > 0) {
    if (matchesHost(listed, remoteHost)) return undefined;
    if (dnsNames.length === 0) return hostMismatch(listed, remoteHost);
  }
  const reason = await refuseByDns(remoteHost, dnsNames, dns);
  if (reason === undefined) return undefined;
  const names = dnsNames.map((name) => JSON.stringify(name)).join(" ");
  return `tls: ${JSON.stringify(remoteHost)} does not match any of DNSNames [${names}]${reason}`;
}

/** Undefined on a match, else what DNS failed with (may be empty). */
async function refuseByDns(address: string, dnsNames: readonly string[], dns: Dns): Promise<string | undefined> {
  const wildcards = dnsNames.filter((name) => name.startsWith("*.")).map((name) => name.slice(1));
  const names = dnsNames.filter((name) => !name.startsWith("*."));
  let reason = "";
  const note = (error: unknown): readonly string[] => {
    reason = ` (${reasonOf(error)})`;
    return [];
  };
  for (const found of await dns.reverse(address).catch(note)) {
    const name = found.replace(/\.$/, "");
    if (names.includes(name) || wildcards.some((wildcard) => name.endsWith(wildcard))) return undefined;
  }
  for (const name of names) {
    const addresses = await dns.addresses(name).catch(note);
    if (addresses.includes(address)) return undefined;
  }
  return reason;
}
