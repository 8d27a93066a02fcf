import assert from "node:assert/strict";
import type { LookupOptions } from "node:dns";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, createServer, Socket } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { TLSSocket } from "node:tls";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../../../../test/support/test-certificates.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { MACHINE_SOURCES } from "../../../wire/socket/host-lookup.ts";
import type { DialTls } from "../../../wire/socket/second-opinion.ts";
import type { DialError, Dialed } from "./dialer.ts";
import { NodeDialer } from "./node-dialer.ts";
import { PeerCounters } from "./peer-metrics.ts";
import { Prober } from "./prober.ts";

const DIAL_TIMEOUT_MS = 2000;

/** Dials a TLS peer that has accepted the TCP connection but is silent. `answer` lets its handshake proceed. */
async function withSilentPeer(
  use: (dialed: Dialed, clock: HandClock, answer: () => void) => Promise<void>,
): Promise<void> {
  const secure = createSecureServer({ cert: SERVER_CERTIFICATE, key: SERVER_KEY }, (_, response) =>
    response.end("late"),
  );
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on("error", () => undefined)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const clock = new HandClock();
  const dialer = new NodeDialer({ clock, dialTimeoutMs: DIAL_TIMEOUT_MS, tls: () => ({ ca: CA_CERTIFICATE }) });
  try {
    const { port } = server.address() as AddressInfo;
    const url = `https://127.0.0.1:${port}/raft/probing`;
    const dialed = dialer.dial({ method: "GET", url, headers: {}, body: undefined });
    const [socket] = (await once(server, "connection")) as [Socket];
    // Wait for the first bytes of the handshake.
    await once(socket, "readable");
    await use(dialed, clock, () => secure.emit("connection", socket));
  } finally {
    dialer.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

describe("a TLS peer on an overloaded machine", () => {
  it("is connected even if its handshake takes longer than the dial timeout", () =>
    withSilentPeer(async (dialed, clock, answer) => {
      clock.advance(DIAL_TIMEOUT_MS * 2);
      answer();
      const response = await dialed.response;
      assert.equal(Buffer.from(await response.body(100)).toString(), "late");
    }));

  it("times out after ten seconds", () =>
    withSilentPeer(async (dialed, clock) => {
      clock.advance(10_000);
      await assert.rejects(dialed.response, { name: "DialError", message: "net/http: TLS handshake timeout" });
    }));
});

for (const isStream of [false, true])
  it(`a slow name lookup gets ten seconds in addition to ${isStream ? "a stream's" : "a request's"} dial timeout`, async (t) => {
    const server = createHttpServer((_, response) => response.end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const clock = new HandClock();
    const dialer = new NodeDialer({ clock, dialTimeoutMs: DIAL_TIMEOUT_MS });
    t.after(() => {
      dialer.close();
      server.close();
    });
    const dial = async (host: string, lookupMs: number): Promise<number> => {
      const hosts = Promise.withResolvers<string>();
      const file = t.mock.method(MACHINE_SOURCES, "file", () => hosts.promise);
      const url = `http://${host}:${(server.address() as AddressInfo).port}/raft`;
      const dialed = dialer.dial({ method: "GET", url, headers: {}, body: undefined, isStream });
      await new Promise(setImmediate);
      clock.advance(lookupMs);
      hosts.resolve(`127.0.0.1 ${host}`);
      file.mock.restore();
      const { status } = await dialed.response;
      dialed.abort("done");
      return status;
    };
    assert.equal(await dial("slow.test", 9999), 200);
    await assert.rejects(dial("silent.test", 10_000), {
      name: "DialError",
      message: "lookup silent.test: i/o timeout",
    });
  });

for (const isSecure of [false, true])
  it(`a stream ${isSecure ? "with" : "without"} TLS reports each step of connecting`, async (t) => {
    const server = isSecure ? createSecureServer({ cert: SERVER_CERTIFICATE, key: SERVER_KEY }) : createHttpServer();
    server.on("request", (_, response) => response.end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const clock = new HandClock();
    const dialer = new NodeDialer({ clock, dialTimeoutMs: DIAL_TIMEOUT_MS, tls: () => ({ ca: CA_CERTIFICATE }) });
    t.after(() => {
      dialer.close();
      server.close();
    });
    const url = `${isSecure ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}/raft`;
    const onStep = t.mock.fn();
    const dialed = dialer.dial({ method: "GET", url, headers: {}, body: undefined, isStream: true, onStep });
    await dialed.response;
    dialed.abort("done");
    assert.equal(onStep.mock.callCount(), isSecure ? 2 : 1);
  });

for (const isStream of [false, true])
  it(`from a local address, ${isStream ? "a stream" : "a request"} goes to the peer's address of the same family`, async (t) => {
    const server = createHttpServer((_, response) => response.end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const dialer = new NodeDialer({
      clock: new NodeClock(),
      dialTimeoutMs: DIAL_TIMEOUT_MS,
      localAddress: "127.0.0.1",
    });
    t.after(() => {
      dialer.close();
      server.close();
    });
    const both = [
      { address: "::1", family: 6 },
      { address: "127.0.0.1", family: 4 },
    ];
    t.mock.method(MACHINE_SOURCES, "file", async () => undefined);
    t.mock.method(MACHINE_SOURCES, "system", async (_: string, { family }: LookupOptions) =>
      both.filter((found) => !family || found.family === family),
    );
    const url = `http://both.test:${(server.address() as AddressInfo).port}/raft`;
    const dialed = dialer.dial({ method: "GET", url, headers: {}, body: undefined, isStream });
    assert.equal((await dialed.response).status, 200);
    dialed.abort("done");
  });

describe("a TLS connection where one side rejects the other's certificate", () => {
  const peer = { cert: SERVER_CERTIFICATE, key: SERVER_KEY };
  for (const [who, server, client] of [
    ["this one", peer, {}],
    ["the peer", { ...peer, requestCert: true, ca: CA_CERTIFICATE }, { ca: CA_CERTIFICATE }],
  ] as const)
    it(`counts as not connected when ${who} rejects, so that only one stream keeps redialing`, async () => {
      const listener = createSecureServer(server);
      await once(listener.listen(0, "127.0.0.1"), "listening");
      const dialer = new NodeDialer({ clock: new NodeClock(), dialTimeoutMs: DIAL_TIMEOUT_MS, tls: () => client });
      try {
        const url = `https://127.0.0.1:${(listener.address() as AddressInfo).port}/raft`;
        const { response } = dialer.dial({ method: "GET", url, headers: {}, body: undefined });
        await assert.rejects(response, (error: DialError) => error.isUnconnected);
      } finally {
        dialer.close();
        listener.close();
      }
    });
});

it("probes of a peer reuse one connection, so their round-trip time excludes the handshake", async () => {
  const connections = new Set<Socket>();
  const server = createHttpServer((_, response) => response.end(JSON.stringify({ OK: true, Now: new Date() })));
  server.on("connection", (socket: Socket) => connections.add(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const clock = new NodeClock();
  const dialer = new NodeDialer({ clock, dialTimeoutMs: DIAL_TIMEOUT_MS });
  const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const prober = new Prober({ peerId: 2n, urls, dialer, clock, logger: SILENT_LOGGER, counters: new PeerCounters() });
  try {
    for (let probe = 0; probe < 2; probe++) await once(server, "request");
    assert.equal(connections.size, 1);
  } finally {
    prober.stop();
    dialer.close();
    server.close();
  }
});

it("an invalid port fails the request like any other dial error, so that the peer's next URL is tried", async () => {
  const dialer = new NodeDialer({ clock: new NodeClock(), dialTimeoutMs: DIAL_TIMEOUT_MS });
  for (const isStream of [false, true]) {
    const url = "http://127.0.0.1:65536/raft";
    await assert.rejects(dialer.dial({ method: "GET", url, headers: {}, body: undefined, isStream }).response, /65536/);
  }
  dialer.close();
});

it("a TLS connection sends small writes immediately, without waiting for the previous ACK", async (t) => {
  const { mock } = t.mock.method(Socket.prototype, "setNoDelay");
  await withSilentPeer(async (dialed, _, answer) => {
    answer();
    await dialed.response;
    const { calls } = mock;
    const isDialed = (socket: unknown): boolean => socket instanceof TLSSocket && socket.authorized;
    assert.ok(calls.some((call) => isDialed(call.this) && call.arguments[0] === true));
  });
});

async function securePeer(t: TestContext, tls: () => DialTls) {
  const onRequest = t.mock.fn((_, response) => response.end("x".repeat(100_000)));
  const server = createSecureServer({ cert: SERVER_CERTIFICATE, key: SERVER_KEY }, onRequest);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const dialer = new NodeDialer({ clock: new HandClock(), dialTimeoutMs: DIAL_TIMEOUT_MS, tls });
  t.after(() => {
    dialer.close();
    server.close();
  });
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/raft`;
  const get = async (isStream: boolean) => {
    const response = await dialer.dial({ method: "GET", url, headers: {}, body: undefined, isStream }).response;
    return Buffer.from(await response.body(1 << 20)).toString();
  };
  return { get, onRequest };
}

it("requests over TLS share one handshake when the peer's identity has a custom check", async (t) => {
  const material = { ca: CA_CERTIFICATE, checkServerIdentity: t.mock.fn(() => undefined) };
  const { get } = await securePeer(t, () => material);
  for (let i = 0; i < 3; i++) {
    await get(false);
    await new Promise(setImmediate);
  }
  assert.equal(material.checkServerIdentity.mock.callCount(), 1);
});

it("a stream over TLS delivers a body of many records", async (t) => {
  const { get } = await securePeer(t, () => ({ ca: CA_CERTIFICATE }));
  assert.equal(await get(true), "x".repeat(100_000));
});

for (const [fault, tls, message] of [
  ["an unknown CA", () => ({}), /certificate/],
  ["a refused name", () => ({ ca: CA_CERTIFICATE, checkServerIdentity: () => new Error("wrong name") }), /wrong name/],
  ["unreadable TLS files", () => assert.fail("no key file"), /no key file/],
] as const)
  it(`with ${fault}, a stream sends nothing and fails like a request`, async (t) => {
    const { get, onRequest } = await securePeer(t, tls);
    const expected: DialError = await get(false).catch((error) => error);
    assert.match(expected.message, message);
    await assert.rejects(get(true), { message: expected.message, isUnconnected: expected.isUnconnected });
    assert.equal(onRequest.mock.callCount(), 0);
  });
