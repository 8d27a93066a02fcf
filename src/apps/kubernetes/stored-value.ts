/**
 * Reads and rewrites stored values through their encryption. Everything else carries values as etcd has them, so plain
 * bytes reach no write and no temporary file.
 *
 * A process has one keyring, as an API server has. It is set at the start, from `--encryption-provider-config`.
 */
import { equalBytes } from "../../base/bytes.ts";
import { type DecodedValue, type DecodeOptions, decodeValue, encryptionOf } from "./decode.ts";
import { Keyring, type StoredValue } from "./keyring.ts";

const NO_KEYS = new Keyring([]);
let keyring = NO_KEYS;

export function useKeyring(keys: Keyring | undefined): void {
  keyring = keys ?? NO_KEYS;
}

export function currentKeyring(): Keyring {
  return keyring;
}

/** Returns the decrypted value, or the value itself if no key opens it. Never store the result. */
export function plainBytes(stored: StoredValue): Uint8Array {
  return keyring.open(stored)?.plain ?? stored.value;
}

/** Like `decodeValue()`, but decrypts first. The format is `encrypted` only if no key opens the value. */
export function decodeStored(stored: StoredValue, options?: DecodeOptions): DecodedValue {
  const opened = keyring.open(stored);
  if (opened !== undefined) {
    const { provider, keyName } = opened.encryptionKey;
    return { ...decodeValue(opened.plain, options), decryptedWith: { provider, keyName } };
  }
  const value = decodeValue(stored.value, options);
  if (!keyring.isNamedBy(stored.value)) return value;
  return { ...value, notes: ["not decrypted: the key of that name in --encryption-provider-config does not fit"] };
}

/**
 * Returns the value to store after an edit of its plain bytes, encrypted with the same key as before, if any. Undefined
 * if no key opens the value, or if `edit` returns undefined.
 */
export function rewritten(
  stored: StoredValue,
  edit: (plain: Uint8Array) => Uint8Array | undefined,
): Uint8Array | undefined {
  const opened = keyring.open(stored);
  if (opened === undefined) return encryptionOf(stored.value) === undefined ? edit(stored.value) : undefined;
  const value = edit(opened.plain);
  return value && opened.encryptionKey.seal({ key: stored.key, value });
}

/** Each write gives an encrypted value other bytes, even if the object is the same. */
export function haveSameContents(a: StoredValue, b: StoredValue): boolean {
  return equalBytes(a.value, b.value) || equalBytes(plainBytes(a), plainBytes(b));
}
