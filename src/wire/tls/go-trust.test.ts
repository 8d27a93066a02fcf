/**
 * Tests certificates that OpenSSL rejects, on real connections between a listener and its clients.
 * `test/real/go-trust.test.ts` compares random chains with Go.
 */
import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect, createServer, TLSSocket } from "node:tls";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import {
  authorityKeyId,
  basicConstraints,
  extendedKeyUsage,
  extension,
  FOR_LOCALHOST,
  keyUsage,
  OddCertificate,
  type OddOptions,
  ONLY_ELSEWHERE,
  offered,
  subjectKeyId,
  UNKNOWN_CRITICAL,
} from "../../../test/support/odd-certificates.ts";
import { hostUrl } from "../../base/go/go-url.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { NodeDialer } from "../../etcd/member/peer/node-dialer.ts";
import { listenAll } from "../../start/listeners/listeners.ts";
import { GrpcChannel } from "../client/grpc-channel.ts";
import { DerTag, der, derBitString, derObjectId, derSequence } from "../format/der.ts";
import { Transport } from "../server/transport.ts";
import { newEcKey } from "./ec-key.ts";
import { goTrust } from "./go-trust.ts";
import { checkAllowedNames } from "./peer-names.ts";
import { prepareTls, type ServerTls } from "./server-tls.ts";

const clock = new NodeClock();
const platform = { clock, random: new NodeRandom(), logger: SILENT_LOGGER };
const url = hostUrl("https", "127.0.0.1:0");

function authority(name: string, { extensions, ...rest }: OddOptions = {}): OddCertificate {
  return new OddCertificate(name, { extensions: [basicConstraints(true), ...(extensions ?? [])], ...rest });
}

function leaf(issuer: OddOptions["issuer"], { extensions, ...rest }: OddOptions = {}): OddCertificate {
  return new OddCertificate("member", { issuer, extensions: [FOR_LOCALHOST, ...(extensions ?? [])], ...rest });
}

interface Party {
  readonly trusts: readonly OddCertificate[];
  readonly shows: readonly OddCertificate[];
}

const pemOf = (certificates: readonly OddCertificate[]): string => certificates.map(({ cert }) => cert).join("");

function tlsOf(t: TestContext, { trusts, shows }: Party): ServerTls & { readonly trustedCaFile: string } {
  const folder = mkdtempSync(join(tmpdir(), "go-trust-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const [certFile, keyFile, trustedCaFile] = [pemOf(shows), shows[0]!.key, pemOf(trusts)].map((text, at) => {
    writeFileSync(join(folder, `${at}.pem`), text);
    return join(folder, `${at}.pem`);
  }) as [string, string, string];
  const peerTls = {
    ...DEFAULT_SERVER_CONFIG.peerTls,
    certFile,
    keyFile,
    trustedCaFile,
    skipClientSanVerification: true,
  };
  return { ...prepareTls({ ...DEFAULT_SERVER_CONFIG, listenPeerUrls: [url], peerTls }, platform), trustedCaFile };
}

async function serve(t: TestContext, tls: ServerTls): Promise<number> {
  const transport = new Transport({
    ...platform,
    http: (exchange) => exchange.respond(200, {}, exchange.connection.tls!.peerCommonName),
  });
  t.after(() => {
    transport.destroy();
    return transport.close(100);
  });
  return (await listenAll(transport, [url], tls.peer, { reusePort: false }))[0]!.port;
}

/** Returns whether a connection succeeds, first with the peer dialer and then with a gRPC client. */
async function connects(port: number, { dialPeers }: ServerTls, host = "localhost"): Promise<boolean[]> {
  const dialer = new NodeDialer({ clock, dialTimeoutMs: 20_000, tls: dialPeers });
  const { response } = dialer.dial({ url: `https://${host}:${port}/`, method: "GET", headers: {}, body: undefined });
  const channel = GrpcChannel.dial({ clock, address: { host, port }, tls: dialPeers() });
  const ends = await Promise.allSettled([response, channel.then((dialled) => dialled.close())]);
  dialer.close();
  return ends.map(({ status }) => status === "fulfilled");
}

