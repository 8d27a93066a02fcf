/** Tests how dialed servers are verified, which ciphers are used, and the errors for invalid settings at startup. */
import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import {
  ask,
  authority,
  configOf,
  folder,
  logged,
  platform,
  SERVER_FILES,
  serve,
  server,
  stranger,
  write,
} from "../../../test/support/tls-listeners.ts";
import { hostUrl } from "../../base/go/go-url.ts";
import type { ServerConfig, TlsConfig } from "../../etcd/member/config/config.ts";
import { NodeDialer } from "../../etcd/member/peer/node-dialer.ts";
import { type ClientTlsFlags, clientTls } from "./client-tls.ts";
import { newEcKey } from "./ec-key.ts";
import { prepareTls } from "./server-tls.ts";
import { tlsSettings } from "./tls-settings.ts";

test("a dialed peer needs an unrevoked certificate from the CA that matches the dialed name", async () => {
  const crlFile = write(authority.revocationList([]), "peer.crl");
  const tls = prepareTls(configOf({ ...SERVER_FILES, crlFile }), platform);
  const port = await serve(tls, "peer");
  assert.equal(tls.dialPeers(), tls.dialPeers(), "the same object until a file changes");
  const dial = async (options: ConnectionOptions): Promise<string> => {
    const socket = connectTls({ host: "127.0.0.1", port, ...options });
    const result = await once(socket, "secureConnect").then(
      () => "connected",
      (error: Error) => error.message,
    );
    socket.destroy();
    return result;
  };
  assert.equal(await dial(tls.dialPeers()), "connected");
  assert.match(
    await dial({ ...tls.dialPeers(), servername: "else.where" }),
    /^x509: certificate is valid for localhost/,
  );
  const allowing = (name: string) =>
    prepareTls(configOf({ ...SERVER_FILES, allowedCNs: [name] }), platform).dialPeers();
  assert.equal(await dial(allowing("server")), "connected");
  assert.equal(await dial(allowing("another")), "client certificate authentication failed");
  writeFileSync(crlFile, authority.revocationList([server]));
  assert.match(await dial(tls.dialPeers()), /revoked/);
  const other = prepareTls(configOf({ ...SERVER_FILES, trustedCaFile: write(stranger.cert) }), platform);
  assert.match(await dial(other.dialPeers()), /unable to|self-signed/);
  const auto = configOf({ autoTls: true }, { dataDir: join(folder, "auto") });
  assert.equal(prepareTls(auto, platform).dialPeers().rejectUnauthorized, false);
});

test("a dialed peer's certificate must allow server authentication", async () => {
  const forClients = authority.issue({ serverAuth: false });
  const port = await serve(
    prepareTls(configOf({ certFile: write(forClients.cert), keyFile: write(forClients.key) }), platform),
  );
  const dialer = new NodeDialer({
    clock: platform.clock,
    dialTimeoutMs: 60_000,
    tls: prepareTls(configOf(SERVER_FILES), platform).dialPeers,
  });
  const { response } = dialer.dial({ method: "GET", url: `https://127.0.0.1:${port}/`, headers: {}, body: undefined });
  await assert.rejects(
    response.finally(() => dialer.close()),
    /key usage|purpose/,
  );
});

test("the command-line clients verify the server's name and CA, unless verification is disabled", async () => {
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, trustedCaFile: "" }), platform));
  const flags = { cert: "", key: "", cacert: SERVER_FILES.trustedCaFile, serverName: "", insecureSkipVerify: false };
  const asking = (more: Partial<ClientTlsFlags>) => ask(port, clientTls({ ...flags, ...more }, platform.clock));
  const cacert = write(stranger.cert);
  assert.equal(await asking({}), "nobody");
  assert.equal(await asking({ serverName: "else.where" }), undefined);
  assert.equal(await asking({ cacert }), undefined);
  assert.equal(await asking({ cacert, insecureSkipVerify: true }), "nobody");
});

function encrypted(type: "pkcs8" | "sec1"): string {
  return createPrivateKey(server.key)
    .export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "secret" })
    .toString();
}

