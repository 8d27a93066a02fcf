/** Discovery is as strict about certificates as etcdctl is. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createServer } from "node:tls";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { BootstrapError } from "../../src/etcd/disk/bootstrap-error.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { DiscoveryService } from "../../src/start/discovery/discovery-service.ts";
import { CertificateAuthority, type TestCertificate } from "../support/certificate-authority.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const authority = new CertificateAuthority("authority");

/** Runs discovery against a service that disconnects after the TLS handshake. */
async function ask(t: TestContext, pairs: { service: TestCertificate; own: TestCertificate }): Promise<void> {
  const dir = scratchFolder(t);
  const files = { cacert: join(dir, "ca.pem"), cert: join(dir, "cert.pem"), key: join(dir, "key.pem") };
  await writeFile(files.cacert, authority.cert);
  await writeFile(files.cert, pairs.own.cert);
  await writeFile(files.key, pairs.own.key);
  const server = createServer({ ...pairs.service, ALPNProtocols: ["h2"] }, (socket) => socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const endpoints = [`https://localhost:${(server.address() as AddressInfo).port}`];
  await new DiscoveryService({ ...DEFAULT_SERVER_CONFIG.discovery, ...files, endpoints }, new NodeClock()).get("k");
}

test("a discovery service whose certificate has its host only as the common name is not trusted", async (t) => {
  const service = authority.issue({ commonName: "localhost", hosts: [] });
  await assert.rejects(ask(t, { service, own: authority.issue() }), /x509: certificate /);
});

test("a key that does not match the certificate fails the start without retries", async (t) => {
  const own = { ...authority.issue(), key: authority.issue().key };
  await assert.rejects(
    ask(t, { service: authority.issue(), own }),
    new BootstrapError("failed to join discovery cluster (tls: private key does not match public key)"),
  );
});
