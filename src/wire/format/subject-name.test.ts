import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { OddCertificate } from "../../../test/support/odd-certificates.ts";
import { latin1Bytes, utf8 } from "../../base/bytes.ts";
import { DerTag, der, derObjectId, derSequence } from "./der.ts";
import { commonName } from "./subject-name.ts";

const text = (value: string): Uint8Array => der(DerTag.Utf8String, utf8(value));
const name = (value: Uint8Array): Uint8Array => derSequence(derObjectId("2.5.4.3"), value);
const ORGANIZATION = derSequence(derObjectId("2.5.4.10"), text("organization"));

function withSubject(...sets: Uint8Array[][]): Uint8Array {
  const subject = derSequence(...sets.map((set) => der(DerTag.Set, ...set)));
  return new OddCertificate("issuer", { encoded: { subject } }).raw;
}

test("commonName() decodes each ASN.1 string type as OpenSSL does", () => {
  for (const value of [
    ...["bär", "root\nCN=other, O=x", "root\0x", "\ufeffroot"].map(text),
    der(DerTag.NumericString, utf8("12")),
    der(DerTag.PrintableString, utf8("root")),
    der(DerTag.Ia5String, utf8("a@b")),
    der(DerTag.TeletexString, latin1Bytes("bär")),
    der(DerTag.BmpString, Buffer.from("b€r", "utf16le").swap16()),
  ]) {
    const raw = withSubject([name(value)]);
    assert.equal(commonName(raw), new X509Certificate(raw).toLegacyObject().subject.CN);
  }
});

test("a UTF-16 name may have a terminating zero, as in Go", () => {
  assert.equal(commonName(withSubject([name(der(DerTag.BmpString, Uint8Array.of(0, 0x61, 0, 0)))])), "a");
});

test("commonName() returns the last common name, even if it shares a SET with other attributes", () => {
  assert.equal(commonName(withSubject([name(text("a"))], [ORGANIZATION, name(text("b"))], [ORGANIZATION])), "b");
});

test("commonName() returns the subject's name, not the issuer's, for a version 1 certificate", () => {
  assert.equal(commonName(new OddCertificate("a", { issuer: new OddCertificate("b"), extensions: null }).raw), "a");
});

test("commonName() returns an empty string for a missing or malformed name", () => {
  for (const raw of [
    withSubject(),
    withSubject([ORGANIZATION]),
    // Elements with BER's indefinite length, which OpenSSL accepts.
    withSubject([name(text("root"))], [Uint8Array.of(0x30, 0x80, ...name(text("guest")).subarray(2), 0, 0)]),
    withSubject([name(text("root"))], [name(Uint8Array.of(0x2c, 0x80, ...text("guest"), 0, 0))]),
    withSubject([name(text("root"))], [name(derSequence())]),
    withSubject([name(der(DerTag.Utf8String, Uint8Array.of(0x61, 0xff)))]),
    withSubject([name(der(DerTag.BmpString, Uint8Array.of(0, 0x61, 0)))]),
    withSubject([name(text("root"))]).subarray(0, -1),
  ])
    assert.equal(commonName(raw), "");
});
