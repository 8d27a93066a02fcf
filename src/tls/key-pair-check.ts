/** Whether a certificate and a key belong together, refused in the words of Go's crypto/tls (X509KeyPair). */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { missingBlock } from "./pem-blocks.ts";

/** Why the pair cannot be used; undefined when it can. Both are texts of PEM files. */
export function keyPairRefusal(certificatePem: string, keyPem: string): string | undefined {
  const missing = missingBlock(certificatePem, "certificate") ?? missingBlock(keyPem, "key");
  if (missing !== undefined) return missing;
  let leaf: X509Certificate;
  try {
    leaf = new X509Certificate(certificatePem);
  } catch {
    return "x509: malformed certificate";
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(keyPem);
  } catch {
    return "tls: failed to parse private key";
  }
  if (key.asymmetricKeyType !== leaf.publicKey.asymmetricKeyType)
    return "tls: private key type does not match public key type";
  return leaf.checkPrivateKey(key) ? undefined : "tls: private key does not match public key";
}
