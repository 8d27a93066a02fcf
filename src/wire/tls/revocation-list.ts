/**
 * Extracts the serial numbers from certificate revocation lists (CRLs; RFC 5280, section 5).
 *
 * ```
 * CertificateList = SEQ { tbs, algorithm, signature }
 * tbs             = SEQ { [version], algorithm, issuer, thisUpdate, [nextUpdate],
 *                         [SEQ OF SEQ { serial, date, ... }], [[0] extensions] }
 * ```
 *
 * As in etcd (client/pkg/transport, checkCRL), a listed serial number is rejected regardless of its issuer. Neither the
 * CRL's signature nor its dates are checked, because the operator's file is trusted. etcd accepts DER, and 3.5 also
 * PEM. We accept both, and any number of CRLs in PEM.
 */

import { DerTag, derElementAt, readDer } from "../format/der.ts";
import { pemBlocks } from "./pem-blocks.ts";

const EXTENSIONS_TAG = 0xa0;

/**
 * Returns the revoked serial numbers in lowercase hex without leading zeros. Returns undefined if the bytes are not a
 * valid CRL.
 */
export function revokedSerials(bytes: Uint8Array): ReadonlySet<string> | undefined {
  const first = derElementAt(bytes, 0);
  const serials = first && serialsIn(bytes.subarray(0, first.end));
  const text = Buffer.from(bytes.subarray(serials === undefined ? 0 : first!.end)).toString();
  // Anything but padding after a DER list, or binary data beside PEM, may be another list. Skipping it would accept its
  // certificates.
  if (serials !== undefined) return /[^\s\0]/.test(text) ? undefined : serials;
  if (/[^\P{Cc}\s][^\s\0]/u.test(text)) return undefined;
  const lists = pemBlocks(text, "X509 CRL").map(serialsIn);
  if (lists.length === 0 || !lists.every((list) => list !== undefined)) return undefined;
  return new Set(lists.flatMap((list) => [...list]));
}

function serialsIn(body: Uint8Array): Set<string> | undefined {
  const list = readDer(body);
  const parts = list?.length === 1 && list[0]!.tag === DerTag.Sequence ? readDer(list[0]!.contents) : undefined;
  if (parts?.length !== 3 || parts[0]!.tag !== DerTag.Sequence) return undefined;
  const fields = readDer(parts[0]!.contents);
  if (fields === undefined) return undefined;
  let at = fields[0]?.tag === DerTag.Integer ? 1 : 0;
  // Skip the algorithm and the issuer.
  for (let i = 0; i < 2; i++) if (fields[at++]?.tag !== DerTag.Sequence) return undefined;
  if (!isTime(fields[at++]?.tag)) return undefined;
  if (isTime(fields[at]?.tag)) at++;
  const serials = new Set<string>();
  const entries = fields[at]?.tag === DerTag.Sequence ? fields[at++] : undefined;
  if (fields[at]?.tag === EXTENSIONS_TAG) at++;
  // Reject leftover fields. One could be a corrupt list of entries, and skipping it would accept every revoked
  // certificate.
  if (at !== fields.length) return undefined;
  if (entries === undefined) return serials;
  const revoked = readDer(entries.contents);
  if (revoked === undefined) return undefined;
  for (const entry of revoked) {
    const serial = entry.tag === DerTag.Sequence ? readDer(entry.contents)?.[0] : undefined;
    if (serial?.tag !== DerTag.Integer) return undefined;
    const unsigned = BigInt(`0x0${Buffer.from(serial.contents).toString("hex")}`);
    serials.add(BigInt.asIntN(8 * serial.contents.length, unsigned).toString(16));
  }
  return serials;
}

/** Normalizes a hex serial number for comparison: lowercase, without leading zeros. */
export function serialKey(hex: string): string {
  return hex.toLowerCase().replace(/^(-?)0+(?=.)/, "$1");
}

function isTime(tag: number | undefined): boolean {
  return tag === DerTag.UtcTime || tag === DerTag.GeneralizedTime;
}
