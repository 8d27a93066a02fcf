/** Tests the certificate that --auto-tls generates, and the underlying DER encoding. */
import assert from "node:assert/strict";
import { createPrivateKey, X509Certificate } from "node:crypto";
import fs, { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { hostUrl } from "../../base/go/go-url.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import { derInteger, derObjectId, readDer } from "../format/der.ts";
import { derTime } from "./certificate-builder.ts";
import { pemText } from "./pem-blocks.ts";
import { revokedSerials, serialKey } from "./revocation-list.ts";
import { selfSignedCertificate } from "./self-signed.ts";

const folder = mkdtempSync(join(tmpdir(), "self-signed-"));
after(() => rmSync(folder, { recursive: true }));

const URLS = ["127.0.0.1:2379", "[::1]:2379", "etcd.example:2379", "127.0.0.1:2380"].map((host) =>
  hostUrl("https", host),
);

const make = (directory: string, validityYears = 1, urls = URLS) =>
  selfSignedCertificate({
    directory: join(folder, directory),
    urls,
    validityYears,
    clock: new NodeClock(),
    random: new NodeRandom(),
    logger: SILENT_LOGGER,
  });

test("a self-signed P-521 certificate is generated for the hosts, and only its owner can read the key", () => {
  const paths = make("fixtures/client", 3);
  const certificate = new X509Certificate(readFileSync(paths.certFile));
  assert.equal(certificate.subject, "O=etcd");
  assert.equal(certificate.issuer, "O=etcd");
  assert.ok(certificate.ca);
  assert.ok(certificate.verify(certificate.publicKey));
  assert.equal(certificate.publicKey.asymmetricKeyDetails?.namedCurve, "secp521r1");
  assert.equal(certificate.subjectAltName, "IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, DNS:etcd.example");
  assert.deepEqual(certificate.keyUsage, ["1.3.6.1.5.5.7.3.1"]);
  const years = (Date.parse(certificate.validTo) - Date.parse(certificate.validFrom)) / (365 * 86_400_000);
  assert.equal(years, 3);
  assert.match(readFileSync(paths.keyFile, "utf8"), /^-----BEGIN EC PRIVATE KEY-----/);
  assert.ok(certificate.checkPrivateKey(createPrivateKey(readFileSync(paths.keyFile))));
  assert.equal(statSync(paths.keyFile).mode & 0o777, 0o600);
});

test("the certificate names the host of a Unix socket called host:port, and nothing for a socket path", () => {
  const hosts = ["localhost:2379", "etcd.sock", "", "[::ffff:1.2.3.4]:2379"];
  const { certFile } = make(
    "sockets",
    1,
    hosts.map((host) => hostUrl("unixs", host)),
  );
  assert.equal(
    new X509Certificate(readFileSync(certFile)).subjectAltName,
    "DNS:localhost, IP Address:0:0:0:0:0:FFFF:102:304",
  );
});

test("an empty key or certificate is replaced by a new pair", () => {
  for (const name of ["keyFile", "certFile"] as const) {
    fs.truncateSync(make("emptied")[name]);
    const { certFile, keyFile } = make("emptied");
    assert.ok(new X509Certificate(readFileSync(certFile)).checkPrivateKey(createPrivateKey(readFileSync(keyFile))));
  }
});

test("a new key pair is synced before use, so that a power failure cannot leave two empty files", (t) => {
  const synced = t.mock.method(fs, "fsyncSync");
  make("synced");
  assert.equal(synced.mock.callCount(), 2);
});

test("a key pair that a full disk truncated is regenerated, even if an older key exists", (t) => {
  const { writeSync } = fs;
  for (const failing of [1, 2]) {
    const directory = `cut-${failing}`;
    rmSync(make(directory).certFile);
    let writes = 0;
    const write = t.mock.method(fs, "writeSync", (...args: Parameters<typeof writeSync>) => {
      if (++writes === failing) throw Object.assign(new Error("ENOSPC"), { code: "ENOSPC" });
      return writeSync(...args);
    });
    assert.throws(() => make(directory), /cannot write .*cut-\d: no space left on device$/);
    write.mock.restore();
    const { certFile, keyFile } = make(directory);
    assert.ok(new X509Certificate(readFileSync(certFile)).checkPrivateKey(createPrivateKey(readFileSync(keyFile))));
  }
});

test("an existing key pair is reused, and a validity of 0 is rejected", () => {
  const before = readFileSync(make("kept").certFile, "utf8");
  assert.equal(readFileSync(make("kept").certFile, "utf8"), before);
  assert.throws(() => make("never", 0), /selfSignedCertValidity is invalid/);
});

test("a CRL is read in DER and PEM, and other data is rejected", () => {
  const authority = new CertificateAuthority("revoking");
  const [one, two] = [authority.issue(), authority.issue()];
  const expected = [one, two].map((c) => serialKey(new X509Certificate(c.cert).serialNumber));
  const list = authority.revocationList([one, two]);
  assert.deepEqual([...revokedSerials(list)!], expected);
  assert.deepEqual([...revokedSerials(Buffer.from(pemText("X509 CRL", list)))!], expected);
  assert.deepEqual([...revokedSerials(authority.revocationList([]))!], []);
  for (const cut of [1, 5, 30, list.length - 1]) assert.equal(revokedSerials(list.subarray(0, cut)), undefined);
  assert.equal(revokedSerials(new Uint8Array(0)), undefined);
  assert.equal(revokedSerials(Buffer.from(one.cert)), undefined);
  const certificate = new X509Certificate(one.cert).raw;
  assert.equal(revokedSerials(certificate), undefined);
});

test("the DER encoder handles positive integers, long lengths, object identifiers and both time formats", () => {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  assert.equal(hex(derInteger(Uint8Array.of(0, 0, 0x80))), "02020080");
  assert.equal(hex(derInteger(Uint8Array.of(0))), "020100");
  assert.equal(hex(derObjectId("1.2.840.10045.4.3.2")), "06082a8648ce3d040302");
  assert.equal(Buffer.from(derTime(Date.UTC(2049, 11, 31, 23, 59, 59))).toString("latin1", 2), "491231235959Z");
  assert.equal(Buffer.from(derTime(Date.UTC(2050, 0, 1))).toString("latin1", 2), "20500101000000Z");
  const long = derInteger(new Uint8Array(300).fill(1));
  assert.equal(hex(long.subarray(0, 4)), "0282012c");
  assert.equal(readDer(long)![0]!.contents.length, 300);
  assert.equal(readDer(Uint8Array.of(0x30, 0x80)), undefined, "indefinite lengths are not DER");
  assert.equal(readDer(Uint8Array.of(0x30, 5, 0)), undefined, "cut short");
});
