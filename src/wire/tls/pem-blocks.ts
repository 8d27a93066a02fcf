/**
 * Parses PEM files as Go does. A missing certificate or key is reported with Go's error messages (crypto/tls
 * X509KeyPair), which are more informative than OpenSSL's.
 */

import { DerTag, readDer } from "../format/der.ts";

/**
 * Matches a PEM block. As in Go, a block must start a line, so a leading `#` comments it out. Unlike Go, we tolerate
 * accidental prefixes: spaces, a byte order mark (which `\s` matches), and the END line of a concatenated file that had
 * no final newline.
 */
const BLOCK = /-----BEGIN(?<=(?:^|-----)\s*-----BEGIN) ([A-Z0-9 ]+)-----([^-]*(?:-(?!----)[^-]*)*)-----END \1-----/gm;

/** Matches a `Name: value` header line, which old programs write above a block's data. */
const FIELD = /^[^:\n]+:.*$/gm;
const BASE64 = /^[A-Za-z0-9+/]+=*$/;

/**
 * Normalizes PEM text to its complete blocks only, so that OpenSSL finds the same blocks as Go. OpenSSL stops at the
 * empty lines, headers and broken blocks that Go skips. Passphrase-encrypted keys keep their headers, which they need.
 */
export function normalizePem(pem: string): string {
  const blocks = Array.from(pem.matchAll(BLOCK), ([block, label, body]) => {
    if (body!.includes(",ENCRYPTED")) return `${block}\n`;
    const data = body!.replace(FIELD, "").replace(/\s+/g, "");
    if (!BASE64.test(data) || data.length % 4 !== 0) return "";
    const bytes = Buffer.from(data, "base64");
    return pemText(actualLabel(label!, bytes), bytes);
  });
  return blocks.join("");
}

/**
 * Maps the DER tag of a private key's second field to the key's PEM label. That field is an algorithm in PKCS #8, the
 * key itself in SEC 1, and the modulus in PKCS #1.
 */
const PRIVATE_KEY_LABELS: ReadonlyMap<number | undefined, string> = new Map([
  [DerTag.Sequence, "PRIVATE KEY"],
  [DerTag.OctetString, "EC PRIVATE KEY"],
  [DerTag.Integer, "RSA PRIVATE KEY"],
]);

/**
 * Returns the PEM label that matches a key's actual format. Go tries every format, so it accepts mislabelled keys,
 * whereas OpenSSL relies on the label.
 */
function actualLabel(label: string, bytes: Uint8Array): string {
  const [whole, more] = readDer(bytes) ?? [];
  if (whole === undefined || more !== undefined) return label;
  const [first, second] = readDer(whole.contents) ?? [];
  const beginsWithNumber = first?.tag === DerTag.Integer;
  if (label.endsWith("PUBLIC KEY")) return beginsWithNumber ? "RSA PUBLIC KEY" : "PUBLIC KEY";
  return isKey(label) && beginsWithNumber ? (PRIVATE_KEY_LABELS.get(second?.tag) ?? label) : label;
}

const isKey = (type: string): boolean => type.endsWith("PRIVATE KEY");

/** Returns Go's error message if the text has no PEM block of the wanted kind, and undefined if it has one. */
export function missingBlock(pem: string, wanted: "certificate" | "key"): string | undefined {
  const types = Array.from(pem.matchAll(BLOCK), (block) => block[1]!);
  const isWanted = wanted === "key" ? isKey : (type: string): boolean => type === "CERTIFICATE";
  if (types.some(isWanted)) return undefined;
  if (types.length === 0) return `tls: failed to find any PEM data in ${wanted} input`;
  if (types.length === 1 && types[0] === "CERTIFICATE")
    return "tls: found a certificate rather than a key in the PEM for the private key";
  if (types.length === 1 && isKey(types[0]!))
    return "tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched";
  const block = wanted === "key" ? 'PEM block with type ending in "PRIVATE KEY"' : '"CERTIFICATE" PEM block';
  return `tls: failed to find ${block} in ${wanted} input after skipping PEM blocks of the following types: [${types.join(" ")}]`;
}

/**
 * Relabels "TRUSTED CERTIFICATE" and "X509 CERTIFICATE" blocks as "CERTIFICATE" in the {@link normalizePem} text of a
 * CA file. etcd accepts these OpenSSL labels in a CA file, but skips them in a certificate file.
 */
export function normalizeCaLabels(pem: string): string {
  return pem.replace(BLOCK, (block, label: string, body: string) => {
    if (label !== "TRUSTED CERTIFICATE" && label !== "X509 CERTIFICATE") return block;
    // A trusted certificate may be followed by OpenSSL trust settings, which can forbid some uses. Go rejects such a
    // block, so do not relabel it.
    return readDer(Buffer.from(body, "base64"))?.length === 1 ? block.replaceAll(label, "CERTIFICATE") : block;
  });
}

/** Returns the CERTIFICATE blocks of a {@link normalizePem} text. Their contents are not validated. */
export function pemCertificates(pem: string): string[] {
  return Array.from(pem.matchAll(BLOCK)).flatMap(([block, label]) => (label === "CERTIFICATE" ? [block] : []));
}

/** Decodes all blocks with this label. A block that is truncated or not base64 yields an empty array. */
export function pemBlocks(text: string, label: string): Uint8Array[] {
  const blocks = text.matchAll(
    new RegExp(`-----BEGIN ${label}-----(?:([\\sA-Za-z0-9+/=]*)-----END ${label}-----)?`, "g"),
  );
  return Array.from(blocks, (block) => Buffer.from(block[1] ?? "", "base64"));
}

export function pemText(label: string, bytes: Uint8Array): string {
  const lines =
    Buffer.from(bytes)
      .toString("base64")
      .match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
}
