/**
 * Reads all certificates, keys and revocation lists, in the forms in which users save them: DER, or PEM in UTF-8 or
 * UTF-16 with any surrounding text. For other formats, the error names the format and says how to convert it.
 * DIVERGES: etcd accepts only PEM in ASCII (ADR 0020).
 */
import { type DerElement, DerTag, derElementAt, readDer } from "../codec/der.ts";
import { normalizePem, pemText } from "./pem-blocks.ts";
import { readTlsFile, TlsFileError } from "./watched-files.ts";

/**
 * The PEM label for a DER structure, recognized by the tags of its first fields. `normalizePem()` later refines the
 * label of a key.
 */
const DER_LABELS: readonly (readonly [label: string, tags: readonly number[]])[] = [
  ["CERTIFICATE", [DerTag.Sequence, DerTag.Sequence, DerTag.BitString]],
  ["ENCRYPTED PRIVATE KEY", [DerTag.Sequence, DerTag.OctetString]],
  ["PUBLIC KEY", [DerTag.Sequence, DerTag.BitString]],
  ["PKCS7", [DerTag.ObjectId]],
  ["PRIVATE KEY", [DerTag.Integer]],
];
/**
 * Matches the start of a PKCS #12 file in hex: version 3, then the PKCS #7 content type 1.2.840.113549.1.7. Lengths may
 * use BER encoding.
 */
const PKCS12 = /^30(?:80|81..|82.{4}|83.{6}|..)02010330.{2,8}06092a864886f70d0107/;
const JAVA_KEYSTORE = /^(?:feedfeed|cececece)/;
const USABLE_BLOCK = /^-----BEGIN (?!OPENSSH)[A-Z0-9 ]*(?:CERTIFICATE|KEY)-----/m;
/** Matches an encrypted private key, in PKCS #8 or in OpenSSL's legacy format. */
const ENCRYPTED_KEY = /^-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m;

/**
 * Reads a file as PEM text, passed through `normalizePem()`. Throws TlsFileError if the file is unreadable or in an
 * unsupported format.
 */
export function readPemFile(path: string): string {
  const bytes = readTlsFile(path);
  const format = unsupportedFormat(bytes);
  if (format !== undefined) throw new TlsFileError(`${path} is ${format}`);
  return pemOf(bytes);
}

/** Like {@link readPemFile}, but also rejects a passphrase-protected key. */
export function readKeyFile(path: string): string {
  const pem = readPemFile(path);
  if (isEncryptedKey(pem))
    throw new TlsFileError(`the private key ${path} is encrypted; only keys without a passphrase can be used`);
  return pem;
}

export function isEncryptedKey(pem: string): boolean {
  return ENCRYPTED_KEY.test(pem);
}

/** Converts a file's content to PEM text, passed through `normalizePem()`. Returns "" if it has no blocks. */
export function pemOf(bytes: Uint8Array): string {
  return normalizePem(pemSource(bytes));
}

/**
 * Converts a file's content to text, turning DER structures into PEM blocks and keeping broken blocks. A bundle may be
 * a concatenation of files in different formats, so each DER structure and each block is handled separately.
 */
export function pemSource(bytes: Uint8Array): string {
  let text = "";
  let textStart = 0;
  for (let at = bytes.indexOf(DerTag.Sequence); at >= 0;) {
    const element = derElementAt(bytes, at);
    const label = element && derLabel(element);
    const before = label === undefined ? undefined : asciiOf(bytes.subarray(textStart, at));
    // Accept DER only at the start, or right after a PEM block or another DER structure. Anywhere else, it is part of a
    // structure that is truncated or in another format.
    if (before !== undefined && /(?:^|-----)$/.test(before.trimEnd())) {
      text += `${before}\n${pemText(label!, bytes.subarray(at, element!.end))}`;
      textStart = element!.end;
    }
    at = bytes.indexOf(DerTag.Sequence, Math.max(at + 1, textStart));
  }
  return text + asciiOf(bytes.subarray(textStart));
}

/**
 * Keeps only the non-zero ASCII bytes. PEM is ASCII, so this also decodes UTF-16, which adds only zeros and a byte
 * order mark.
 */
function asciiOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.filter((byte) => byte !== 0 && byte < 0x80)).toString("latin1");
}

function derLabel({ tag, contents }: DerElement): string | undefined {
  const fields = (tag === DerTag.Sequence ? readDer(contents) : undefined) ?? [];
  const label = DER_LABELS.find(([, tags]) => tags.every((each, at) => fields[at]?.tag === each))?.[0];
  if (label === "PRIVATE KEY" && fields.length === 2 && fields[1]!.tag === DerTag.Integer) return "RSA PUBLIC KEY";
  if (label !== "CERTIFICATE") return label;
  // Certificates, CRLs and signing requests have the same outer structure. Only a CRL has a time among its signed
  // top-level fields, and a request has at most four such fields.
  const signed = readDer(fields[0]!.contents) ?? [];
  if (signed.some((each) => each.tag === DerTag.UtcTime || each.tag === DerTag.GeneralizedTime)) return "X509 CRL";
  return signed.length <= 4 ? "CERTIFICATE REQUEST" : label;
}

/**
 * Recognizes unsupported formats for certificates and keys. Returns a description that completes "FILE is ...", or
 * undefined.
 */
export function unsupportedFormat(bytes: Uint8Array): string | undefined {
  const start = Buffer.from(bytes.subarray(0, 32)).toString("hex");
  if (PKCS12.test(start)) return "a PKCS #12 bundle (.p12, .pfx); convert it to PEM with `openssl pkcs12 -nodes`";
  if (JAVA_KEYSTORE.test(start)) return "a Java keystore; export its certificates and key as PEM";
  const text = pemSource(bytes);
  if (USABLE_BLOCK.test(normalizePem(text))) return undefined;
  if (text.includes("-----BEGIN PKCS7-----"))
    return "a PKCS #7 bundle (.p7b); convert it to PEM with `openssl pkcs7 -print_certs`";
  if (/BEGIN OPENSSH PRIVATE KEY|^(?:PuTTY-User-Key|ssh-\w+ AAAA|ecdsa-sha2-)/.test(text))
    return "an SSH key; convert it to PEM";
  if (/-----BEGIN [A-Z0-9 ]+-----(?:\\r)?\\n/.test(text)) return "PEM with \\n in place of its line breaks, as in JSON";
  if (/^\s*LS0tLS1CRUdJT/.test(text))
    return "PEM encoded once more in base64, as in a Kubernetes Secret; decode it with `base64 -d`";
  if (/^\s*M[A-Za-z0-9+/=\s]{60,}$/.test(text)) return "base64 without the BEGIN and END lines of PEM; add them";
  return undefined;
}
