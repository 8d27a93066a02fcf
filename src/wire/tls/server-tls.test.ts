/**
 * Tests listeners over real sockets: which client certificates are accepted, and which changes apply without a restart.
 */
import assert from "node:assert/strict";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import {
  ask,
  authority,
  configOf,
  folder,
  logged,
  logger,
  own,
  platform,
  SERVER_FILES,
  serve,
  server,
  stranger,
  transports,
  write,
} from "../../../test/support/tls-listeners.ts";
import { hostUrl, parseGoUrl } from "../../base/go/go-url.ts";
import { listenAll } from "../../start/listeners/listeners.ts";
import { commonName } from "../format/subject-name.ts";
import { Transport } from "../server/transport.ts";
import { checkAllowedNames, checkPeerAddress } from "./peer-names.ts";
import { prepareTls } from "./server-tls.ts";

test("clients with no certificate, one from another CA, or an expired one are rejected, and the reason is logged", async () => {
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, clientCertAuth: true }), platform));
  assert.equal(await ask(port, own(authority.issue({ commonName: "alice" }))), "alice");
  assert.equal(await ask(port), undefined);
  assert.equal(await ask(port, own(stranger.issue({ commonName: "alice" }))), undefined);
  const expired = authority.issue({ notAfterMs: Date.now() - 1000 });
  assert.equal(await ask(port, own(expired)), undefined);
  assert.equal(await ask(port, own(authority.issue({ clientAuth: false }))), undefined, "not meant for clients");
  assert.equal(await ask(port, { maxVersion: "TLSv1.1", minVersion: "TLSv1.1", ciphers: "ALL@SECLEVEL=0" }), undefined);
  assert.equal(await ask(port, { ...own(expired), maxVersion: "TLSv1.2", ciphers: "AES128-SHA" }), undefined);
  assert.equal(await ask(port, { ...own(expired), ALPNProtocols: ["foo"] }), undefined);
  await assert.rejects(fetch(`http://127.0.0.1:${port}/`));
  const weak = authority.issue({ key: generateKeyPairSync("rsa", { modulusLength: 768 }).privateKey });
  assert.equal(await ask(port, { ...own(weak), ciphers: "ALL@SECLEVEL=0" }), undefined);
  const reasons = logged.filter((line) => line.startsWith("rejected connection on client endpoint"));
  // The messages are Go's, which etcd operators search for.
  const words = [
    "tls: client didn't provide a certificate",
    "tls: failed to verify certificate: x509: certificate signed by unknown authority",
    "tls: failed to verify certificate: x509: certificate has expired or is not yet valid",
    "tls: failed to verify certificate: x509: certificate specifies an incompatible key usage",
    "tls: client offered only unsupported versions",
    "tls: no cipher suite supported by both client and server",
    "tls: client requested unsupported application protocols",
    "tls: first record does not look like a TLS handshake",
    "tls: failed to verify certificate: x509: key or signature too weak, or something in it that its authority or OpenSSL does not allow",
  ];
  assert.equal(reasons.length, words.length);
  for (const [at, text] of words.entries()) assert.ok(reasons[at]!.includes(`"error":"${text}`), reasons[at]);
  for (const reason of reasons) assert.match(reason, /"remote-addr":"127\.0\.0\.1:\d+"/);
  assert.equal(await ask(port, own(authority.issue({ commonName: "bob" }))), "bob", "the server goes on");
});

test("a peer with a rejected certificate is logged once with its address, and differently from a peer that rejects ours", async () => {
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, clientCertAuth: true }), platform), "peer");
  const expired = authority.issue({ notAfterMs: Date.now() - 1000 });
  assert.equal(await ask(port, own(expired)), undefined);
  assert.equal(await ask(port, { ...own(authority.issue()), ca: stranger.cert }), undefined);
  const rejected = (): string[] => logged.filter((line) => line.startsWith("rejected connection on peer endpoint"));
  while (rejected().length < 2) await delay(5);
  await delay(50);
  const reasons = rejected();
  assert.equal(reasons.length, 2, reasons.join("\n"));
  assert.match(reasons[0]!, /"remote-addr":"127\.0\.0\.1:\d+".*certificate has expired/);
  assert.match(reasons[1]!, /"remote-addr":"127\.0\.0\.1:\d+".*closed by the peer during the TLS handshake/);
});

