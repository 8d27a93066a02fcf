/** Node leaks the issuers that are read from a connection, so they must not be read each time a client reconnects. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { PeerChain } from "../socket/peer-chain.ts";
import { RevokedIssuers } from "./revoked-issuers.ts";
import { listenerTls } from "./server-tls.ts";
import type { RevokedCertificates } from "./tls-material.ts";
import { tlsSettings } from "./tls-settings.ts";
import { WatchedFiles } from "./watched-files.ts";

const root = new CertificateAuthority("root");
const middle = new CertificateAuthority("middle", root);
const revoked = new CertificateAuthority("revoked", root);
const client = middle.issue();

function listener(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "revoked-issuers-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (name: string, content: string | Uint8Array): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const own = root.issue();
  const clientTls = {
    ...DEFAULT_SERVER_CONFIG.clientTls,
    certFile: write("cert", own.cert),
    keyFile: write("key", own.key),
    trustedCaFile: write("ca", root.cert),
    crlFile: write("crl", root.revocationList([revoked])),
  };
  const platform = { clock: new NodeClock(), random: new NodeRandom(), logger: SILENT_LOGGER };
  const tls = listenerTls(tlsSettings({ ...DEFAULT_SERVER_CONFIG, clientTls }, "client", platform), platform, false)!;
  /** Returns the outcome of verifying the client when it presents this issuer. */
  const verdict = (issuer: CertificateAuthority | undefined): string => {
    const chain = new PeerChain(new X509Certificate(client.cert).raw, () => undefined);
    const { mock } = t.mock.method(chain, "issuers", () =>
      issuer === undefined ? [] : [new X509Certificate(issuer.cert)],
    );
    if (tls.verifyPeer!(chain, "127.0.0.1") !== undefined) return mock.callCount() === 0 ? "refused unread" : "refused";
    return mock.callCount() === 0 ? "known" : "read";
  };
  return { verdict, write, clock: platform.clock };
}

test("a certificate's issuers are read until a chain without revoked issuers is seen, and not after that", (t) => {
  const { verdict } = listener(t);
  assert.deepEqual([revoked, revoked, middle, middle].map(verdict), ["refused", "refused", "read", "known"]);
});

test("a certificate that was first presented without issuers still has its later issuers checked", (t) => {
  assert.deepEqual([undefined, revoked].map(listener(t).verdict), ["read", "refused"]);
});

test("issuers are read again when the CRL or the CA file changes, or when an issuer expires", (t) => {
  const { verdict, write, clock } = listener(t);
  verdict(middle);
  write("ca", root.cert + revoked.cert);
  assert.deepEqual([middle, middle].map(verdict), ["read", "known"]);
  t.mock.method(clock, "wallNow", () => Date.parse(new X509Certificate(middle.cert).validTo) + 1);
  assert.deepEqual([middle, middle].map(verdict), ["read", "known"]);
  write("crl", root.revocationList([revoked, middle]));
  assert.equal(verdict(middle), "refused");
});

test("a client that keeps presenting a revoked issuer is rechecked only after a pause, or when the CRL changes", (t) => {
  const { verdict, write, clock } = listener(t);
  const now = t.mock.method(clock, "now", () => 0);
  const verdicts = [revoked, revoked, revoked, revoked, middle].map(verdict);
  assert.deepEqual(verdicts, ["refused", "refused", "refused", "refused unread", "refused unread"]);
  now.mock.mockImplementation(() => 300_000);
  assert.deepEqual([revoked, revoked].map(verdict), ["refused", "refused unread"]);
  write("crl", root.revocationList([]));
  assert.deepEqual([revoked, revoked].map(verdict), ["read", "known"]);
});

test("the caches of accepted and of rejected certificates each hold at most ten thousand entries", () => {
  for (const reason of [undefined, "revoked"]) {
    const list = { check: () => reason } as unknown as RevokedCertificates;
    const known = new RevokedIssuers(list, new WatchedFiles([]), new NodeClock());
    const isRead = (id: number): boolean => {
      let wasRead = false;
      const issuers = () => {
        wasRead = true;
        return [{ validTo: "9999" }];
      };
      known.check({ leaf: { fingerprint256: String(id) }, issuers } as unknown as PeerChain);
      return wasRead;
    };
    for (let id = -2; id < 10_000; id++) isRead(Math.max(id, 0));
    assert.deepEqual([0, 10_000, 0].map(isRead), [false, true, true], reason);
  }
});
