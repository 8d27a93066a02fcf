/** Real connections that fail, and the advice for each. All servers listen on loopback. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { type ConnectionOptions, createServer as createTlsServer, type TlsOptions } from "node:tls";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { freePort } from "../../../test/support/free-port.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { CLOSED_AFTER_HANDSHAKE } from "../socket/tls-error-text.ts";
import { connectionAdvice, PEER_HOP } from "./connection-advice.ts";
import { withPortProbe } from "./failure-evidence.ts";
import { GrpcChannel } from "./grpc-channel.ts";

const authority = new CertificateAuthority("test CA");
const trusting = { ca: authority.cert };

function pair(options: Parameters<CertificateAuthority["issue"]>[0] = {}): { cert: string; key: string } {
  const { cert, key } = authority.issue(options);
  return { cert, key };
}

async function listen(t: TestContext, server: Server): Promise<number> {
  server.on("connection", (socket: Socket) => {
    socket.on("error", () => undefined);
    t.after(() => socket.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

async function adviceFor(
  port: number,
  options: { tls?: ConnectionOptions | undefined; proxyPort?: number },
): Promise<string> {
  const { tls, proxyPort } = options;
  const proxy = proxyPort === undefined ? undefined : { host: "127.0.0.1", port: proxyPort };
  const dial = GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port }, tls, proxy });
  const reason = await dial.then(() => assert.fail("it connected"), reasonOf);
  const failure = { endpoint: `127.0.0.1:${port}`, reason, usesTls: tls !== undefined };
  return connectionAdvice(await withPortProbe({ ...failure, proxy: proxy && `127.0.0.1:${proxy.port}` }));
}

test("each way in which a connection fails gets its own advice", async (t) => {
  const secure = (options: TlsOptions): Server => createTlsServer({ ...pair(), ...options });
  const cases: [Server, ConnectionOptions | undefined, RegExp][] = [
    [createServer((socket) => socket.destroy()), undefined, /TLS is not the cause.*limit on open files/],
    [createServer((socket) => socket.destroy()), trusting, /TLS is not the cause.*limit on open files/],
    [secure({}), undefined, /^expects TLS/],
    [createHttp2Server(), trusting, /^(responded without|does not use) TLS/],
    [createHttpServer(), undefined, /not in HTTP\/2/],
    [createHttpsServer(pair()), trusting, /not in HTTP\/2/],
    [secure({}), {}, /not trusted.*--cacert/],
    [secure(pair({ hosts: ["other"] })), trusting, /for another name/],
    [secure(pair({ serverAuth: false })), trusting, /does not allow serverAuth/],
    [secure(pair({ notAfterMs: Date.now() - 1000 })), trusting, /has expired/],
    [secure({ requestCert: true, ...trusting }), trusting, /^requires a client certificate/],
    [secure({ minVersion: "TLSv1.3" }), { ...trusting, maxVersion: "TLSv1.2" }, /--tls-min-version/],
    [secure({ maxVersion: "TLSv1.2", ciphers: "AES128-SHA" }), trusting, /--cipher-suites/],
  ];
  await Promise.all(
    cases.map(async ([server, tls, advice]) => assert.match(await adviceFor(await listen(t, server), { tls }), advice)),
  );
});

test("a failure at an HTTP proxy is not blamed on the endpoint", async (t) => {
  const responding = (status: string): Promise<number> =>
    listen(
      t,
      createHttpServer().on("connect", (_request, socket) => socket.end(`HTTP/1.1 ${status}\r\n\r\n`)),
    );
  const port = await listen(t, createHttp2Server());
  for (const [proxyPort, advice] of [
    [await freePort(), "cannot be reached"],
    [await responding("407 No"), "wants a valid user"],
    [await responding("403 No"), "opened no tunnel"],
    [await responding("502 No"), "could not reach it"],
  ] as const)
    assert.match(await adviceFor(port, { proxyPort }), new RegExp(`HTTPS_PROXY\\), which ${advice}.*NO_PROXY`));
});

test("without evidence, the advice for a closed connection is marked as a guess", () => {
  const advice = connectionAdvice({ endpoint: "a:1", reason: "error reading from server: EOF", usesTls: false });
  assert.match(advice, /^closed the connection.* may expect TLS.* may have reached its limit on open files/);
});

test("the advice for a member that dials a peer names the peer flags", () => {
  const cases: [string, RegExp][] = [
    ["connect ECONNREFUSED 10.0.0.2:2380", /not listening.*--listen-peer-urls/],
    ["connect EHOSTUNREACH 10.0.0.2:2380", /no route/],
    ["dial timeout", /did not accept a TCP connection/],
    ["lookup b: i/o timeout", /does not resolve/],
    ["bind EADDRNOTAVAIL 10.0.0.1", /SetMemberLocalAddr.*NAT/],
    ["connect EMFILE 10.0.0.2:2380", /its own limit on open files/],
    [`${CLOSED_AFTER_HANDSHAKE} (socket hang up)`, /probably.*--peer-cert-file.*--peer-skip-client-san-verification/],
    [`${CLOSED_AFTER_HANDSHAKE} (socket disconnected before secure TLS connection)`, /may not use TLS.*same scheme/],
    ["tls: failed to verify certificate: x509: certificate signed by unknown authority", /--peer-trusted-ca-file/],
    ["client certificate authentication failed", /--peer-cert-allowed-cn/],
    ["unexpected answer to a probe (HTTP status 404)", /not as etcd's peer port/],
    ["unexpected answer to a probe (HTTP status 404)", /^(?!.*proxy).*client and metrics ports/],
    ["unexpected answer to a probe (HTTP status 503)", /^(?!.*proxy).*waits to join/],
    ["unexpected answer to a probe (HTTP status 502)", /proxy's HTTP error/],
  ];
  for (const [reason, expected] of cases) {
    const advice = connectionAdvice({ endpoint: "https://10.0.0.2:2380", reason, usesTls: true }, PEER_HOP);
    assert.match(advice, expected);
    assert.doesNotMatch(advice, /--endpoints|--cacert|clients use 2379/);
  }
});