test("unusable files and settings are rejected at startup with an error that names them", () => {
  const other = authority.issue();
  const refused: [Partial<TlsConfig>, Partial<ServerConfig>, RegExp][] = [
    [{ certFile: SERVER_FILES.certFile }, {}, /KeyFile and CertFile must both be present/],
    [
      { ...SERVER_FILES, keyFile: write(other.key) },
      {},
      /^TlsFileError: tls: private key does not match public key \(.*file-.*file-/,
    ],
    [
      { ...SERVER_FILES, certFile: write(server.cert.slice(0, 300)) },
      {},
      /tls: failed to find any PEM data in certificate input \(.*file-/,
    ],
    [{ ...SERVER_FILES, keyFile: write("") }, {}, /tls: failed to find any PEM data in key input/],
    [{ ...SERVER_FILES, keyFile: SERVER_FILES.certFile }, {}, /tls: found a certificate rather than a key in the PEM/],
    [
      { ...SERVER_FILES, certFile: SERVER_FILES.keyFile },
      {},
      /did find a private key; PEM inputs may have been switched/,
    ],
    [
      { ...SERVER_FILES, keyFile: "/nowhere/key" },
      {},
      /^TlsFileError: open \/nowhere\/key: no such file or directory$/,
    ],
    [
      { ...SERVER_FILES, keyFile: write(newEcKey("secp256k1").export({ type: "pkcs8", format: "pem" })) },
      {},
      /x509: unsupported elliptic curve \(secp256k1 in .*file-/,
    ],
    [{ ...SERVER_FILES, trustedCaFile: "/" }, {}, /^TlsFileError: read \/: is a directory$/],
    ...[encrypted("pkcs8"), encrypted("sec1")].map((key): [Partial<TlsConfig>, Partial<ServerConfig>, RegExp] => [
      { ...SERVER_FILES, keyFile: write(key) },
      {},
      /the private key .* is encrypted; only keys without a passphrase can be used/,
    ]),
    [{ ...SERVER_FILES, trustedCaFile: write("") }, {}, /holds no PEM certificate/],
    [{ ...SERVER_FILES, clientCertFile: SERVER_FILES.certFile }, {}, /ClientKeyFile and ClientCertFile must both/],
    [
      { ...SERVER_FILES, allowedCNs: ["a", "b"], allowedHostnames: ["c"] },
      {},
      /AllowedCNs and AllowedHostnames are mutually exclusive \(cns=\["a" "b"\], hostnames=\["c"\]\)$/,
    ],
    [{ ...SERVER_FILES }, { cipherSuites: ["TLS_NO_SUCH"] }, /unexpected TLS cipher suite "TLS_NO_SUCH"/],
    [{ ...SERVER_FILES }, { cipherSuites: ["TLS_RSA_WITH_RC4_128_SHA"] }, /none of the cipher suites/],
    [{}, {}, /cannot listen on TLS for 127\.0\.0\.1:0: KeyFile and CertFile are not presented/],
  ];
  for (const [tls, more, expected] of refused) assert.throws(() => prepareTls(configOf(tls, more), platform), expected);
  const plainPeers = { listenPeerUrls: [], listenClientUrls: [hostUrl("https", "127.0.0.1:1")] };
  assert.throws(
    () => prepareTls(configOf({}, plainPeers), platform),
    /TLS key\/cert \(--cert-file, --key-file\) must be provided for client url https:\/\/127\.0\.0\.1:1 with HTTPS scheme/,
  );
  const metrics = { listenPeerUrls: [], listenClientUrls: [], listenMetricsUrls: [hostUrl("https", "127.0.0.1:1")] };
  assert.throws(() => prepareTls(configOf({}, metrics), platform), /must be provided for metrics secure url/);
});

test("the configured cipher suites (by Go's names) and TLS versions are enforced", async () => {
  const suite = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
  const strict = { cipherSuites: [suite], tlsMaxVersion: "TLS1.2" as const };
  const port = await serve(prepareTls(configOf({ ...SERVER_FILES, trustedCaFile: "" }, strict), platform));
  const agreed = async (options: ConnectionOptions): Promise<string> => {
    const socket = connectTls({ host: "127.0.0.1", port, ca: authority.cert, ...options });
    return once(socket, "secureConnect").then(
      () => {
        const text = `${socket.getProtocol()} ${socket.getCipher().name}`;
        socket.destroy();
        return text;
      },
      () => "refused",
    );
  };
  assert.equal(await agreed({}), "TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384");
  assert.equal(await agreed({ ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256" }), "refused");
  assert.equal(await agreed({ minVersion: "TLSv1.3" }), "refused");
  const demanding = prepareTls(configOf(SERVER_FILES, { tlsMinVersion: "TLS1.3" }), platform);
  assert.equal(await agreed(demanding.dialPeers()), "refused", "also where peers are dialed");
});

test("the default cipher suites all have forward secrecy", async () => {
  const { ciphers } = tlsSettings(configOf(SERVER_FILES), "client", platform);
  const offered = ciphers!.split(":").filter((suite) => !suite.startsWith("TLS_"));
  assert.ok(offered.length >= 4);
  for (const suite of offered) assert.match(suite, /^ECDHE-/);
});

test("a warning is logged for each URL on which the configured TLS settings are ignored", () => {
  const urls = {
    listenClientUrls: [hostUrl("http", "127.0.0.1:2379"), hostUrl("https", "10.0.0.1:2379")],
    listenPeerUrls: [hostUrl("http", "127.0.0.1:2380"), hostUrl("https", "10.0.0.1:2380")],
  };
  prepareTls(configOf({ ...SERVER_FILES, clientCertAuth: true }, urls), platform);
  for (const expected of [
    'scheme is http or unix while key and cert files are present; ignoring key and cert files {"client-url":"http://127.0.0.1:2379"}',
    'scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL {"client-url":"http://127.0.0.1:2379"}',
    'scheme is HTTP while key and cert files are present; ignoring key and cert files {"peer-url":"http://127.0.0.1:2380"}',
    'scheme is HTTP while --peer-client-cert-auth is enabled; ignoring client cert auth for this URL {"peer-url":"http://127.0.0.1:2380"}',
  ])
    assert.ok(logged.includes(expected), expected);
  assert.ok(!logged.join("\n").includes("PRIVATE KEY"));
});
