/**
 * Reads certificates and keys, which are PEM as in etcd. For another format, the error names it and says how to convert
 * it.
 */
import { DerTag, readDer } from "../format/der.ts";
import { normalizePem } from "./pem-blocks.ts";
import { readTlsFile, TlsFileError } from "./watched-files.ts";

/**
 * Matches the start of a PKCS #12 file in hex: version 3, then the PKCS #7 content type 1.2.840.113549.1.7. Lengths may
 * use BER encoding.
 */
const PKCS12 = /^30(?:80|81..|82.{4}|83.{6}|..)02010330.{2,8}06092a864886f70d0107/;
const PKCS7 = /^30.{2,8}06092a864886f70d0107/;
const JAVA_KEYSTORE = /^(?:feedfeed|cececece)/;
/** Matches a DER certificate at the start of a file, or after a PEM block. */
const DER_CERTIFICATE = /(?:^|-----\s*)0\x82..0/s;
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
  if (format !== undefined) throw new TlsFileError(`${path} is ${format}`, [path]);
  return pemOf(bytes);
}

/** Like {@link readPemFile}, but also rejects a passphrase-protected key. */
export function readKeyFile(path: string): string {
  const pem = readPemFile(path);
  if (isEncryptedKey(pem))
    throw new TlsFileError(`the private key ${path} is encrypted; only keys without a passphrase can be used`, [path]);
  return pem;
}

export function isEncryptedKey(pem: string): boolean {
  return ENCRYPTED_KEY.test(pem);
}

/** Returns a file's PEM blocks, passed through `normalizePem()`, or "". The text around them may be any bytes. */
export function pemOf(bytes: Uint8Array): string {
  return normalizePem(Buffer.from(bytes).toString());
}

/**
 * Recognizes unsupported formats for certificates and keys. Returns a description that completes "FILE is ...", or
 * undefined. DIVERGES: etcd silently skips a part of a bundle that is DER or UTF-16 (ADR 0020).
 */
export function unsupportedFormat(bytes: Uint8Array): string | undefined {
  const start = Buffer.from(bytes.subarray(0, 32)).toString("hex");
  const text = Buffer.from(bytes).toString("latin1");
  if (PKCS12.test(start)) return "a PKCS #12 bundle (.p12, .pfx); convert it to PEM with `openssl pkcs12 -nodes`";
  if (PKCS7.test(start))
    return "a PKCS #7 bundle (.p7b); convert it to PEM with `openssl pkcs7 -inform DER -print_certs`";
  if (JAVA_KEYSTORE.test(start))
    return "a Java keystore; convert it with `keytool -importkeystore -deststoretype PKCS12`, then `openssl pkcs12 -nodes`";
  const isUsable = USABLE_BLOCK.test(pemOf(bytes));
  const part = isUsable ? "partly " : "";
  if (text.includes("-\0B\0E\0G\0I\0N")) return `${part}UTF-16; convert that with \`iconv -f UTF-16 -t UTF-8\``;
  if (DER_CERTIFICATE.test(text) || (!isUsable && readDer(bytes)?.[0]?.tag === DerTag.Sequence))
    return `${part}DER; convert that to PEM with \`openssl x509 -inform DER\`, or \`openssl pkey -inform DER\` for a key`;
  if (isUsable) return undefined;
  if (text.includes("-----BEGIN PKCS7-----"))
    return "a PKCS #7 bundle (.p7b); convert it to PEM with `openssl pkcs7 -print_certs`";
  if (/BEGIN OPENSSH PRIVATE KEY|^(?:PuTTY-User-Key|ssh-\w+ AAAA|ecdsa-sha2-)/.test(text))
    return "an SSH key; convert a copy to PEM with `ssh-keygen -p -m PEM -f COPY`";
  if (/-----BEGIN [A-Z0-9 ]+-----(?:\\r)?\\n/.test(text)) return "PEM with \\n in place of its line breaks, as in JSON";
  if (/^\s*LS0tLS1CRUdJT/.test(text))
    return "PEM encoded once more in base64, as in a Kubernetes Secret; decode it with `base64 -d`";
  if (/^\s*M[A-Za-z0-9+/=\s]{60,}$/.test(text)) return "base64 without the BEGIN and END lines of PEM; add them";
  return undefined;
}
