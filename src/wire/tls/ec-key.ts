/**
 * Generates EC keys, and avoids a deadlock in Node. A generated KeyObject shares a lock with the job that generated it.
 * If the garbage collector frees that job while the key is being read (`asymmetricKeyDetails`, `export`, `sign`), the
 * thread deadlocks. This has hit one in a hundred starts with --auto-tls. A key that is exported and imported
 * again shares no lock.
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
