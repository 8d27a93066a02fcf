/** Checks the names in a peer's certificate (etcd client/pkg/transport: AllowedCNs, AllowedHostnames, checkCertSAN). */
import type { X509Certificate } from "node:crypto";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { commonName } from "../format/subject-name.ts";
import { alternativeNames, hostMismatch, matchesHost, printedNames } from "../socket/certificate-names.ts";
import { hostAddresses, hostNames } from "../socket/host-lookup.ts";

/** The DNS lookups that the checks need. Tests supply a fake. */
export interface Dns {
  /** Returns the host names of an address. Rejects if there are none. */
  reverse(address: string): Promise<readonly string[]>;
  /** Returns the addresses of a host name. Rejects if there are none. */
  addresses(name: string): Promise<readonly string[]>;
}

export const SYSTEM_DNS: Dns = {
  reverse: hostNames,
  addresses: hostAddresses,
};

/**
 * Returns an error message if a verified certificate has none of the allowed names. Returns undefined if it has one, or
 * if both lists are empty.
 */
export function checkAllowedNames(
  certificate: X509Certificate,
  allowed: { readonly allowedCNs: readonly string[]; readonly allowedHostnames: readonly string[] },
): string | undefined {
  const { allowedCNs, allowedHostnames } = allowed;
  // At most one list is non-empty: `requireConsistent` in server-tls.ts rejects setting both.
  const isAllowed =
    allowedHostnames.length > 0
      ? allowedHostnames.some((host) => matchesHost(alternativeNames(printedNames(certificate)), host))
      : allowedCNs.length === 0 || allowedCNs.includes(commonName(certificate.raw));
  return isAllowed ? undefined : "client certificate authentication failed";
}

/**
 * Checks that a peer connects from a host in its certificate: first by the IP addresses, then by resolving the DNS
 * names. A certificate without alternative names passes. Resolves to an error message, or to undefined on success.
 * Rejects if Node cannot format the names.
 */
export async function checkPeerAddress(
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
  const reason = await checkByDns(remoteHost, dnsNames, dns);
  if (reason === undefined) return undefined;
  const names = dnsNames.map((name) => JSON.stringify(name)).join(" ");
  return `tls: ${JSON.stringify(remoteHost)} does not match any of DNSNames [${names}]${reason}`;
}

/**
 * Resolves to undefined if DNS links the address to one of the names. Otherwise resolves to the last DNS error, or to
 * "" if there was none.
 */
async function checkByDns(address: string, dnsNames: readonly string[], dns: Dns): Promise<string | undefined> {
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
