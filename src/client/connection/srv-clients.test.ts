import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createServer } from "node:tls";
import { CertificateAuthority, type TestCertificate } from "../../../test/support/certificate-authority.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { discoveredClients, type ResolveSrv } from "./srv-clients.ts";

const authority = new CertificateAuthority("authority");

/** Whether the only member of a domain is taken. As Go's servers do, it refuses a name that ends with a dot. */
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

test("a member is taken if a trusted certificate has the domain among its alternative names", async (t) => {
  const hosts = ["cluster.example"];
  assert.equal(await isTaken(t, "cluster.example", authority.issue({ hosts })), true);
  assert.equal(await isTaken(t, "other.example", authority.issue({ hosts })), false);
  assert.equal(await isTaken(t, "cluster.example", new CertificateAuthority("other").issue({ hosts })), false);
  assert.equal(await isTaken(t, "cluster.example", authority.issue({ hosts }), ""), false);
});

test("a common name does not prove the domain", async (t) => {
  assert.equal(
    await isTaken(t, "cluster.example", authority.issue({ commonName: "cluster.example", hosts: [] })),
    false,
  );
});

test("a domain may be a full name, with a dot at its end", async (t) => {
  assert.equal(await isTaken(t, "cluster.example.", authority.issue({ hosts: ["cluster.example"] })), true);
});

test("a wildcard before a single label proves the domain, as for Go", async (t) => {
  assert.equal(await isTaken(t, "cluster.etcd", authority.issue({ hosts: ["*.etcd"] })), true);
});

test("a member's own certificate may stand in the file of authorities", async (t) => {
  const member = authority.issue({ hosts: ["cluster.example"] });
  assert.equal(await isTaken(t, "cluster.example", member, member.cert), true);
});