test("a revoked certificate, or one from a revoked CA, is rejected on every listener, without a restart", async () => {
  const intermediate = new CertificateAuthority("intermediate", authority);
  const [alice, bob, carol] = [authority.issue(), authority.issue(), intermediate.issue()];
  const throughIntermediate = { cert: carol.cert + intermediate.cert, key: carol.key };
  const crlFile = write(authority.revocationList([alice]));
  const tls = prepareTls(configOf({ ...SERVER_FILES, clientCertAuth: true, crlFile }), platform);
  for (const which of ["client", "peer", "metrics"] as const) {
    const port = await serve(tls, which);
    assert.equal(await ask(port, own(alice)), undefined, which);
    assert.equal(await ask(port, own(bob)), "nobody", which);
  }
  const port = await serve(tls);
  assert.equal(await ask(port, throughIntermediate), "nobody");
  writeFileSync(crlFile, authority.revocationList([bob, intermediate]));
  assert.equal(await ask(port, own(alice)), "nobody");
  assert.equal(await ask(port, own(bob)), undefined);
  assert.equal(await ask(port, throughIntermediate), undefined);
  assert.equal(await ask(port, { cert: carol.cert + throughIntermediate.cert, key: carol.key }), undefined);
  writeFileSync(crlFile, "no list");
  assert.equal(await ask(port, own(alice)), undefined, "an unreadable list lets nobody in");
  rmSync(crlFile);
  assert.equal(await ask(port, own(alice)), undefined, "nor does a missing one");
  // Simulates a file for which stat fails, as in another user's directory.
  symlinkSync(crlFile, crlFile);
  assert.equal(await ask(port, own(alice)), undefined);
});

test("an intermediate CA is trusted without its root, also after a reload", async () => {
  const intermediate = new CertificateAuthority("intermediate", authority);
  const trustedCaFile = write(intermediate.cert);
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, trustedCaFile, clientCertAuth: true }), platform));
  const alice = own(intermediate.issue({ commonName: "alice" }));
  assert.equal(await ask(port, alice), "alice");
  assert.equal(await ask(port, own(authority.issue())), undefined, "its issuer is not");
  writeFileSync(trustedCaFile, `${intermediate.cert}\n${stranger.cert}`);
  assert.equal(await ask(port, alice), "alice");
  assert.equal(await ask(port, own(stranger.issue({ commonName: "bob" }))), "bob");
});

test("without a CA file, the system's CAs verify dialed peers, as in Go, but cannot admit clients", async (t) => {
  const { SSL_CERT_FILE: before } = process.env;
  t.after(() => {
    if (before === undefined) delete process.env["SSL_CERT_FILE"];
    else process.env["SSL_CERT_FILE"] = before;
  });
  process.env["SSL_CERT_FILE"] = SERVER_FILES.trustedCaFile;
  const files = { ...SERVER_FILES, trustedCaFile: "" };
  assert.throws(() => prepareTls(configOf({ ...files, clientCertAuth: true }), platform), /protects nothing/);
  const port = await serve(prepareTls(configOf(SERVER_FILES), platform));
  assert.equal(await ask(port, prepareTls(configOf(files), platform).dialPeers()), "server");
});

test("sessions are not resumed if client certificates are required, because a session would outlive a revocation", async () => {
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, clientCertAuth: true }), platform));
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    let session: Buffer | undefined;
    const first = connectTls({ host: "127.0.0.1", port, ca: authority.cert, maxVersion, ...own(authority.issue()) });
    first.on("session", (ticket: Buffer) => {
      session = ticket;
    });
    first.end("GET / HTTP/1.0\r\n\r\n");
    first.resume();
    await closedSocket(first);
    const options = { host: "127.0.0.1", port, ca: authority.cert, maxVersion, ...own(authority.issue()) };
    const second = connectTls(session === undefined ? options : { ...options, session });
    await once(second, "secureConnect");
    assert.equal(second.isSessionReused(), false, maxVersion);
    second.destroy();
  }
});

