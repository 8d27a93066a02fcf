import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { type AlternativeNames, alternativeNames, hostMismatch, matchesHost } from "./certificate-names.ts";

const authority = new CertificateAuthority("names");
const namesOf = (...hosts: string[]): AlternativeNames =>
  alternativeNames(new X509Certificate(authority.issue({ commonName: "common", hosts }).cert).subjectAltName);

/** Each case has a certificate's names, hosts that Go 1.26 accepts for it, and hosts that Go rejects. */
const CASES: readonly (readonly [string, readonly string[], readonly string[]])[] = [
  ["a.Example", ["a.example", "A.EXAMPLE", "a.example."], ["example", "b.a.example", "a.example..", "common", ""]],
  [
    "*.etcd",
    ["etcd-0.etcd", "etcd_0.etcd", "0.etcd."],
    ["etcd", ".etcd", "-a.etcd", "a.b.etcd", "a/b.etcd", "a.etcd.b"],
  ],
  ["*", [], ["a", "a.b"]],
  ["a*.example", [], ["a.example", "ab.example"]],
  ["a.*.example", [], ["a.b.example"]],
  ["k.example", ["K.example"], ["\u212a.example"]],
  ["10.0.0.1", ["10.0.0.1", "::ffff:10.0.0.1", "[::ffff:a00:1]"], ["10.0.0.2", "::a00:1"]],
  ["fd00::1", ["fd00::1", "[FD00:0::1]"], ["fd00::2"]],
  ["*.0.0.1", [], ["10.0.0.1"]],
];

for (const [listed, accepted, refused] of CASES)
  test(`a certificate for ${listed} matches the same hosts as in Go`, () => {
    const names = namesOf(listed);
    assert.deepEqual(
      [...accepted, ...refused].filter((host) => matchesHost(names, host)),
      accepted,
    );
  });

test("a certificate's names are parsed whatever characters they contain", () => {
  const odd = namesOf("a.example", "10.1.2.3", "::1", 'x", DNS:evil');
  assert.deepEqual(odd, { dnsNames: ["a.example", 'x", DNS:evil'], ipAddresses: ["10.1.2.3", "::1"] });
  assert.equal(hostMismatch(odd, "10.0.0.1"), "x509: certificate is valid for 10.1.2.3, ::1, not 10.0.0.1");
});
