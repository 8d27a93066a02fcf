/**
 * The API server's encryption providers that keep their keys in its configuration file. After the header
 * (encryption.ts), a value has:
 *
 *   aescbc      IV (16 bytes) | ciphertext with PKCS #7 padding
 *   aesgcm      nonce (12)    | ciphertext | tag (16), which also authenticates the etcd key
 *   secretbox   nonce (24)    | tag (16)   | ciphertext
 */
import { type CipherGCMTypes, createCipheriv, createDecipheriv, randomBytes } from "node:crypto";

export interface CipherInput {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** `key` is the etcd key that the value is stored under. The secret is not a property, so nothing can print it. */
export interface Cipher {
  /** False if `open()` may return garbage for a wrong secret. */
  readonly isAuthenticated: boolean;
  /** Throws if the value is damaged, or was sealed with another secret. */
  open(input: CipherInput): Uint8Array;
  seal(input: CipherInput): Uint8Array;
}

export interface Provider {
  readonly secretBytes: readonly number[];
  cipherOf(secret: Uint8Array): Cipher | Promise<Cipher>;
}

export const PROVIDERS: ReadonlyMap<string, Provider> = new Map<string, Provider>([
  ["aescbc", { secretBytes: [16, 24, 32], cipherOf: aesCbc }],
  ["aesgcm", { secretBytes: [16, 24, 32], cipherOf: aesGcm }],
  ["secretbox", { secretBytes: [32], cipherOf: secretbox }],
]);

const CBC_IV_BYTES = 16;
const GCM_NONCE_BYTES = 12;
const GCM_TAG_BYTES = 16;
const SECRETBOX_NONCE_BYTES = 24;

function aesCbc(secret: Uint8Array): Cipher {
  const algorithm = `aes-${secret.length * 8}-cbc`;
  return {
    isAuthenticated: false,
    open({ value }) {
      const decipher = createDecipheriv(algorithm, secret, value.subarray(0, CBC_IV_BYTES));
      return Buffer.concat([decipher.update(value.subarray(CBC_IV_BYTES)), decipher.final()]);
    },
    seal({ value }) {
      const iv = randomBytes(CBC_IV_BYTES);
      const cipher = createCipheriv(algorithm, secret, iv);
      return Buffer.concat([iv, cipher.update(value), cipher.final()]);
    },
  };
}

function aesGcm(secret: Uint8Array): Cipher {
  const algorithm = `aes-${secret.length * 8}-gcm` as CipherGCMTypes;
  const options = { authTagLength: GCM_TAG_BYTES };
  return {
    isAuthenticated: true,
    open({ key, value }) {
      const decipher = createDecipheriv(algorithm, secret, value.subarray(0, GCM_NONCE_BYTES), options);
      decipher.setAAD(key).setAuthTag(value.subarray(-GCM_TAG_BYTES));
      return Buffer.concat([decipher.update(value.subarray(GCM_NONCE_BYTES, -GCM_TAG_BYTES)), decipher.final()]);
    },
    seal({ key, value }) {
      const nonce = randomBytes(GCM_NONCE_BYTES);
      const cipher = createCipheriv(algorithm, secret, nonce, options).setAAD(key);
      return Buffer.concat([nonce, cipher.update(value), cipher.final(), cipher.getAuthTag()]);
    },
  };
}

async function secretbox(secret: Uint8Array): Promise<Cipher> {
  const { xsalsa20poly1305 } = await import("@noble/ciphers/salsa.js");
  return {
    isAuthenticated: true,
    open: ({ value }) =>
      xsalsa20poly1305(secret, value.subarray(0, SECRETBOX_NONCE_BYTES)).decrypt(value.subarray(SECRETBOX_NONCE_BYTES)),
    seal({ value }) {
      const nonce = randomBytes(SECRETBOX_NONCE_BYTES);
      return Buffer.concat([nonce, xsalsa20poly1305(secret, nonce).encrypt(value)]);
    },
  };
}
