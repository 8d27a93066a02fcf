/**
 * Matches hosts against a certificate by the rules of Go's crypto/x509 (Certificate.VerifyHostname): only subject
 * alternative names count, never the common name, and IP addresses match only IP entries. OpenSSL and Node reject some
 * matches that etcd clusters rely on: a wildcard before a single label (`*.etcd`, for the pods of a Kubernetes
 * service), and a wildcard that matches a label with an underscore.
 */
import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { shortestSpelling, withoutMapping } from "./bind-host.ts";

export interface AlternativeNames {
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
}

/** A valid host name: labels of letters, digits, underscores and hyphens. No label starts with a hyphen. */
const HOST_NAME = /^\w[\w-]*(\.\w[\w-]*)*$/;

/**
 * Returns the certificate's `subjectAltName`. Node throws on names that it cannot print; such a
 * certificate matches no host.
 */
export function printedNames(certificate: X509Certificate): string | undefined {
  try {
    return certificate.subjectAltName;
  } catch {
    return undefined;
  }
}

/** Parses a certificate's `subjectAltName`, in the format that Node prints. */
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

/** Whether a host name or an IP address matches one of the subject alternative names. */
export function matchesHost({ dnsNames, ipAddresses }: AlternativeNames, host: string): boolean {
  const bare = host.replace(/^\[(.*)\]$/, "$1");
  if (isIP(bare) !== 0) return ipAddresses.includes(plainAddress(bare));
  const name = lowerCase(host.replace(/\.$/, ""));
  // A string that is not a valid host name must match exactly, without wildcards.
  const wanted = HOST_NAME.test(name) ? [name, name.replace(/^[^.]+\./, "*.")] : [name];
  return name !== "" && dnsNames.some((listed) => wanted.includes(lowerCase(listed)));
}

/** Lowercases ASCII only, because Unicode has other letters whose lowercase form is `k`. */
function lowerCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** Go's error message for a host that matches none of the subject alternative names. */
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
