/**
 * Warns about a member's certificates that load, but that the other side of a connection will reject. A file that
 * cannot be read or parsed is skipped, because startup and `--check-config` report it as an error.
 */

import type { X509Certificate } from "node:crypto";
import { type GoUrl, isSecure } from "../../base/go/go-url.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { alternativeNames, matchesHost, printedNames } from "../../wire/socket/certificate-names.ts";
import {
  readCertificates,
  SHARED_AUTHORITY_FIX,
  SHARED_AUTHORITY_RISK,
  sharedAuthority,
} from "../../wire/tls/shared-authority.ts";
import type { SettingWarning } from "./setting-warnings.ts";

export interface CertificateSources {
  readonly readFile: (path: string) => Uint8Array;
  readonly nowMs: number;
  /** Maps an option name to the way the user writes it: a flag, an environment variable or a configuration key. */
  readonly nameOf: (option: string) => string;
}

type Chain = readonly X509Certificate[];

const USAGES = { serverAuth: "1.3.6.1.5.5.7.3.1", clientAuth: "1.3.6.1.5.5.7.3.2" } as const;
const ANY_USAGE = "2.5.29.37.0";

export function certificateWarnings(config: ServerConfig, sources: CertificateSources): SettingWarning[] {
  const { clientTls, peerTls } = config;
  const { nowMs, nameOf } = sources;
  const warnings: SettingWarning[] = [];
  const check = (option: string, path: string, faultsOf: (chain: Chain) => (string | undefined)[]): void => {
    const chain = readCertificates(path, sources.readFile);
    const setting = nameOf(option);
    for (const fault of chain.length === 0 ? [] : faultsOf(chain))
      if (fault !== undefined) warnings.push({ setting, message: `${setting} ${fault}` });
  };
  // Skip the host name check with DNS discovery, where the connecting side may expect the certificate to name the
  // discovery domain instead of the host.
  const names = (chain: Chain, option: string, urls: readonly GoUrl[]): string | undefined =>
    config.discoverySrv === "" ? nameFault(chain[0]!, urls, nameOf(option)) : undefined;
  // Warn only if no CA in the bundle is currently valid: a bundle may keep expired CAs that nothing uses.
  const authorityFaults = (bundle: Chain): (string | undefined)[] =>
    bundle.every((each) => timeFault(each, nowMs) !== undefined) ? [timeFault(bundle[0]!, nowMs)] : [];

  if ([...config.listenClientUrls, ...config.listenClientHttpUrls].some(isSecure)) {
    check("cert-file", clientTls.certFile, (chain) => [
      timeFault(chain[0]!, nowMs),
      usageFault(chain[0]!, "serverAuth", "clients"),
      names(chain, "advertise-client-urls", config.advertiseClientUrls),
    ]);
    check("trusted-ca-file", clientTls.trustedCaFile, authorityFaults);
  }
  if (config.listenPeerUrls.some(isSecure) && peerTls.certFile !== "") {
    const authorities = readCertificates(peerTls.trustedCaFile, sources.readFile);
    const isRequested = peerTls.trustedCaFile !== "" || peerTls.clientCertAuth;
    const common = (chain: Chain, dials: boolean): (string | undefined)[] => [
      timeFault(chain[0]!, nowMs),
      dials && isRequested ? usageFault(chain[0]!, "clientAuth", "the members that this one dials") : undefined,
      authorities.length === 0 || isSignedBy(chain, authorities)
        ? undefined
        : `is not signed by a CA in ${nameOf("peer-trusted-ca-file")}, or lacks an intermediate CA. Members with that CA file reject it`,
    ];
    check("peer-cert-file", peerTls.certFile, (chain) => [
      ...common(chain, peerTls.clientCertFile === ""),
      usageFault(chain[0]!, "serverAuth", "the other members"),
      names(chain, "initial-advertise-peer-urls", config.advertisePeerUrls),
    ]);
    check("peer-client-cert-file", peerTls.clientCertFile, (chain) => common(chain, true));
    check("peer-trusted-ca-file", peerTls.trustedCaFile, authorityFaults);
  }
  check("join-cert", config.joinCert, (chain) => [
    timeFault(chain[0]!, nowMs),
    usageFault(chain[0]!, "clientAuth", "the members that this one joins"),
  ]);
  return warnings;
}

/**
 * Warns if the peer port would accept client certificates, which bypasses authentication. `hasUsers` is true if other
 * settings imply that authentication is enabled. --join-cert normally implies that, but not with --follow, where it
 * logs in to the other cluster that this member copies.
 */
export function peerPortWarning(
  config: ServerConfig,
  { readFile, nameOf }: CertificateSources,
): (SettingWarning & { readonly hasUsers: boolean }) | undefined {
  const reason = sharedAuthority(config, readFile);
  if (reason === undefined) return undefined;
  const { authRootPasswordFile, joinUser, joinCert, follow, authToken } = config;
  return {
    setting: nameOf("peer-trusted-ca-file"),
    message: `${SHARED_AUTHORITY_RISK}: ${reason}. To prevent that, ${SHARED_AUTHORITY_FIX}`,
    hasUsers: Boolean(
      authRootPasswordFile || joinUser || (joinCert && follow.length === 0) || authToken.startsWith("jwt"),
    ),
  };
}

function timeFault({ validFrom, validTo }: X509Certificate, nowMs: number): string | undefined {
  if (Date.parse(validTo) < nowMs) return `expired on ${validTo}`;
  return Date.parse(validFrom) > nowMs ? `is not valid before ${validFrom}: check this machine's clock` : undefined;
}

/**
 * Checks the extended key usage, which Node calls `keyUsage`. A certificate without that extension allows every usage.
 */
function usageFault({ keyUsage }: X509Certificate, usage: keyof typeof USAGES, judges: string): string | undefined {
  if (keyUsage === undefined || keyUsage.includes(USAGES[usage]) || keyUsage.includes(ANY_USAGE)) return undefined;
  return `lacks the extended key usage ${usage}, so ${judges} reject it`;
}

function nameFault(leaf: X509Certificate, urls: readonly GoUrl[], setting: string): string | undefined {
  const listed = alternativeNames(printedNames(leaf));
  const hosts = urls.filter(({ scheme }) => scheme === "https").map(({ hostname }) => hostname);
  const missing = hosts.filter((host) => host !== "0.0.0.0" && host !== "::" && !matchesHost(listed, host));
  if (missing.length === 0) return undefined;
  const has = [...listed.dnsNames, ...listed.ipAddresses].join(", ") || "none";
  return `does not name ${missing.join(", ")}, which ${setting} has. Its alternative names are: ${has}`;
}

/**
 * True if a certificate of the chain is one of the authorities or is signed by one. Signatures within the chain are not
 * checked.
 */
function isSignedBy(chain: Chain, authorities: Chain): boolean {
  return chain.some((each) => authorities.some(({ raw, publicKey }) => raw.equals(each.raw) || each.verify(publicKey)));
}