test("certificates and CA bundles are reloaded at each handshake, and a broken file leaves the last good one in use", async () => {
  const paths = { certFile: write(server.cert), keyFile: write(server.key), trustedCaFile: write(authority.cert) };
  const port = await serve(prepareTls(configOf(paths), platform));
  const visitor = stranger.issue({ commonName: "visitor" });
  assert.equal(await ask(port, own(visitor)), undefined);
  writeFileSync(paths.trustedCaFile, authority.cert + stranger.cert);
  assert.equal(await ask(port, own(visitor)), "visitor", "the new CA is known");
  writeFileSync(paths.trustedCaFile, "-----BEGIN CERTIFICATE-----\ntruncated");
  assert.equal(await ask(port, own(visitor)), "visitor");
  assert.equal(logged.filter((line) => line.includes("holds no PEM certificate")).length, 1);

  const next = authority.issue({ commonName: "next" });
  const presented = async (): Promise<string | undefined> => {
    const socket = connectTls({ host: "127.0.0.1", port, ca: authority.cert, ...own(visitor) });
    await once(socket, "secureConnect");
    const certificate = socket.getPeerX509Certificate();
    socket.destroy();
    return certificate?.subject;
  };
  writeFileSync(paths.certFile, next.cert);
  assert.equal(await presented(), "CN=server", "the key does not belong to it yet");
  writeFileSync(paths.keyFile, next.key);
  writeFileSync(paths.trustedCaFile, authority.cert);
  const socket = connectTls({ host: "127.0.0.1", port, ca: authority.cert, ...own(authority.issue()) });
  await once(socket, "secureConnect");
  assert.equal(socket.getPeerX509Certificate()?.subject, "CN=next");
  socket.destroy();
  assert.equal(await ask(port, own(visitor)), undefined, "its CA is no longer known");
});

test("truncated or non-base64 blocks in a PEM file are skipped, as in Go", async () => {
  const cutOff = stranger.cert.slice(0, 300);
  const certFile = write(
    `${cutOff}\n${server.cert}-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----\n${cutOff}`,
  );
  const trustedCaFile = write(`${cutOff}\n${authority.cert}`);
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, certFile, trustedCaFile }), platform));
  assert.equal(await ask(port, own(authority.issue({ commonName: "alice" }))), "alice");
});

test("only certificates with an allowed common name or host name are accepted", async () => {
  const names = await serve(prepareTls(configOf({ ...SERVER_FILES, allowedCNs: ["alice", "bob"] }), platform), "peer");
  assert.equal(await ask(names, own(authority.issue({ commonName: "bob" }))), "bob");
  assert.equal(await ask(names, own(authority.issue({ commonName: "mallory" }))), undefined);
  assert.match(logged.join("\n"), /rejected connection on peer endpoint .*client certificate authentication failed/);
  const hosts = await serve(prepareTls(configOf({ ...SERVER_FILES, allowedHostnames: ["etcd.local"] }), platform));
  assert.equal(await ask(hosts, own(authority.issue({ hosts: ["etcd.local"], commonName: "x" }))), "x");
  assert.equal(await ask(hosts, own(authority.issue({ hosts: ["other"], commonName: "etcd.local" }))), undefined);
});

test("peers must connect from a host in their certificate unless that check is disabled; clients may connect from anywhere", async () => {
  const elsewhere = own(authority.issue({ hosts: ["10.9.9.9"], commonName: "x" }));
  const tls = prepareTls(configOf(SERVER_FILES), platform);
  assert.equal(await ask(await serve(tls, "peer"), elsewhere), undefined);
  assert.match(logged.join("\n"), /x509: certificate is valid for 10\.9\.9\.9, not 127\.0\.0\.1/);
  assert.equal(await ask(await serve(tls, "metrics"), elsewhere), undefined);
  assert.equal(await ask(await serve(tls, "client"), elsewhere), "x");
  const lax = prepareTls(configOf({ ...SERVER_FILES, skipClientSanVerification: true }), platform);
  assert.equal(await ask(await serve(lax, "peer"), elsewhere), "x");
});

