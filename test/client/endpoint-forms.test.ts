/**
 * An endpoint means the same to the client, the gRPC proxy and discovery as it does to etcdctl, and to all of etcd's
 * programs.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type ListenOptions } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { DiscoveryService } from "../../src/start/discovery/discovery-service.ts";
import type { HttpExchange } from "../../src/wire/http/http-exchange.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { echoTransport } from "../support/echo-transport.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

/** Sends one request for a key. No server responds, so it rejects. */
type Ask = (endpoint: string, isTlsGiven: boolean) => Promise<unknown>;

const TLS = { rejectUnauthorized: false };

const askAsClient: Ask = async (endpoint, isTlsGiven) => {
  await using client = new EtcdClient({ endpoints: endpoint, tls: isTlsGiven ? TLS : undefined, attemptsMax: 1 });
  await client.get("k");
};

const askAsProxy: Ask = async (endpoint, isTlsGiven) => {
  const proxy = await startLocalProxy([endpoint], { clusterTls: isTlsGiven ? TLS : undefined });
  await askAsClient(`127.0.0.1:${proxy.port}`, false).finally(() => proxy.close());
};

const askAsDiscovery: Ask = (endpoint, insecureSkipTlsVerify) => {
  const config = { ...DEFAULT_SERVER_CONFIG.discovery, endpoints: [endpoint], insecureSkipTlsVerify };
  return new DiscoveryService(config, new NodeClock()).get("k");
};

/** What a listener receives first while `ask` runs: "TLS", the first word, or "nothing". */
async function heard(t: TestContext, address: ListenOptions, ask: (port: number) => Promise<unknown>): Promise<string> {
  let first = "nothing";
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.once("data", (bytes: Buffer) => {
      first = bytes[0] === 0x16 ? "TLS" : bytes.toString("latin1").split(" ")[0]!;
      socket.destroy();
    });
  });
  await once(server.listen(address), "listening");
  t.after(() => server.close());
  await assert.rejects(ask((server.address() as AddressInfo).port));
  return first;
}

const LOOPBACK = { host: "127.0.0.1", port: 0 };
const PLAIN = "PRI";
const [linkLocal] = Object.entries(networkInterfaces()).flatMap(([zone, addresses = []]) =>
  addresses.filter(({ address }) => address.startsWith("fe80:")).map(({ address }) => ({ address, zone })),
);

for (const [who, ask] of [
  ["the client", askAsClient],
  ["the gRPC proxy", askAsProxy],
  ["discovery", askAsDiscovery],
] as const) {
  test(`${who} speaks TLS to a unix:// endpoint if TLS is configured`, async (t) => {
    const dir = scratchFolder(t);
    for (const isTlsGiven of [false, true]) {
      const path = join(dir, String(isTlsGiven));
      assert.equal(await heard(t, { path }, () => ask(`unix://${path}`, isTlsGiven)), isTlsGiven ? "TLS" : PLAIN);
    }
  });

  test(`${who} accepts a bare port, an upper-case scheme, and the other parts that a URL may have`, async (t) => {
    for (const [form, expected] of [
      [":PORT", PLAIN],
      ["http://:PORT", PLAIN],
      ["HTTP://127.0.0.1:PORT", PLAIN],
      ["HTTPS://127.0.0.1:PORT", "TLS"],
      ["http://user:password@127.0.0.1:PORT", PLAIN],
      ["http://127.0.0.1:PORT?query", PLAIN],
    ] as const)
      assert.equal(await heard(t, LOOPBACK, (port) => ask(form.replace("PORT", String(port)), false)), expected, form);
  });

  test(`${who} reaches a link-local address by the zone in its URL`, {
    skip: linkLocal === undefined && "this machine has no such address",
  }, async (t) => {
    const { address, zone } = linkLocal!;
    const dial = (port: number) => ask(`http://[${address}%25${zone}]:${port}`, false);
    assert.equal(await heard(t, { host: `${address}%${zone}`, port: 0 }, dial), PLAIN);
  });
}

/** What the proxy in HTTPS_PROXY receives first while `ask` runs. */
function heardByHttpProxy(t: TestContext, ask: () => Promise<unknown>): Promise<string> {
  const { env } = process;
  return heard(t, LOOPBACK, (port) => {
    process.env = { HTTPS_PROXY: `127.0.0.1:${port}` };
    return ask().finally(() => Object.assign(process, { env }));
  });
}

/** Rejects unless the health page reports success. */
async function askHealth(page: string, endpoints: readonly string[], advertiseClientUrl = ""): Promise<void> {
  const proxy = await startLocalProxy(endpoints, { advertiseClientUrl });
  const { ok } = await fetch(`http://127.0.0.1:${proxy.port}${page}`).finally(() => proxy.close());
  assert.ok(ok);
}

for (const [who, ask] of [
  ["discovery", () => askAsDiscovery("discovery.test:2379", false)],
  ["a call of the gRPC proxy", () => askAsProxy("member.test:2379", false)],
  ["the gRPC proxy's check of the cluster", () => askHealth("/health", ["member.test:2379"])],
  ["the gRPC proxy's check of itself", () => askHealth("/proxy/health", ["127.0.0.1:1"], "proxy.test:23790")],
] as const) {
  test(`${who} goes through HTTPS_PROXY`, async (t) => {
    assert.equal(await heardByHttpProxy(t, ask), "CONNECT");
  });
}

test("a gRPC proxy whose first endpoint needs no HTTP proxy uses none, as etcd's", async (t) => {
  assert.equal(await heardByHttpProxy(t, () => askHealth("/health", ["127.0.0.1:1", "0.0.0.0:1"])), "nothing");
});

test("the gRPC proxy fetches the metrics of a unixs:// member by the socket's name, as it does for calls", async (t) => {
  const dir = scratchFolder(t);
  const root = new CertificateAuthority("root");
  const { cert, key } = root.issue({ hosts: ["etcd.sock", "127.0.0.1"] });
  const http = (exchange: HttpExchange): void => exchange.respond(200, {}, "metrics");
  for (const [name, status] of [
    ["etcd.sock", 200],
    ["127.0.0.1:2379", 200],
    ["other.sock", 500],
  ] as const) {
    const socketPath = join(dir, name);
    const { transport } = await echoTransport({ http }, { material: () => ({ cert, key }) }, { socketPath });
    const proxy = await startLocalProxy([`unixs://${socketPath}`], { clusterTls: { ca: root.cert } });
    t.after(() => proxy.close().finally(() => transport.destroy()));
    assert.equal((await fetch(`http://127.0.0.1:${proxy.port}/metrics`)).status, status, name);
  }
});

test("the gRPC proxy starts when its advertised address is a list", async () => {
  const proxy = await startLocalProxy(["127.0.0.1:1"], { advertiseClientUrl: "127.0.0.1:2,127.0.0.1:3" });
  await proxy.close();
});
