import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { checkKeyPair } from "./client-tls.ts";

const authority = new CertificateAuthority("the CA");
const { cert, key } = authority.issue();

test("checkKeyPair() accepts a matching pair, even with surrounding text or blocks", () => {
  assert.equal(checkKeyPair(cert, key), undefined);
  assert.equal(checkKeyPair(`the leaf\n${cert}${authority.cert}`, key), undefined);
  assert.equal(checkKeyPair(cert + key, cert + key), undefined);
});

test("checkKeyPair() returns Go's error messages", () => {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
  const rsaKey = rsa.export({ type: "pkcs8", format: "pem" }).toString();
  const garbage = "-----BEGIN PRIVATE KEY-----\nMAMCAQA=\n-----END PRIVATE KEY-----\n";
  const cases: [certificate: string, key: string, refusal: RegExp][] = [
    ["text", key, /any PEM data in certificate input$/],
    [key, key, /but did find a private key; PEM inputs may have been switched$/],
    [key + key, key, /the following types: \[PRIVATE KEY PRIVATE KEY\]$/],
    [cert, "text", /any PEM data in key input$/],
    [cert, cert, /found a certificate rather than a key/],
    [cert, cert + cert, /in key input after skipping .* \[CERTIFICATE CERTIFICATE\]$/],
    [cert, garbage, /failed to parse private key$/],
    [cert, rsaKey, /private key type does not match public key type$/],
    [cert, authority.issue().key, /private key does not match public key$/],
  ];
  for (const [certificate, own, refusal] of cases) assert.match(checkKeyPair(certificate, own)!, refusal);
});

test("checkKeyPair() reports a passphrase-encrypted key as unparsable, not as missing", () => {
  const encrypted = createPrivateKey(key).export({ type: "sec1", format: "pem", cipher: "aes128", passphrase: "word" });
  assert.equal(checkKeyPair(cert, encrypted.toString()), "tls: failed to parse private key");
});
