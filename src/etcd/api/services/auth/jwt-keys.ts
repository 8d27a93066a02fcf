/** The signing methods and keys of --auth-token=jwt. Source of behaviour: etcd server/auth/options.go. */

import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { ERRNO_TEXTS } from "../../../../base/errors/errno-text.ts";
import { isEncryptedKey, pemOf, unsupportedFormat } from "../../../../wire/tls/pem-file.ts";
import { AuthOptionsError } from "./token-provider.ts";

type Family = "rsa" | "ec" | "ed25519" | "hmac";
export const SIGN_METHODS: ReadonlyMap<string, Family> = new Map<string, Family>([
  ["RS256", "rsa"],
  ["RS384", "rsa"],
  ["RS512", "rsa"],
  ["PS256", "rsa"],
  ["PS384", "rsa"],
  ["PS512", "rsa"],
  ["ES256", "ec"],
  ["ES384", "ec"],
  ["ES512", "ec"],
  ["EdDSA", "ed25519"],
  ["HS256", "hmac"],
  ["HS384", "hmac"],
  ["HS512", "hmac"],
]);
const KEY_NAMES: Readonly<Record<Exclude<Family, "hmac">, string>> = { rsa: "RSA", ec: "ECDSA", ed25519: "Ed25519" };

/**
 * The minimum RSA key size (RFC 7518, sections 3.3 and 3.5).
 * DIVERGES: etcd accepts shorter keys.
 */
const RSA_BITS_MIN = 2048;

type Key = KeyObject | Uint8Array;

export interface JwtKeys {
  /** The signing key. Undefined if this member can only verify tokens. */
  readonly sign: Key | undefined;
  readonly verify: Key;
}

/** Parses the signing and verification keys. An empty PEM means that the key was not given. Throws AuthOptionsError. */
export function loadKeys(family: Family, publicPem: Uint8Array, privatePem: Uint8Array): JwtKeys {
  const missing = new AuthOptionsError("auth: missing key data");
  if (family === "hmac") {
    if (privatePem.length === 0) throw missing;
    return { sign: privatePem, verify: privatePem };
  }
  const priv = privatePem.length === 0 ? undefined : parsePem(family, "private", privatePem);
  const pub = publicPem.length === 0 ? undefined : parsePem(family, "public", publicPem);
  if (priv === undefined) {
    if (pub === undefined) throw missing;
    return { sign: undefined, verify: pub };
  }
  const derived = createPublicKey(priv);
  if (pub !== undefined && !pub.equals(derived)) {
    throw new AuthOptionsError("auth: public and private keys don't match");
  }
  return { sign: priv, verify: derived };
}

function parsePem(family: Exclude<Family, "hmac">, kind: "private" | "public", pem: Uint8Array): KeyObject {
  const text = pemOf(pem);
  const format = isEncryptedKey(text)
    ? "encrypted; only keys without a passphrase can be used"
    : unsupportedFormat(pem);
  if (format !== undefined) throw new AuthOptionsError(`invalid key: the ${kind} key is ${format}`);
  let key: KeyObject;
  try {
    // createPublicKey would also accept a private key and derive the public one. Go rejects that.
    if (kind === "public" && text.includes("PRIVATE KEY")) throw new Error("a private key");
    key = kind === "private" ? createPrivateKey(text) : createPublicKey(text);
  } catch {
    throw new AuthOptionsError(`invalid key: Key must be a PEM encoded PKCS1 or PKCS8 ${kind} key`);
  }
  if (key.asymmetricKeyType !== family) {
    throw new AuthOptionsError(`key is not a valid ${KEY_NAMES[family]} ${kind} key`);
  }
  const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN;
  if (bits < RSA_BITS_MIN)
    throw new AuthOptionsError(`an RSA key of ${bits} bits is too short for tokens: ${RSA_BITS_MIN} are needed`);
  return key;
}

/** Says why a key file cannot be read. It omits the path, in whose place an HMAC secret may have been given. */
export function unreadableKeyText(option: string, error: unknown): string {
  const { code = "" } = error as NodeJS.ErrnoException;
  return `cannot read the file in ${option}: ${ERRNO_TEXTS[code] ?? "unknown error"}`;
}
