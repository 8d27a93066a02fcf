/**
 * Extracts a certificate's "terms" for `go-trust.ts`: its names, key, constraints and usages (RFC 5280, 4.1 and 4.2).
 * node:crypto also parses the certificate and verifies its signature, but exposes only some of these fields.
 *
 * ```
 * tbs       = SEQ { [0] version (absent in version 1), serial, algorithm, issuer, validity, subject,
 *                   public key, [3] SEQ OF extension }
 * extension = SEQ { id, [critical], OCTET STRING value }
 * ```
 */
import { type KeyObject, X509Certificate } from "node:crypto";
import { type DerElement, DerTag, derObjectId, readDer } from "../format/der.ts";

export interface CertificateTerms {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
  /** The public key info, as its DER contents in hex. `issuer` and `subject` have the same form. */
  readonly keyInfo: string;
  readonly issuer: string;
  readonly subject: string;
  /** True if the certificate's signature uses SHA-256 or stronger. */
  readonly hasStrongSignature: boolean;
  /** True for an X.509 version 1 certificate, which has no extensions. */
  readonly isVersion1: boolean;
  /**
   * True if the basic constraints mark the certificate as a CA, and its key usage, if present, includes keyCertSign.
   */
  readonly isAuthority: boolean;
  /** The path length constraint: how many intermediate CAs may be below this certificate in a chain. */
  readonly pathLength: number;
  /** The extended key usage OIDs, in the format of {@link idOf}. Undefined if the extension is absent. */
  readonly purposes: readonly string[] | undefined;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Converts a dotted object identifier (OID) to its DER contents in hex. */
export function idOf(dotted: string): string {
  return hex(derObjectId(dotted).subarray(2));
}

const KEY_USAGE = idOf("2.5.29.15");
const BASIC_CONSTRAINTS = idOf("2.5.29.19");
const EXTENDED_KEY_USAGE = idOf("2.5.29.37");
/**
 * The extensions that may be critical: key usage, basic constraints, extended key usage, subject alternative names and
 * certificate policies.
 */
const MAY_BE_CRITICAL = [KEY_USAGE, BASIC_CONSTRAINTS, EXTENDED_KEY_USAGE, idOf("2.5.29.17"), idOf("2.5.29.32")];
/**
 * The extensions that we do not evaluate, and so reject: name constraints, policy mappings, policy constraints and
 * inhibit anyPolicy.
 */
const CONSTRAINTS = ["2.5.29.30", "2.5.29.33", "2.5.29.36", "2.5.29.54"].map(idOf);
/** The accepted signature algorithms: RSA and ECDSA with SHA-256, SHA-384 or SHA-512, and Ed25519. */
const STRONG_SIGNATURES = [
  ...["1.2.840.113549.1.1.11", "1.2.840.113549.1.1.12", "1.2.840.113549.1.1.13"],
  ...["1.2.840.10045.4.3.2", "1.2.840.10045.4.3.3", "1.2.840.10045.4.3.4"],
  "1.3.101.112",
].map(idOf);

const EC_KEY = idOf("1.2.840.10045.2.1");
/** The first byte of an uncompressed elliptic curve point (RFC 5480, 2.2). */
const UNCOMPRESSED = 0x04;

const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;
/** The keyCertSign bit in the first byte of the key usage extension. */
const KEY_CERT_SIGN = 0x04;

/**
 * Parses a certificate in DER or PEM. Returns undefined if it is malformed, or has an extension that we do not
 * evaluate: name or policy constraints, or an unknown critical extension.
 */
export function certificateTerms(encoded: Uint8Array | string): CertificateTerms | undefined {
  try {
    return termsOf(new X509Certificate(encoded));
  } catch {
    return undefined;
  }
}

function termsOf(certificate: X509Certificate): CertificateTerms {
  const fields = partsOf(sequenceIn(certificate.raw)[0]);
  const isVersion1 = fields[0]?.tag !== VERSION_TAG;
  const [, algorithm, issuer, , subject, keyInfo, ...rest] = fields.slice(isVersion1 ? 0 : 1);
  const extensions = extensionsIn(rest.find(({ tag }) => tag === EXTENSIONS_TAG));
  if (isVersion1 && extensions.size > 0) throw new Error("extensions in version 1");
  requireUncompressedPoint(keyInfo);
  const basic = extensions.has(BASIC_CONSTRAINTS) ? sequenceIn(extensions.get(BASIC_CONSTRAINTS)!) : [];
  const isMarked = basic[0]?.tag === DerTag.Boolean && hex(basic[0].contents) === "ff";
  const usage = extensions.get(KEY_USAGE);
  // Byte 0 of a BIT STRING is the count of unused bits, so the flags are in byte 1.
  const maySign = usage === undefined || (contentsOf(readDer(usage)?.[0], DerTag.BitString)[1]! & KEY_CERT_SIGN) !== 0;
  // Avoid `certificate.keyUsage`: a long OID in this extension crashes Node.
  const purposes = extensions.get(EXTENDED_KEY_USAGE);
  return {
    certificate,
    key: certificate.publicKey,
    keyInfo: hex(contentsOf(keyInfo, DerTag.Sequence)),
    issuer: hex(contentsOf(issuer, DerTag.Sequence)),
    subject: hex(contentsOf(subject, DerTag.Sequence)),
    hasStrongSignature: STRONG_SIGNATURES.includes(hex(contentsOf(partsOf(algorithm)[0], DerTag.ObjectId))),
    isVersion1,
    isAuthority: isMarked && maySign,
    pathLength: basic[1] === undefined ? Number.POSITIVE_INFINITY : countIn(basic[1]),
    purposes: purposes && sequenceIn(purposes).map((id) => hex(contentsOf(id, DerTag.ObjectId))),
  };
}

/**
 * Throws if an EC key is not an uncompressed point. Go accepts no other form, and Node aborts when asked for the key
 * details of the point at infinity.
 */
function requireUncompressedPoint(keyInfo: DerElement | undefined): void {
  const [algorithm, key] = partsOf(keyInfo);
  const isPoint = hex(contentsOf(partsOf(algorithm)[0], DerTag.ObjectId)) === EC_KEY;
  if (isPoint && contentsOf(key, DerTag.BitString)[1] !== UNCOMPRESSED) throw new Error("no uncompressed point");
}

/** Returns the extensions' values by OID. Throws on a duplicate or unsupported extension. */
function extensionsIn(field: DerElement | undefined): Map<string, Uint8Array> {
  const values = new Map<string, Uint8Array>();
  for (const extension of field === undefined ? [] : sequenceIn(field.contents)) {
    const parts = partsOf(extension);
    const id = hex(contentsOf(parts[0], DerTag.ObjectId));
    const isCritical = parts.length > 2 && hex(contentsOf(parts[1], DerTag.Boolean)) !== "00";
    if (values.has(id) || CONSTRAINTS.includes(id) || (isCritical && !MAY_BE_CRITICAL.includes(id)))
      throw new Error(`extension ${id}`);
    values.set(id, contentsOf(parts.at(-1), DerTag.OctetString));
  }
  return values;
}

function countIn(element: DerElement): number {
  const bytes = contentsOf(element, DerTag.Integer);
  if (bytes.length === 0 || bytes[0]! >= 0x80) throw new Error("no count");
  return Number.parseInt(hex(bytes), 16);
}

function contentsOf(element: DerElement | undefined, tag: number): Uint8Array {
  if (element?.tag !== tag) throw new Error(`no element with the tag ${tag}`);
  return element.contents;
}

function partsOf(sequence: DerElement | undefined): DerElement[] {
  const parts = readDer(contentsOf(sequence, DerTag.Sequence));
  if (parts === undefined) throw new Error("no DER");
  return parts;
}

/** Parses `bytes` as a SEQUENCE and returns its elements. */
function sequenceIn(bytes: Uint8Array): DerElement[] {
  return partsOf(readDer(bytes)?.[0]);
}
