/** Tests that a member and etcdctl read the PEM files that etcd accepts but OpenSSL alone would reject. */

import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { derOf, SAVED_PEM_FORMS, SAVED_TEXT_FORMS } from "../../../test/support/saved-forms.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import { EtcdClient } from "../../client/etcd-client.ts";
import { loadKeys } from "../../etcd/api/services/auth/jwt-keys.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { DerTag, der, derBitString, derInteger, derObjectId, derSequence } from "../format/der.ts";
import { clientTls } from "./client-tls.ts";
import { normalizePem, pemText } from "./pem-blocks.ts";
import { pemOf } from "./pem-file.ts";
import { systemAuthorities } from "./system-authorities.ts";
import { serverMaterial } from "./tls-material.ts";
import { tlsSettings } from "./tls-settings.ts";

const folder = mkdtempSync(join(tmpdir(), "pem-files-"));
after(() => rmSync(folder, { recursive: true }));
const platform = { clock: new NodeClock(), random: new NodeRandom(), logger: SILENT_LOGGER };
const [authority, retired] = [new CertificateAuthority("the CA"), new CertificateAuthority("the retired CA")];
const { cert, key } = authority.issue();
const old = retired.issue();
const RSA = generateKeyPairSync("rsa", { modulusLength: 1024 });
const REVOCATION_LIST = derSequence(
  derSequence(derSequence(), derSequence(), der(DerTag.UtcTime, Buffer.from("270101000000Z"))),
  derSequence(),
  derBitString(Uint8Array.of(1)),
);

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

/** Loads the files as a member and as etcdctl, and throws if either fails. Returns the CAs that the member trusts. */
function use(texts: Partial<Record<"cert" | "key" | "ca", string | Uint8Array>>): string[] {
  const certFile = write("cert", texts.cert ?? cert);
  const keyFile = write("key", texts.key ?? key);
  const trustedCaFile = write("ca", texts.ca ?? authority.cert);
  const flags = { cert: certFile, key: keyFile, cacert: trustedCaFile, serverName: "", insecureSkipVerify: false };
  assert.notEqual(clientTls(flags, platform.clock).secureContext, undefined);
  const peerTls = { ...DEFAULT_SERVER_CONFIG.peerTls, certFile, keyFile, trustedCaFile };
  const settings = tlsSettings({ ...DEFAULT_SERVER_CONFIG, peerTls }, "peer", platform);
  return (serverMaterial(settings, platform).current().ca as string[]).map((text) => `${text.trim()}\n`);
}

const labelled = (pem: string, label: string): string => pem.replace(/(BEGIN|END) [A-Z ]+/g, `$1 ${label}`);

test("a block whose first line is commented out is ignored", () => {
  assert.deepEqual(use({ ca: `#${retired.cert}${authority.cert}` }), [authority.cert]);
  use({ cert: `# ${old.cert}${cert}`, key: `# ${old.key}${key}` });
});

test("blocks are found after a byte order mark, when indented, or on another block's END line", () => {
  for (const form of [(pem: string) => `\ufeff${pem}`, (pem: string) => pem.replace(/^(?=.)/gm, "  ")])
    assert.deepEqual(use({ cert: form(cert), key: form(key), ca: form(authority.cert) }), [authority.cert]);
  assert.deepEqual(use({ ca: retired.cert.trim() + authority.cert }), [retired.cert, authority.cert]);
});

test("a truncated or non-base64 block does not hide a valid block before or after it", () => {
  const forms = [
    (pem: string) => `${pem.slice(0, 100)}\n${pem}`,
    (pem: string) => `${pem}${pem.slice(0, 100)}`,
    (pem: string) => `${pem.replace(/\n./, "\n")}${pem}${pem.replace(/\n./, "\n*")}`,
    // A template wrapped BEGIN and END lines around a secret that already had them.
    (pem: string) => pem.replace(/^-----.*\n/gm, "$&$&"),
  ];
  for (const form of forms)
    assert.deepEqual(use({ cert: form(cert), key: form(key), ca: form(authority.cert) }), [authority.cert]);
});

test("a key's format is detected from its bytes, regardless of its label", () => {
  const sec1 = createPrivateKey(key).export({ type: "sec1", format: "pem" }).toString();
  for (const label of ["PRIVATE KEY", "RSA PRIVATE KEY", "ECDSA PRIVATE KEY"])
    for (const pem of [key, sec1]) use({ key: labelled(pem, label) });
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
  const pkcs1 = privateKey.export({ type: "pkcs1", format: "pem" }).toString();
  assert.equal(normalizePem(labelled(pkcs1, "PRIVATE KEY")), pkcs1);
  for (const type of ["spki", "pkcs1"] as const) {
    const pem = publicKey.export({ type, format: "pem" }).toString();
    for (const label of ["PUBLIC KEY", "RSA PUBLIC KEY"]) assert.equal(normalizePem(labelled(pem, label)), pem);
  }
});

