import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createServer } from "node:tls";
import { CertificateAuthority, type TestCertificate } from "../../../test/support/certificate-authority.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { discoveredClients, type ResolveSrv } from "./srv-clients.ts";

const authority = new CertificateAuthority("authority");

/**
 * Returns whether discovery accepts the domain's only member. Like Go's servers, the member rejects a server name with
 * a trailing dot.
 */
async function isTaken(t: TestContext, domain: string, member: TestCertificate, ca = authority.cert): Promise<boolean> {
  const dir = await mkdtemp(join(tmpdir(), "etcd-ts-srv-"));
  t.after(() => rm(dir, { recursive: true, force: true }));
  const trustedCaFile = join(dir, "ca.pem");
  await writeFile(trustedCaFile, ca);
  const server = createServer(
    { ...member, SNICallback: (name, done) => done(name.endsWith(".") ? new Error("a dot") : null) },
    (socket) => socket.on("error", () => undefined).resume(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const resolve: ResolveSrv = async (name) =>
    name.includes("-ssl") ? [{ name: "localhost", port, priority: 0, weight: 0 }] : [];
  const options = { domain, serviceName: "", insecure: false, trustedCaFile };
  return (
    (await discoveredClients(options, { logger: SILENT_LOGGER, clock: new NodeClock() }, resolve)).endpoints.length ===
    1
  );
}

test("a member is accepted if a trusted certificate has the domain among its alternative names", async (t) => {
  const hosts = ["cluster.example"];
  assert.equal(await isTaken(t, "cluster.example", authority.issue({ hosts })), true);
  assert.equal(await isTaken(t, "other.example", authority.issue({ hosts })), false);
  assert.equal(await isTaken(t, "cluster.example", new CertificateAuthority("other").issue({ hosts })), false);
  assert.equal(await isTaken(t, "cluster.example", authority.issue({ hosts }), ""), false);
});

test("a common name does not validate the domain", async (t) => {
  assert.equal(
    await isTaken(t, "cluster.example", authority.issue({ commonName: "cluster.example", hosts: [] })),
    false,
  );
});

test("a domain may be fully qualified, with a trailing dot", async (t) => {
  assert.equal(await isTaken(t, "cluster.example.", authority.issue({ hosts: ["cluster.example"] })), true);
});

test("a wildcard before a single label validates the domain, as in Go", async (t) => {
  assert.equal(await isTaken(t, "cluster.etcd", authority.issue({ hosts: ["*.etcd"] })), true);
});

test("a member's own certificate may be in the CA file", async (t) => {
  const member = authority.issue({ hosts: ["cluster.example"] });
  assert.equal(await isTaken(t, "cluster.example", member, member.cert), true);
});
