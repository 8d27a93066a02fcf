/**
 * Extracts the common name of a certificate's subject (RFC 5280, 4.1.2.6). Node exposes it only by converting all of
 * the certificate's fields, and some field values crash the process (ADR 0048).
 *
 * ```
 * certificate = SEQ { SEQ { [0] version (absent in version 1), serial, algorithm, issuer, validity, subject, ... },
 *                     ... }
 * subject     = SEQ OF SET OF SEQ { id, value }
 * ```
 */
import { latin1, utf8TextStrict } from "../../base/bytes.ts";
import { type DerElement, DerTag, derObjectId, readDer } from "./der.ts";

const COMMON_NAME_ID = latin1(derObjectId("2.5.4.3").subarray(2));

/**
 * Returns the common name of a DER certificate. Like Go, it takes the last one if there are several. Returns "" if
 * there is none, or if the subject is malformed.
 */
export function commonName(certificate: Uint8Array): string {
  const fields = partsOf(partsOf(readDer(certificate)?.[0])[0]);
  const subject = fields[fields[0]?.tag === DerTag.Integer ? 4 : 5];
  const sets = partsOf(subject).map(({ contents }) => readDer(contents));
  const attributes = sets.flat().map(partsOf);
  // An attribute that cannot be parsed might be a later common name, so return no name at all. A malformed SET shows up
  // in `attributes` as an empty entry.
  if (attributes.some(({ length }) => length !== 2)) return "";
  const value = attributes.findLast(([id]) => latin1(id!.contents) === COMMON_NAME_ID)?.[1];
  return value === undefined ? "" : textOf(value);
}

function partsOf(element: DerElement | undefined): DerElement[] {
  return (element && readDer(element.contents)) ?? [];
}

/** Decodes the ASN.1 string types that Go accepts in names. Returns "" for any other type. */
function textOf({ tag, contents }: DerElement): string {
  switch (tag) {
    case DerTag.Utf8String:
      return utf8TextStrict(contents) ?? "";
    case DerTag.NumericString:
    case DerTag.PrintableString:
    case DerTag.TeletexString:
    case DerTag.Ia5String:
      return latin1(contents);
    case DerTag.BmpString:
      return contents.length % 2 === 0 ? utf16Text(contents) : "";
    default:
      return "";
  }
}

/** Decodes big-endian UTF-16, and strips a terminating zero. */
function utf16Text(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 2) text += String.fromCharCode((bytes[i]! << 8) | bytes[i + 1]!);
  return text.endsWith("\0") ? text.slice(0, -1) : text;
}