for (const [name, save] of Object.entries(SAVED_PEM_FORMS))
  test(`certificates, keys and revocation lists work as ${name}`, () => {
    assert.deepEqual(use({ cert: save(cert), key: save(key), ca: save(authority.cert) }), [authority.cert]);
    assert.deepEqual(use({ ca: Buffer.concat([save(retired.cert), save(authority.cert)]) }), [
      retired.cert,
      authority.cert,
    ]);
    const named = { SSL_CERT_FILE: write("bundle", save(authority.cert)), SSL_CERT_DIR: join(folder, "none") };
    assert.deepEqual(systemAuthorities(named), [authority.cert]);
    const { privateKey, publicKey } = RSA;
    const pems = [
      ...(["pkcs1", "pkcs8"] as const).map((type) => privateKey.export({ type, format: "pem" })),
      ...(["pkcs1", "spki"] as const).map((type) => publicKey.export({ type, format: "pem" })),
      createPrivateKey(key).export({ type: "sec1", format: "pem" }),
      pemText("X509 CRL", REVOCATION_LIST),
    ];
    for (const pem of pems.map(String)) assert.equal(pemOf(save(pem)), pem);
  });

test("a bundle concatenated from files in any two formats yields both certificates", () => {
  for (const [first, saveFirst] of Object.entries(SAVED_PEM_FORMS))
    for (const [second, saveSecond] of Object.entries(SAVED_PEM_FORMS)) {
      const bundle = Buffer.concat([saveFirst(retired.cert), saveSecond(authority.cert), Buffer.from("\n")]);
      assert.equal(pemOf(bundle), retired.cert + authority.cert, `${first}, then ${second}`);
    }
});

test("a bundle with a part in DER or UTF-16 is refused, and not read without that part", () => {
  for (const [save, cause] of [
    [derOf, /is (partly )?DER/],
    [SAVED_TEXT_FORMS["UTF-16 LE"]!, /is (partly )?UTF-16/],
  ] as const) {
    const parts = [Buffer.from(retired.cert), save(authority.cert)];
    for (const ca of [parts, parts.toReversed()]) assert.throws(() => use({ ca: Buffer.concat(ca) }), cause);
  }
});

test("the error for an unsupported format names that format", () => {
  const encrypted = { type: "pkcs8", cipher: "aes-128-cbc", passphrase: "word" } as const;
  const data = derObjectId("1.2.840.113549.1.7.1");
  const cases: readonly (readonly [string | Uint8Array, RegExp])[] = [
    [createPrivateKey(key).export({ ...encrypted, format: "pem" }), /is encrypted/],
    [createPrivateKey(key).export({ ...encrypted, format: "der" }), /is DER/],
    [derOf(key), /is DER; .*openssl pkey -inform DER/],
    [derOf(cert), /is DER; .*openssl x509 -inform DER/],
    [SAVED_TEXT_FORMS["UTF-16 BE"]!(key), /is UTF-16; .*iconv/],
    [Buffer.from(key, "utf16le"), /is UTF-16/],
    [derSequence(derInteger(Uint8Array.of(3)), derSequence(data, der(0xa0, new Uint8Array(900)))), /PKCS #12/],
    [derSequence(data, der(0xa0, new Uint8Array(900))), /PKCS #7/],
    [Buffer.from("feedfeed00000002", "hex"), /Java keystore/],
    [pemText("OPENSSH PRIVATE KEY", Buffer.from("openssh-key-v1\0")), /an SSH key/],
    [JSON.stringify(key), /in place of its line breaks/],
    [btoa(key), /once more in base64/],
    [key.replace(/-----.*/g, ""), /without the BEGIN and END lines/],
  ];
  for (const [content, cause] of cases) {
    assert.throws(() => use({ key: content }), cause);
    assert.throws(() => loadKeys("ec", new Uint8Array(0), Buffer.from(content)), cause);
    assert.throws(() => new EtcdClient({ tls: { key: Buffer.from(content) } }), cause);
  }
});

test("a CA is also accepted under OpenSSL's other PEM labels", () => {
  for (const label of ["TRUSTED CERTIFICATE", "X509 CERTIFICATE"]) {
    assert.deepEqual(use({ ca: labelled(authority.cert, label) }), [authority.cert]);
    assert.deepEqual(use({ ca: retired.cert + labelled(authority.cert, label) }), [retired.cert, authority.cert]);
  }
});

test("in a member's certificate file, a block with one of OpenSSL's other labels is skipped, as in Go", () => {
  const certFile = write("cert", labelled(retired.cert, "TRUSTED CERTIFICATE") + cert);
  const peerTls = { ...DEFAULT_SERVER_CONFIG.peerTls, certFile, keyFile: write("key", key) };
  const settings = tlsSettings({ ...DEFAULT_SERVER_CONFIG, peerTls }, "peer", platform);
  assert.equal(serverMaterial(settings, platform).current().cert, cert.trim());
});

test("in the system's CA bundle, a broken block does not hide the CAs after it", () => {
  const bundle = write("bundle", `${retired.cert.slice(0, 100)}\n${authority.cert}`);
  assert.deepEqual(systemAuthorities({ SSL_CERT_FILE: bundle, SSL_CERT_DIR: join(folder, "none") }), [authority.cert]);
});
