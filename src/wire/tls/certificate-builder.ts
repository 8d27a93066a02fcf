/**
 * Builds X.509 v3 certificates (RFC 5280, 4.1) and signs them with node:crypto, for --auto-tls and for tests.
 *
 * ```
 * Certificate = SEQ { tbs, algorithm, BIT STRING signature }
 * tbs         = SEQ { [0] version 2, serial, algorithm, issuer, SEQ { notBefore, notAfter },
 *                     subject, public key, [3] extensions }
 * ```
 */
import { createPublicKey, type KeyObject, sign } from "node:crypto";
import { isIP } from "node:net";
import { utf8 } from "../../base/bytes.ts";
import { DerTag, der, derBitString, derInteger, derObjectId, derSequence } from "../format/der.ts";

export interface CertificateName {
  readonly organization?: string;
  readonly commonName?: string;
}

export interface CertificateRequest {
  /** The serial number: 16 random bytes. */
  readonly serial: Uint8Array;
  readonly subject: CertificateName;
  readonly issuer: CertificateName;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** The host names and IP addresses for the subject alternative names. */
  readonly hosts: readonly string[];
  readonly isAuthority: boolean;
  readonly serverAuth: boolean;
  readonly clientAuth: boolean;
  /** The subject's public key, or the private key from which to derive it. */
  readonly key: KeyObject;
  /** Private EC key of the issuer. */
  readonly issuerKey: KeyObject;
}

const ECDSA_WITH_SHA256 = derSequence(derObjectId("1.2.840.10045.4.3.2"));
const ECDSA_WITH_SHA512 = derSequence(derObjectId("1.2.840.10045.4.3.4"));

/** Builds and signs a certificate, and returns it in DER. */
export function buildCertificate(request: CertificateRequest): Uint8Array {
  const publicKey = request.key.type === "private" ? createPublicKey(request.key) : request.key;
  return signed(request.issuerKey, (algorithm) =>
    derSequence(
      der(0xa0, derInteger(Uint8Array.of(2))),
      derInteger(request.serial),
      algorithm,
      derName(request.issuer),
      derSequence(derTime(request.notBeforeMs), derTime(request.notAfterMs)),
      derName(request.subject),
      publicKey.export({ type: "spki", format: "der" }),
      der(0xa3, derSequence(...extensionsOf(request))),
    ),
  );
}

/** Signs the "to be signed" structure that `tbsOf` builds, and returns SEQ { tbs, algorithm, signature }. */
export function signed(key: KeyObject, tbsOf: (algorithm: Uint8Array) => Uint8Array): Uint8Array {
  const isLarge = key.asymmetricKeyDetails?.namedCurve === "secp521r1";
  const algorithm = isLarge ? ECDSA_WITH_SHA512 : ECDSA_WITH_SHA256;
  const tbs = tbsOf(algorithm);
  return derSequence(tbs, algorithm, derBitString(sign(isLarge ? "sha512" : "sha256", tbs, key)));
}

/** Encodes a distinguished name from an organization and a common name. */
export function derName(name: CertificateName): Uint8Array {
  const parts: Uint8Array[] = [];
  const add = (id: string, value: string | undefined): void => {
    if (value === undefined) return;
    const text = der(DerTag.Utf8String, utf8(value));
    parts.push(der(DerTag.Set, derSequence(derObjectId(id), text)));
  };
  add("2.5.4.10", name.organization);
  add("2.5.4.3", name.commonName);
  return derSequence(...parts);
}

function extensionsOf(request: CertificateRequest): Uint8Array[] {
  const extensions: Uint8Array[] = [];
  const add = (id: string, critical: boolean, value: Uint8Array): void => {
    const flag = critical ? [der(DerTag.Boolean, Uint8Array.of(0xff))] : [];
    extensions.push(derSequence(derObjectId(id), ...flag, der(DerTag.OctetString, value)));
  };
  // The key usage bits: digitalSignature and keyEncipherment, plus keyCertSign and cRLSign for a CA.
  const usage = request.isAuthority ? Uint8Array.of(0xa6) : Uint8Array.of(0xa0);
  add("2.5.29.15", true, derBitString(usage, request.isAuthority ? 1 : 5));
  const purposes: Uint8Array[] = [];
  if (request.serverAuth) purposes.push(derObjectId("1.3.6.1.5.5.7.3.1"));
  if (request.clientAuth) purposes.push(derObjectId("1.3.6.1.5.5.7.3.2"));
  if (purposes.length > 0) add("2.5.29.37", false, derSequence(...purposes));
  const basic = request.isAuthority ? [der(DerTag.Boolean, Uint8Array.of(0xff))] : [];
  add("2.5.29.19", true, derSequence(...basic));
  if (request.hosts.length > 0) add("2.5.29.17", false, derSequence(...request.hosts.map(generalName)));
  return extensions;
}

function generalName(host: string): Uint8Array {
  const version = isIP(host);
  if (version === 0) return der(0x82, utf8(host));
  return der(0x87, version === 4 ? Uint8Array.from(host.split("."), Number) : ipv6Bytes(host));
}

/** Converts an IPv6 address, which node:net must have validated, to its 16 bytes. */
function ipv6Bytes(text: string): Uint8Array {
  const address = text.replace(/%.*$/, "");
  const lastColon = address.lastIndexOf(":");
  const quad = address.slice(lastColon + 1);
  const hex = quad.includes(".")
    ? `${address.slice(0, lastColon + 1)}${quadGroups(quad.split(".").map(Number))}`
    : address;
  const [left = "", right] = hex.split("::");
  const head = left === "" ? [] : left.split(":");
  const tail = right === undefined || right === "" ? [] : right.split(":");
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail];
  return Uint8Array.from(
    groups.flatMap((group) => [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 255]),
  );
}

function quadGroups([a = 0, b = 0, c = 0, d = 0]: readonly number[]): string {
  return `${(a * 256 + b).toString(16)}:${(c * 256 + d).toString(16)}`;
}

/** Encodes a time to the second. RFC 5280 (4.1.2.5) requires UTCTime through 2049, and GeneralizedTime after that. */
export function derTime(epochMs: number): Uint8Array {
  const digits = new Date(epochMs)
    .toISOString()
    .replace(/\.\d+Z$/, "Z")
    .replaceAll(/[-:T]/g, "");
  return Number(digits.slice(0, 4)) < 2050
    ? der(DerTag.UtcTime, utf8(digits.slice(2)))
    : der(DerTag.GeneralizedTime, utf8(digits));
}
