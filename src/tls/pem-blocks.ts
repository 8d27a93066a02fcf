/**
 * PEM files as Go reads them, and what one that should hold a certificate or a key lacks, in Go's words (crypto/tls
 * X509KeyPair), which say more than OpenSSL's.
 */

import { DerTag, readDer } from "../codec/der.ts";

/**
 * For Go a block begins a line, so a `#` before it takes it out of use. Beyond Go, what only slipped before it does no
 * harm: spaces, a byte order mark (read as Latin-1 or UTF-8), the end line of a file without a last newline.
 */
const BLOCK =
  /-----BEGIN(?<=(?:^|-----)(?:\xef\xbb\xbf)?\s*-----BEGIN) ([A-Z0-9 ]+)-----([^-]*(?:-(?!----)[^-]*)*)-----END \1-----/gm;

/** A line of `Name: value`, which old programs write above the data. */
const FIELD = /^[^:\n]+:.*$/gm;
const BASE64 = /^[A-Za-z0-9+/]+=*$/;

/**
 * A PEM text such that OpenSSL finds what Go finds: its whole blocks and nothing else. OpenSSL stops at empty lines,
 * fields and broken blocks, which Go passes over. Keys that a passphrase encrypts need their fields.
 */
export function plainPem(pem: string): string {
  const blocks = Array.from(pem.matchAll(BLOCK), ([block, label, body]) => {
    if (body!.includes(",ENCRYPTED")) return `${block}\n`;
    const data = body!.replace(FIELD, "").replace(/\s+/g, "");
    if (!BASE64.test(data) || data.length % 4 !== 0) return "";
    const bytes = Buffer.from(data, "base64");
    return pemText(trueLabel(label!, bytes), bytes);
  });
  return blocks.join("");
}

/** By the tag of the second field: an algorithm (PKCS #8), the key itself (SEC 1), the modulus (PKCS #1). */
const PRIVATE_KEY_LABELS: ReadonlyMap<number | undefined, string> = new Map([
  [DerTag.Sequence, "PRIVATE KEY"],
  [DerTag.OctetString, "EC PRIVATE KEY"],
  [DerTag.Integer, "RSA PRIVATE KEY"],
]);

/** Go tries every format on a key, so programs that label theirs wrongly go unnoticed. OpenSSL believes the label. */
function trueLabel(label: string, bytes: Uint8Array): string {
  const [whole, more] = readDer(bytes) ?? [];
  if (whole === undefined || more !== undefined) return label;
  const [first, second] = readDer(whole.contents) ?? [];
  const beginsWithNumber = first?.tag === DerTag.Integer;
  if (label.endsWith("PUBLIC KEY")) return beginsWithNumber ? "RSA PUBLIC KEY" : "PUBLIC KEY";
  return isKey(label) && beginsWithNumber ? (PRIVATE_KEY_LABELS.get(second?.tag) ?? label) : label;
}

const isKey = (type: string): boolean => type.endsWith("PRIVATE KEY");

/** Undefined when there is a block of the wanted kind. */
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
 * A CA file, after {@link plainPem}: there etcd takes certificates under OpenSSL's other labels too, which it passes
 * over in a certificate file.
 */
export function plainAuthorities(pem: string): string {
  return pem.replace(BLOCK, (block, label: string, body: string) => {
    if (label !== "TRUSTED CERTIFICATE" && label !== "X509 CERTIFICATE") return block;
    // Behind a trusted certificate may stand what it is not trusted for. Go refuses that.
    return readDer(Buffer.from(body, "base64"))?.length === 1 ? block.replaceAll(label, "CERTIFICATE") : block;
  });
}

/** The certificates of a text that {@link plainPem} made. What is no certificate inside stays. */
export function pemCertificates(pem: string): string[] {
  return Array.from(pem.matchAll(BLOCK)).flatMap(([block, label]) => (label === "CERTIFICATE" ? [block] : []));
}

/** The blocks of that label, decoded. One that is cut off or no base64 is empty. */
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
