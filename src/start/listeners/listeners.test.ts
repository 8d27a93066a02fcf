/** Tests that an address that cannot be bound is reported early, with etcd's error messages. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "../../../test/support/free-port.ts";
import { type GoUrl, hostUrl, parseGoUrl } from "../../base/go/go-url.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { Transport } from "../../wire/server/transport.ts";
import { closePorts, ListenError, listenAll, type ReservedPorts, reservePorts } from "./listeners.ts";

function reserve(listenPeerUrls: GoUrl[], listenClientUrls: GoUrl[] = [], limit = 100): Promise<ReservedPorts> {
  return reservePorts({ ...DEFAULT_SERVER_CONFIG, listenPeerUrls, listenClientUrls }, limit, SILENT_LOGGER);
}

test("on a reserved peer port a Raft stream waits, and other requests fail at once", async (t) => {
  const url = hostUrl("http", `127.0.0.1:${await freePort()}`);
  const ports = await reserve([url]);
  const stream = fetch(`${url.text}/raft/stream/message/1`);
  await assert.rejects(fetch(`${url.text}/members`));
  const transport = new Transport({
    clock: new NodeClock(),
    logger: SILENT_LOGGER,
    http: (call) => call.respond(200, {}, call.path),
  });
  t.after(() => transport.close(0));
  await listenAll(transport, [url], undefined, { reusePort: false, ports });
  assert.equal(await (await stream).text(), "/raft/stream/message/1");
});

test("a reserved port closes connections beyond its limit at once, and waiting connections when it is closed", async () => {
  const port = await freePort();
  const ports = await reserve([], [hostUrl("http", `127.0.0.1:${port}`)], 1);
  const first = connect(port, "127.0.0.1");
  await once(first, "connect");
  await once(connect(port, "127.0.0.1"), "close");
  assert.equal(first.destroyed, false);
  closePorts(ports);
  await once(first, "close");
});

test("reservePorts() rejects an address that two groups share, and lets URLs of one group share an address", async () => {
  const url = hostUrl("http", `127.0.0.1:${await freePort()}`);
  closePorts(await reserve([url, url]));
  await assert.rejects(reserve([url], [url]), new ListenError(`listen tcp ${url.host}: bind: address already in use`));
  closePorts(await reserve([url]));
});

test("reservePorts() names an invalid port number in its error", async () => {
  const refusal = { message: "listen tcp: address 99999: invalid port" };
  await assert.rejects(reserve([hostUrl("http", "127.0.0.1:99999")]), refusal);
});

test("a Unix socket path that is too long, or in a missing directory, is rejected with an error that names it", async (t) => {
  const transport = new Transport({ clock: new NodeClock(), logger: SILENT_LOGGER });
  t.after(() => transport.close(0));
  const refusal = (path: string): Promise<string> => {
    const parsed = parseGoUrl(`unix://${path}`);
    assert.ok(parsed.ok);
    return listenAll(transport, [parsed.url], undefined, { reusePort: false }).then(
      () => "none",
      (error: Error) => error.message,
    );
  };
  const long = join(tmpdir(), "x".repeat(120));
  assert.equal(await refusal(long), `listen unix ${long}: bind: invalid argument`);
  const lost = join(tmpdir(), "no-such-folder-here", "socket");
  assert.equal(await refusal(lost), `listen unix ${lost}: bind: no such file or directory`);
});

test("a URL with an empty port listens on a free port", async (t) => {
  const transport = new Transport({ clock: new NodeClock(), logger: SILENT_LOGGER });
  t.after(() => transport.close(0));
  const [bound] = await listenAll(transport, [hostUrl("http", "127.0.0.1:")], undefined, { reusePort: false });
  assert.ok(bound!.port > 1023, bound!.address);
});

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));

test("0.0.0.0 also listens for IPv6, and IPv4 addresses are reported in IPv4 form", {
  skip: !hasIpv6 && "needs IPv6",
}, async (t) => {
  const transport = new Transport({
    clock: new NodeClock(),
    logger: SILENT_LOGGER,
    http: (exchange) => exchange.respond(200, {}, exchange.connection.remoteAddress),
  });
  t.after(() => transport.close(0));
  const [bound] = await listenAll(transport, [hostUrl("http", "0.0.0.0:0")], undefined, { reusePort: false });
  const { port, address } = bound!;
  assert.equal(address, `[::]:${port}`);
  const from = async (host: string): Promise<string> => (await fetch(`http://${host}:${port}`)).text();
  assert.match(await from("127.0.0.1"), /^127\.0\.0\.1:\d+$/);
  assert.match(await from("[::1]"), /^\[::1\]:\d+$/);
});