const root = authority("root");
/** OpenSSL rejects this for a client, whose key usage must allow signatures. */
const FROM_KUBERNETES_MANUAL = [keyUsage("keyEncipherment", "dataEncipherment"), extendedKeyUsage("server", "client")];
/** A key usage that OpenSSL rejects for servers too. */
const ODD = [keyUsage("dataEncipherment")];
const namesake = authority("member");
const nextRoot = authority("root");
const middle = authority("middle", { issuer: root });
const withKeyId = authority("root", { extensions: [subjectKeyId(1)] });
const version1 = new OddCertificate("root", { extensions: null });
const selfSigned = leaf(undefined, { extensions: ODD });

const TRUSTED: Readonly<Record<string, Party>> = {
  "the key usage of Kubernetes' manual": {
    trusts: [root],
    shows: [leaf(root, { extensions: FROM_KUBERNETES_MANUAL })],
  },
  "any purpose": { trusts: [root], shows: [leaf(root, { extensions: [extendedKeyUsage("any")] })] },
  "the same name as its authority": { trusts: [namesake], shows: [leaf(namesake)] },
  "the second of two authorities of one name": { trusts: [root, nextRoot], shows: [leaf(nextRoot)] },
  "an authority that was renewed with another key ID": {
    trusts: [withKeyId],
    shows: [leaf(withKeyId, { extensions: [authorityKeyId(2)] })],
  },
  "an authority between": { trusts: [root], shows: [leaf(middle, { extensions: ODD }), middle] },
  "an authority of version 1": { trusts: [version1], shows: [leaf(version1, { extensions: ODD })] },
  "its own signature, if that is trusted": { trusts: [selfSigned], shows: [selfSigned] },
};

for (const [what, party] of Object.entries(TRUSTED))
  test(`both sides trust a certificate with ${what}`, async (t) => {
    const tls = tlsOf(t, party);
    assert.deepEqual(await connects(await serve(t, tls), tls), [true, true]);
  });

test("a certificate that Go trusts must still match the dialed host name", async (t) => {
  const tls = tlsOf(t, { trusts: [namesake], shows: [leaf(namesake)] });
  assert.deepEqual(await connects(await serve(t, tls), tls, "127.0.0.1"), [false, false]);
});

test("neither side accepts a certificate from another CA, or from a CA that was removed from its file", async (t) => {
  const trusted = tlsOf(t, { trusts: [root, nextRoot], shows: [leaf(root, { extensions: ODD })] });
  const other = tlsOf(t, { trusts: [root], shows: [leaf(nextRoot, { extensions: ODD }), nextRoot] });
  const [trustedPort, otherPort] = [await serve(t, trusted), await serve(t, other)];
  const bothWays = async () => [...(await connects(trustedPort, other)), ...(await connects(otherPort, trusted))];
  assert.deepEqual(await bothWays(), [true, true, true, true]);
  // Keep the verifier across a reload, as the proxies do.
  const { secondOpinion } = trusted.dialPeers();
  writeFileSync(trusted.trustedCaFile, root.cert);
  assert.deepEqual(await bothWays(), [false, false, false, false]);
  assert.equal(secondOpinion!(offered([leaf(nextRoot)])), false);
});

const crossSigned = authority("cross", { issuer: root });
const CIRCLE = [crossSigned, authority("root", { issuer: crossSigned, privateKey: root.privateKey })];
const P256 = derSequence(derObjectId("1.2.840.10045.2.1"), derObjectId("1.2.840.10045.3.1.7"));
const AT_INFINITY = { keyInfo: derSequence(P256, derBitString(Uint8Array.of(0))) };
const atInfinity = authority("far", { encoded: AT_INFINITY });
const signedAtInfinity = authority("far", { issuer: root, encoded: AT_INFINITY });
const LONG_PURPOSE = extension(
  "2.5.29.37",
  derSequence(...[`1.2${".99999".repeat(300)}`, "2.5.29.37.0"].map(derObjectId)),
);
const NO_TEXT = derSequence(der(DerTag.Set, derSequence(derObjectId("2.5.4.3"), derSequence())));

