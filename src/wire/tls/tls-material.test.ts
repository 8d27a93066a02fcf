/**
 * Tests which files and names apply, and when files are reloaded. server-tls.test.ts has the tests with real
 * handshakes.
 */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import fs, { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import type { TlsConfig } from "../../etcd/member/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { dialTls, listenerTls } from "./server-tls.ts";
import { DIAL_FAILURES, dialMaterial, ReloadingValue, RevokedCertificates, serverMaterial } from "./tls-material.ts";
import { type TlsSettings, tlsSettings } from "./tls-settings.ts";

const folder = mkdtempSync(join(tmpdir(), "tls-material-"));
after(() => rmSync(folder, { recursive: true }));
const authority = new CertificateAuthority("the CA");
const platform = { clock: new NodeClock(), random: new NodeRandom(), logger: SILENT_LOGGER };

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

function peerSettings(files: Partial<TlsConfig>, discoverySrv = ""): TlsSettings {
  const peerTls = { ...DEFAULT_SERVER_CONFIG.peerTls, ...files };
  return tlsSettings({ ...DEFAULT_SERVER_CONFIG, dataDir: folder, discoverySrv, peerTls }, "peer", platform);
}

test("peers found by DNS discovery are verified against the discovery domain, or against the dialed name if a CA file is set", () => {
  const proofs = (files: Partial<TlsConfig>): unknown[] => {
    const { servername, checkServerIdentity } = dialTls(peerSettings(files, "our.domain"), platform)();
    const passes = (host: string): boolean => {
      const certificate = new X509Certificate(authority.issue({ hosts: [host] }).cert).toLegacyObject();
      return checkServerIdentity!("dialed.host", certificate) === undefined;
    };
    return [servername, ["our.domain", "dialed.host"].filter(passes)];
  };
  assert.deepEqual(proofs({}), ["our.domain", ["our.domain"]]);
  assert.deepEqual(proofs({ trustedCaFile: write("ca", authority.cert) }), [undefined, ["dialed.host"]]);
});

test("with auto-TLS, the CA file is not read and no client certificate is requested", () => {
  const settings = peerSettings({ autoTls: true, clientCertAuth: true, trustedCaFile: join(folder, "absent") });
  assert.equal(listenerTls(settings, platform, false)!.requestCert, false);
  assert.equal(dialTls(settings, platform)().rejectUnauthorized, false);
});

test("a proxy that skips verification still rejects an unreadable CA file", () => {
  const settings = { ...peerSettings({ trustedCaFile: join(folder, "absent") }), isSelfSigned: true };
  assert.throws(() => dialTls(settings, platform), /absent: no such file/);
});

test("files that failed to load are retried without a further change, and the failure is logged once", (t) => {
  const outcomes = ["old", undefined, undefined, "new"];
  const load = (): string => outcomes.shift() ?? assert.fail("too many open files");
  const warn = t.mock.fn();
  const value = new ReloadingValue(
    [write("value", "old")],
    load,
    { what: "it", ...DIAL_FAILURES },
    { ...SILENT_LOGGER, warn },
  );
  write("value", "changed");
  assert.deepEqual([value.current(), value.current(), value.current(), value.current()], ["old", "old", "new", "new"]);
  outcomes.push("unasked");
  assert.deepEqual([value.current(), warn.mock.callCount()], ["new", 1]);
});

test("a failed reload logs etcd's message for a missing or for an unusable file", (t) => {
  const { cert, key } = authority.issue();
  const settings = peerSettings({ certFile: write("reloaded.crt", cert), keyFile: write("reloaded.key", key) });
  const warn = t.mock.fn();
  const logging = { ...platform, logger: { ...SILENT_LOGGER, warn } };
  const values = [serverMaterial(settings, logging), dialMaterial(settings, logging)];
  for (const spoil of [() => write("reloaded.key", ""), () => fs.rmSync(settings.files.keyFile)]) {
    spoil();
    for (const value of values) value.current();
  }
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    [
      "failed to create peer certificate",
      "failed to create client certificate",
      "failed to find peer cert files",
      "failed to find client cert files",
    ],
  );
});

test("an unreadable CRL rejects all certificates only until it can be read, even if it is unchanged", (t) => {
  const path = write("crl", authority.revocationList([]));
  const chain = [new X509Certificate(authority.cert)];
  const { mock } = t.mock.method(fs, "readFileSync", () => assert.fail("too many open files"));
  syncBuiltinESMExports();
  const revoked = new RevokedCertificates(path, SILENT_LOGGER);
  const refusal = revoked.check(chain);
  mock.restore();
  syncBuiltinESMExports();
  assert.match(refusal!, /too many open files/);
  assert.equal(revoked.check(chain), undefined);
});
