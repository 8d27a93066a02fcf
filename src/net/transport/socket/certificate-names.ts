/**
 * Which hosts a certificate stands for, by the rules of Go's crypto/x509 (Certificate.VerifyHostname): subject
 * alternative names only, never the common name; IP addresses against IP entries only. OpenSSL and Node refuse some
 * that etcd's clusters use: a wildcard before a single label (`*.etcd`, for the pods of a Kubernetes service), and one
 * that stands for a label with an underscore.
 */
import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { shortestSpelling, withoutMapping } from "./bind-host.ts";

export interface AlternativeNames {
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
}

/** Labels of letters, digits, underscores and hyphens, which no label begins with. */
const HOST_NAME = /^\w[\w-]*(\.\w[\w-]*)*$/;

/** Its `subjectAltName`. Node from version 22 on throws at names that it cannot print: those stand for no host. */
export function printedNames(certificate: X509Certificate): string | undefined {
  try {
    return certificate.subjectAltName;
  } catch {
    return undefined;
  }
}

/** From a certificate's `subjectAltName`, as Node prints it. */
export function alternativeNames(subjectAltName: string | undefined): AlternativeNames {
  const dnsNames: string[] = [];
  const ipAddresses: string[] = [];
  for (const [, kind, quoted] of (subjectAltName ?? "").matchAll(/(?:^|, )([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,]*)/g)) {
    // Node puts values with unusual characters into JSON quotes.
    const value = quoted!.startsWith('"') ? String(JSON.parse(quoted!)) : quoted!;
    if (kind === "DNS") dnsNames.push(value);
    else if (kind === "IP Address") ipAddresses.push(plainAddress(value));
  }
  return { dnsNames, ipAddresses };
}

function plainAddress(address: string): string {
  return withoutMapping(shortestSpelling(address));
}

/** Whether a host name or an IP address is among them. */
export function matchesHost({ dnsNames, ipAddresses }: AlternativeNames, host: string): boolean {
  const bare = host.replace(/^\[(.*)\]$/, "$1");
  if (isIP(bare) !== 0) return ipAddresses.includes(plainAddress(bare));
  const name = lowerCase(host.replace(/\.$/, ""));
  // Anything else than a host name is compared as it is.
  const wanted = HOST_NAME.test(name) ? [name, name.replace(/^[^.]+\./, "*.")] : [name];
  return name !== "" && dnsNames.some((listed) => wanted.includes(lowerCase(listed)));
}

/** Of ASCII only: Unicode has other letters whose lower case is `k`. */
function lowerCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** Go's text when a host is not among them. */
export function hostMismatch({ dnsNames, ipAddresses }: AlternativeNames, host: string): string {
  if (isIP(host) !== 0) {
    return ipAddresses.length === 0
      ? `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`
      : `x509: certificate is valid for ${ipAddresses.join(", ")}, not ${host}`;
  }
  return dnsNames.length === 0
    ? `x509: certificate is not valid for any names, but wanted to match ${host}`
    : `x509: certificate is valid for ${dnsNames.join(", ")}, not ${host}`;
}