/** Each of these certificates makes some version of Node abort or hang when its fields are read. */
const HOSTILE: Readonly<Record<string, Party>> = {
  "an issuer whose key is the point at infinity": { trusts: [root], shows: [leaf(atInfinity), atInfinity] },
  "such an issuer that the authority has signed": { trusts: [root], shows: [leaf(signedAtInfinity), signedAtInfinity] },
  "a very long purpose": { trusts: [root], shows: [leaf(undefined, { extensions: [LONG_PURPOSE] })] },
  "a name that is no text": { trusts: [root], shows: [leaf(nextRoot, { encoded: { subject: NO_TEXT } })] },
  "the name of an authority in a circle": { trusts: CIRCLE, shows: [leaf(nextRoot)] },
};

for (const [what, { trusts, shows }] of Object.entries(HOSTILE))
  test(`both sides reject an untrusted certificate with ${what}, and keep running`, async (t) => {
    const tls = tlsOf(t, { trusts, shows: [leaf(root)] });
    const port = await serve(t, tls);
    const stranger = { cert: pemOf(shows), key: shows[0]!.key, ciphers: "DEFAULT@SECLEVEL=0" };
    const client = connect({ ...stranger, port, host: "127.0.0.1", rejectUnauthorized: false });
    client.on("error", () => undefined).write("GET / HTTP/1.0\r\n\r\n");
    await closedSocket(client.resume());
    assert.equal(client.bytesRead, 0);
    const server = createServer(stranger, (socket) =>
      socket
        .on("error", () => undefined)
        .end("HTTP/1.0 200 OK\r\n\r\n")
        .resume(),
    );
    t.after(() => server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    assert.deepEqual(await connects((server.address() as AddressInfo).port, tls), [false, false]);
    assert.deepEqual(await connects(port, tls), [true, true]);
  });

for (const [what, options] of Object.entries({
  "a very long purpose": { extensions: [LONG_PURPOSE] },
  "a name that is no text": { encoded: { subject: NO_TEXT } },
}))
  test(`both sides keep running after a trusted certificate with ${what}`, async (t) => {
    const tls = tlsOf(t, { trusts: [root], shows: [leaf(root, options)] });
    assert.deepEqual(await connects(await serve(t, tls), tls), [true, true]);
  });

test("alternative names that Node cannot format match no host", async (t) => {
  const nameless = new OddCertificate("member", { issuer: root, extensions: [extension("2.5.29.17", derSequence())] });
  const tls = tlsOf(t, { trusts: [root], shows: [nameless] });
  assert.deepEqual(await connects(await serve(t, tls), tls), [false, false]);
  assert.ok(checkAllowedNames(new X509Certificate(nameless.raw), { allowedCNs: [], allowedHostnames: ["localhost"] }));
});

test("unneeded issuers are not read, because Node would leak them", async (t) => {
  const { mock } = t.mock.method(TLSSocket.prototype, "getPeerX509Certificate");
  for (const shows of [
    [leaf(middle), middle],
    [leaf(root, { extensions: ODD }), root],
  ]) {
    const tls = tlsOf(t, { trusts: [root], shows });
    assert.deepEqual(await connects(await serve(t, tls), tls), [true, true]);
  }
  assert.equal(mock.callCount(), 0);
});

/** Builds a chain of a leaf and an intermediate CA with these options, which the root has signed. */
function below(options: OddOptions, above = root): OddCertificate[] {
  const between = new OddCertificate("between", { issuer: above, ...options });
  return [leaf(between), between];
}

const CA = basicConstraints(true);
const bounded = new OddCertificate("bounded", { issuer: root, extensions: [basicConstraints(true, 0)] });
const weakKey = createPrivateKey(
  generateKeyPairSync("rsa", {
    modulusLength: 1024,
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  }).privateKey,
);

const REFUSED: Readonly<Record<string, readonly OddCertificate[]>> = {
  "no certificate": [],
  "its own signature": [selfSigned],
  "a forged issuer, which comes along": [leaf(nextRoot), nextRoot],
  "the authority's key under another name": [leaf({ name: "other", privateKey: root.privateKey })],
  "the authority's name and key again": [new OddCertificate("root", { issuer: root, privateKey: root.privateKey })],
  "a missing link": [leaf(middle)],
  expired: [leaf(root, { days: [-9, -1] })],
  "not yet valid": [leaf(root, { days: [1, 9] })],
  "SHA-1": [leaf(root, { digest: "sha1" })],
  "a weak key": [leaf(root, { privateKey: weakKey })],
  "a curve that Go does not know": [leaf(root, { privateKey: newEcKey("secp256k1") })],
  "another purpose": [leaf(root, { extensions: [extendedKeyUsage("server", "mail")] })],
  "no purpose at all": [leaf(root, { extensions: [extendedKeyUsage()] })],
  "an unknown critical extension": [leaf(root, { extensions: [UNKNOWN_CRITICAL] })],
  "an extension twice": [leaf(root, { extensions: [FOR_LOCALHOST] })],
  "an issuer that is no authority": below({ extensions: [basicConstraints(false)] }),
  "an issuer without constraints": below({ extensions: [keyUsage("keyCertSign")] }),
  "an issuer of version 1": below({ extensions: null }),
  "an issuer that may not sign": below({ extensions: [CA, keyUsage("digitalSignature")] }),
  "an issuer that has expired": below({ extensions: [CA], days: [-9, -1] }),
  "an issuer for another purpose": below({ extensions: [CA, extendedKeyUsage("server")] }),
  "an issuer for other names": below({ extensions: [CA, ONLY_ELSEWHERE] }),
  "too long a path": [...below({ extensions: [CA] }, bounded), bounded],
};

test("the second opinion rejects chains that Go rejects, and chains with unsupported extensions", () => {
  const opinion = goTrust([root.cert], "client", clock);
  const isTrusted = (chain: readonly OddCertificate[]): boolean => opinion(offered(chain));
  assert.ok(isTrusted(below({ extensions: [CA] })) && isTrusted([leaf(bounded), bounded]));
  assert.deepEqual(
    Object.keys(REFUSED).filter((what) => isTrusted(REFUSED[what]!)),
    [],
  );
});

test("a certificate in the CA file is an issuer only if it is a CA with a strong key, and within its path length", () => {
  const trusts = (top: OddCertificate, links: number): boolean => {
    const chain: OddCertificate[] = [];
    for (let i = 0; i < links; i++) chain.unshift(authority(`link ${i}`, { issuer: chain[0] ?? top }));
    return goTrust([top.cert], "client", clock)(offered([leaf(chain[0] ?? top), ...chain]));
  };
  const short = new OddCertificate("top", { extensions: [basicConstraints(true, 1)] });
  assert.deepEqual(
    [0, 1, 2].map((links) => trusts(short, links)),
    [true, true, false],
  );
  assert.equal(trusts(new OddCertificate("top", { extensions: [basicConstraints(false)] }), 0), false);
  assert.equal(trusts(authority("top", { privateKey: newEcKey("secp256k1") }), 0), false);
});

test("a certificate with any bit flipped is rejected without throwing", () => {
  const opinion = goTrust([root.cert], "client", clock);
  const { raw } = leaf(root, { extensions: FROM_KUBERNETES_MANUAL });
  const changed = Array.from({ length: raw.length * 8 }, (_, bit) =>
    raw.with(bit >> 3, raw[bit >> 3]! ^ (1 << (bit & 7))),
  );
  assert.deepEqual(
    [opinion(offered([{ raw }])), changed.findIndex((bytes) => opinion(offered([{ raw: bytes }])))],
    [true, -1],
  );
});

test("reading the issuers of untrusted clients is limited, without affecting certificates that were trusted or need no issuer", (t) => {
  const opinion = goTrust([root.cert], "client", clock);
  const known = offered([leaf(middle), middle]);
  assert.ok(opinion(known));
  const issuers = t.mock.fn(() => [{ raw: new Uint8Array(100_000) }]);
  for (let i = 0; i < 20; i++) assert.ok(!opinion({ raw: leaf(nextRoot).raw, issuers }));
  assert.equal(issuers.mock.callCount(), 11);
  assert.ok(opinion(known) && opinion(known) && opinion(offered([leaf(root)])));
});
