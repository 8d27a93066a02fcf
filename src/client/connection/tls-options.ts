/**
 * Lets the client's `tls` option accept certificates and keys in the same formats that the command-line programs accept
 * in files.
 */
import type { ConnectionOptions } from "node:tls";
import { isEncryptedKey, pemOf, unsupportedFormat } from "../../wire/tls/pem-file.ts";

const PEM_OPTIONS = ["ca", "cert", "key", "crl"] as const;

/** Throws TypeError for an unsupported certificate or key format, and for an encrypted key without a passphrase. */
export function checkTlsOptions(tls: ConnectionOptions): void {
  if (tls.secureContext !== undefined) return;
  for (const name of PEM_OPTIONS)
    for (const bytes of [tls[name]].flat().flatMap((each) => bytesOf(each) ?? [])) {
      const format = unsupportedFormat(bytes);
      if (format !== undefined) throw new TypeError(`tls.${name} is ${format}`);
      if (name === "key" && tls.passphrase === undefined && isEncryptedKey(pemOf(bytes)))
        throw new TypeError("tls.key is encrypted; give tls.passphrase too");
    }
}

/**
 * Returns the options with certificates and keys converted to plain PEM. Call it for each connection, because the user
 * may have replaced a certificate.
 */
export function withPlainPem(tls: ConnectionOptions): ConnectionOptions {
  // Node ignores the other options when `secureContext` is set.
  if (tls.secureContext !== undefined) return tls;
  const plain = (value: unknown): unknown => {
    const bytes = bytesOf(value);
    return Array.isArray(value) ? value.map(plain) : (bytes && pemOf(bytes)) || value;
  };
  const given = PEM_OPTIONS.filter((name) => tls[name] !== undefined);
  return { ...tls, ...Object.fromEntries(given.map((name) => [name, plain(tls[name])])) };
}

function bytesOf(value: unknown): Uint8Array | undefined {
  if (typeof value === "string") return Buffer.from(value);
  return value instanceof Uint8Array ? value : undefined;
}
