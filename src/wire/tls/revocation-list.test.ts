import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { OddCertificate } from "../../../test/support/odd-certificates.ts";
import { utf8 } from "../../base/bytes.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { DerTag, der, derSequence } from "../format/der.ts";
import { derTime } from "./certificate-builder.ts";
import { pemText } from "./pem-blocks.ts";
import { revokedSerials, serialKey } from "./revocation-list.ts";
import { RevokedCertificates } from "./tls-material.ts";

const integer = (hex: string): Uint8Array => der(DerTag.Integer, Buffer.from(hex, "hex"));

function listOf(serial: Uint8Array): Uint8Array {
  const unread = derSequence();
  return derSequence(derSequence(unread, unread, derTime(0), derSequence(derSequence(serial))), unread, unread);
}

test("all CRLs in a PEM file apply, and one broken CRL makes the file unusable", () => {
  const pem = ["01", "02"].map((hex) => pemText("X509 CRL", listOf(integer(hex)))).join("");
  assert.deepEqual(revokedSerials(utf8(pem)), new Set(["1", "2"]));
  assert.equal(revokedSerials(utf8(pem.slice(0, -35))), undefined);
  assert.equal(revokedSerials(utf8(pem.slice(0, pem.indexOf("-----END")))), undefined);
});

test("a file with a CRL in another form beside a PEM one is unusable", () => {
  const [pem, list] = [utf8(pemText("X509 CRL", listOf(integer("01")))), listOf(integer("02"))];
  for (const other of [list, Buffer.from(pemText("X509 CRL", list), "utf16le")]) {
    assert.equal(revokedSerials(Buffer.concat([pem, other])), undefined);
    assert.equal(revokedSerials(Buffer.concat([other, pem])), undefined);
  }
});

test("a revoked serial number is found whether it is positive or negative", () => {
  for (const hex of ["00", "0a", "00ff", "ff", "ff01", "8000"]) {
    const { serialNumber } = new X509Certificate(new OddCertificate("a", { encoded: { serial: integer(hex) } }).raw);
    assert.ok(revokedSerials(listOf(integer(hex)))?.has(serialKey(serialNumber)), hex);
  }
});

test("a CRL that failed to load is retried even if its file is unchanged", (t) => {
  const chain = [new X509Certificate(new OddCertificate("a").raw)];
  const revoked = new RevokedCertificates("absent.crl", SILENT_LOGGER);
  assert.match(revoked.check(chain)!, /absent.crl/);
  const { mock } = t.mock.method(fs, "readFileSync", () => listOf(integer("02")));
  syncBuiltinESMExports();
  const refusal = revoked.check(chain);
  mock.restore();
  syncBuiltinESMExports();
  assert.equal(refusal, undefined);
});