test("an address is matched against a certificate's DNS names by reverse and forward lookups", async () => {
  const dns = {
    reverse: (address: string) =>
      address === "10.0.0.1" ? Promise.resolve(["a.pod.example."]) : Promise.reject(new Error("no such host")),
    addresses: (name: string) => Promise.resolve(name === "b.example" ? ["10.0.0.2"] : []),
  };
  const of = (...hosts: string[]): X509Certificate => new X509Certificate(authority.issue({ hosts }).cert);
  assert.equal(await checkPeerAddress(of("*.pod.example"), "10.0.0.1", dns), undefined);
  assert.equal(await checkPeerAddress(of("a.pod.example"), "10.0.0.1", dns), undefined);
  assert.equal(await checkPeerAddress(of("b.example"), "10.0.0.2", dns), undefined);
  assert.equal(await checkPeerAddress(of("10.0.0.9", "b.example"), "10.0.0.2", dns), undefined);
  assert.equal(await checkPeerAddress(of("10.0.0.9"), "10.0.0.9", dns), undefined);
  assert.equal(await checkPeerAddress(of(), "10.0.0.3", dns), undefined, "a certificate without names passes");
  for (const near of ["*.od.example", "*.pod", "pod.example"])
    assert.match((await checkPeerAddress(of(near), "10.0.0.1", dns)) ?? "passed", /does not match/, near);
  assert.equal(
    await checkPeerAddress(of("b.example", "*.pod.example"), "10.0.0.3", dns),
    'tls: "10.0.0.3" does not match any of DNSNames ["b.example" "*.pod.example"] (no such host)',
  );
});

test("special characters cannot make a certificate match another name", () => {
  const odd = new X509Certificate(authority.issue({ hosts: ["a.example", "10.1.2.3", 'x", DNS:evil'] }).cert);
  assert.equal(
    checkAllowedNames(odd, { allowedCNs: [], allowedHostnames: ["evil"] }),
    "client certificate authentication failed",
  );
  const tricky = new X509Certificate(authority.issue({ commonName: "root\nCN=other, O=x" }).cert);
  assert.equal(commonName(tricky.raw), "root\nCN=other, O=x");
});

test("TLS and plaintext share an address that is listed with both schemes", async () => {
  const tls = prepareTls(configOf({ ...SERVER_FILES, trustedCaFile: "" }), platform);
  const probe = await serve(tls);
  const transport = transports.pop()!;
  await transport.close(100);
  const both = new Transport({
    clock: platform.clock,
    logger,
    http: (exchange) => exchange.respond(200, {}, exchange.connection.tls === undefined ? "plain" : "tls"),
    limits: { handshakeTimeoutMs: 1000 },
  });
  transports.push(both);
  const urls = ["http", "https"].map((scheme) => hostUrl(scheme, `127.0.0.1:${probe}`));
  const address = `127.0.0.1:${probe}`;
  assert.deepEqual(await listenAll(both, urls, tls.client, { reusePort: false }), [
    { isSecure: false, address, port: probe },
    { isSecure: true, address, port: probe },
  ]);
  assert.equal(await ask(probe), "tls");
  const plain = connectTcp(probe, "127.0.0.1");
  plain.write("GET / HTTP/1.0\r\n\r\n");
  assert.match((await plain.toArray()).join(""), /plain$/);
  const silent = connectTcp(probe, "127.0.0.1");
  silent.resume();
  await closedSocket(silent);
  while (both.metrics.connections > 0) await new Promise((resolve) => setTimeout(resolve, 5));
  assert.equal(both.metrics.connectionsTotal, 3, "each socket is counted once");
});

test("a Unix socket uses TLS if its scheme is unixs", async () => {
  const transport = new Transport({ clock: platform.clock, logger, http: (e) => e.respond(200, {}, "unix") });
  transports.push(transport);
  const path = join(folder, "sock");
  const url = parseGoUrl(`unixs://${path}`);
  assert.ok(url.ok);
  const tls = prepareTls(configOf({ ...SERVER_FILES, trustedCaFile: "" }), platform);
  await listenAll(transport, [url.url], tls.client, { reusePort: false });
  const socket = connectTls({ path, ca: authority.cert, servername: "localhost" });
  socket.write("GET / HTTP/1.0\r\n\r\n");
  assert.match((await socket.toArray()).join(""), /unix$/);
});
