/**
 * Certificate revocation lists (RFC 5280, section 5): the serial numbers in them.
 *
 * ```
 * CertificateList = SEQ { tbs, algorithm, signature }
 * tbs             = SEQ { [version], algorithm, issuer, thisUpdate, [nextUpdate], [SEQ OF SEQ { serial, date, ... }], [[0] extensions] }
 * ```
 *
 * As in etcd (client/pkg/transport, checkCRL) a listed serial is refused whoever issued it, and neither the list's
 * signature nor its dates are looked at: the file is the operator's word. PEM is taken too, with any number of lists;
 * etcd takes DER only.
 */

import { DerTag, readDer } from "../codec/der.ts";
import { pemBlocks } from "./pem-blocks.ts";
import { pemSource } from "./pem-file.ts";

const EXTENSIONS_TAG = 0xa0;

/** Serial numbers in lowercase hex without leading zeros; undefined when the bytes are no revocation list. */
export function revokedSerials(bytes: Uint8Array): ReadonlySet<string> | undefined {
  if (bytes[0] === DerTag.Sequence && readDer(bytes) !== undefined) return serialsIn(bytes);
  const lists = pemBlocks(pemSource(bytes), "X509 CRL").map(serialsIn);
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
  // Algorithm and issuer.
  for (let i = 0; i < 2; i++) if (fields[at++]?.tag !== DerTag.Sequence) return undefined;
  if (!isTime(fields[at++]?.tag)) return undefined;
  if (isTime(fields[at]?.tag)) at++;
  const serials = new Set<string>();
  const entries = fields[at]?.tag === DerTag.Sequence ? fields[at++] : undefined;
  if (fields[at]?.tag === EXTENSIONS_TAG) at++;
  // A field that is left over may be the damaged entries: skipping it would let every revoked certificate in.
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

/** The form in which serial numbers are compared. */
export function serialKey(hex: string): string {
  return hex.toLowerCase().replace(/^(-?)0+(?=.)/, "$1");
}

function isTime(tag: number | undefined): boolean {
  return tag === DerTag.UtcTime || tag === DerTag.GeneralizedTime;
}
