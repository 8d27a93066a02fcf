/**
 * TLS from the flags --cert, --key, --cacert. Source of behaviour: client/v3/config.go (newTLSConfig), client/pkg/transport (TLSInfo).
 */
import { readFileSync } from "node:fs";
import type { PeerCertificate } from "node:tls";
import { readErrorText } from "../../../io/node/file-error.ts";
import { alternativeNames, hostMismatch, matchesHost } from "../../../net/transport/socket/certificate-names.ts";
import type { DialTls } from "../../../net/transport/socket/second-opinion.ts";
import { goTrust } from "../../../server/tls/go-trust.ts";
import { hasPemBlock, missingBlock, pemCertificates, plainPem } from "../../../server/tls/pem-blocks.ts";
import { systemAuthorities } from "../../../server/tls/system-authorities.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { keyPairRefusal } from "./key-pair-check.ts";

export interface SecureFlags {
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  readonly serverName: string;
  readonly insecureTransport: boolean;
  readonly insecureSkipVerify: boolean;
}

/** Throws {@link CommandExit} when files are missing or do not fit. */
export function tlsFromFlags(flags: SecureFlags): DialTls {
  const { cert, key, cacert, serverName } = flags;
  if ((cert === "") !== (key === ""))
    throw refusal(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  const options: DialTls = {
    minVersion: "TLSv1.2",
    rejectUnauthorized: !flags.insecureSkipVerify,
    checkServerIdentity: refuseName,
    ...(cacert === "" ? { ca: systemAuthorities() } : authorities(cacert)),
    // Go trusts whatever is in the file, roots or not.
    allowPartialTrustChain: true,
    ...(cert === "" ? {} : keyPair(cert, key)),
    ...(serverName === "" ? {} : { servername: serverName }),
  };
  return options;
}

/** For an endpoint whose scheme asks for TLS, when no flag does. */
export function tlsWithoutFlags(): DialTls {
  return tlsFromFlags({
    cert: "",
    key: "",
    cacert: "",
    serverName: "",
    insecureTransport: false,
    insecureSkipVerify: false,
  });
}

function authorities(path: string): DialTls {
  const pem = read(path);
  // As for Go, a text without any block is a list of no authorities.
  if (hasPemBlock(pem) && missingBlock(pem, "certificate") !== undefined)
    throw refusal(`${path} holds no PEM certificate`);
  // In a list: for an empty text Node would take its own authorities.
  return { ca: [pem], secondOpinion: goTrust(pemCertificates(pem), "server", { wallNow: Date.now }) };
}

/** Node takes the common name where a certificate has no alternative names; Go does not, since anybody may have got it signed. */
function refuseName(host: string, { subjectaltname }: PeerCertificate): Error | undefined {
  const listed = alternativeNames(subjectaltname);
  return matchesHost(listed, host) ? undefined : new Error(hostMismatch(listed, host));
}

function keyPair(certFile: string, keyFile: string): { cert: string; key: string } {
  const pair = { cert: read(certFile), key: read(keyFile) };
  const reason = keyPairRefusal(pair.cert, pair.key);
  if (reason !== undefined) throw refusal(reason);
  return pair;
}

function read(path: string): string {
  try {
    return plainPem(readFileSync(path, "utf8"));
  } catch (error) {
    throw refusal(readErrorText(path, error));
  }
}

function refusal(reason: string): CommandExit {
  return new CommandExit(ExitCode.BadArgs, reason);
}
