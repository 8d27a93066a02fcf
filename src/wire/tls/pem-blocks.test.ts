import assert from "node:assert/strict";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { test } from "node:test";
import { SERVER_CERTIFICATE, SERVER_KEY } from "../../../test/support/test-certificates.ts";
import { missingBlock, normalizeCaLabels, normalizePem, pemCertificates, pemText } from "./pem-blocks.ts";

/** The ways in which editors, mail programs and other tools mangle a PEM file. etcd accepts each of them. */
const FORMS: Record<string, (pem: string) => string> = {
  "as it was": (pem) => pem,
  "from Windows": (pem) => pem.replaceAll("\n", "\r\n"),
  "with empty lines": (pem) => pem.replaceAll("\n", "\n\n"),
  "with fields": (pem) => pem.replace("-----\n", "-----\nFriendly-Name: node-1\nlocalKeyID: 01 02\n\n"),
  "with fields, from Windows": (pem) => pem.replace("-----\n", "-----\nkey: a-b\n\n").replaceAll("\n", "\r\n"),
  "on one line": (pem) => pem.replace(/(?<!-)\n(?!-)/g, ""),
  "below a text": (pem) => `Bag Attributes: <none>\nissuer=CN = ca\n${pem}`,
  "behind another block": (pem) =>
    `-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n${pem}`,
};

for (const [name, form] of Object.entries(FORMS)) {
  test(`a certificate and a key ${name} are read`, () => {
    const certificate = normalizePem(form(SERVER_CERTIFICATE));
    const key = normalizePem(form(SERVER_KEY));
    assert.deepEqual([missingBlock(certificate, "certificate"), missingBlock(key, "key")], [undefined, undefined]);
    const [found = ""] = pemCertificates(certificate);
    assert.ok(new X509Certificate(found).checkPrivateKey(createPrivateKey(key)));
  });
}

test("a passphrase-encrypted key keeps its encryption headers", () => {
  const key =
    "-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n-----END EC PRIVATE KEY-----\n";
  assert.equal(normalizePem(key), key);
});

test("a file without the wanted block is rejected with the error message of etcd 3.7.1", () => {
  const file = (...labels: string[]): string => labels.map((label) => pemText(label, Uint8Array.of(1))).join("");
  const skipped = "input after skipping PEM blocks of the following types:";
  assert.equal(
    missingBlock(file("PUBLIC KEY"), "certificate"),
    `tls: failed to find "CERTIFICATE" PEM block in certificate ${skipped} [PUBLIC KEY]`,
  );
  assert.equal(
    missingBlock(file("CERTIFICATE", "CERTIFICATE"), "key"),
    `tls: failed to find PEM block with type ending in "PRIVATE KEY" in key ${skipped} [CERTIFICATE CERTIFICATE]`,
  );
});

test("a TRUSTED CERTIFICATE with trust settings is not used as a CA, because the settings may restrict it", () => {
  const authorities = (...der: number[]): number =>
    pemCertificates(normalizeCaLabels(pemText("TRUSTED CERTIFICATE", Uint8Array.from(der)))).length;
  assert.deepEqual([authorities(0x30, 0), authorities(0x30, 0, 0x30, 0)], [1, 0]);
});
