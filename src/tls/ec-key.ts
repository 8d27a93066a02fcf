/**
 * New EC keys. Node keeps what generated a KeyObject together with the key, and both share a lock: when the garbage
 * collector drops the one while the other is being read (`asymmetricKeyDetails`, `export`, `sign`), the thread waits
 * for itself for ever. Seen in Node 20 in one of a hundred starts with --auto-tls. A key that went through its encoding
 * shares nothing.
 */
import { createPrivateKey, generateKeyPairSync, type KeyObject } from "node:crypto";

export function newEcKey(namedCurve: string): KeyObject {
  const { privateKey } = generateKeyPairSync("ec", {
    namedCurve,
    privateKeyEncoding: { type: "pkcs8", format: "der" },
    publicKeyEncoding: { type: "spki", format: "der" },
  });
  return createPrivateKey({ key: privateKey, format: "der", type: "pkcs8" });
}
