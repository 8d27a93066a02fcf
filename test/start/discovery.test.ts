/** Members that find each other through a discovery service, and through the SRV records of a fake resolver. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type GoUrl, hostUrl } from "../../src/base/go/go-url.ts";
import type { Timer } from "../../src/base/io/clock.ts";
import { type LogFields, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { DiscoveryService } from "../../src/start/discovery/discovery-service.ts";
import { planInitialCluster } from "../../src/start/discovery/initial-cluster.ts";
import { joinByDiscovery } from "../../src/start/discovery/join-cluster.ts";
import { NameError, type NameResolver, type SrvTarget } from "../../src/start/discovery/name-resolver.ts";
import {
  memberKey,
  membersPrefix,
  parseClusterSize,
  RegisteredMembers,
  sizeKey,
} from "../../src/start/discovery/registered-members.ts";
import { startEtcd } from "../../src/start/index.ts";
import { GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import { GrpcError } from "../../src/wire/client/grpc-error.ts";
import { freePort } from "../support/free-port.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../support/test-certificates.ts";
import { until } from "../support/until.ts";

async function discoveryService(t: TestContext, size: string | undefined) {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  if (size !== undefined) {
    await using client = new EtcdClient({ endpoints: etcd.clientUrl });
    await client.put(sizeKey("token"), size);
  }
  const discovery = { ...DEFAULT_SERVER_CONFIG.discovery, token: "token", endpoints: [etcd.clientUrl] };
  return { clientUrl: etcd.clientUrl, config: { initialCluster: "", discovery } };
}

test("a member with data starts whatever its initial cluster says", async () => {
  const cluster = await LocalCluster.start(1, {});
  try {
    await cluster.stopMember(0);
    await cluster.startMember(0, { initialCluster: "not a cluster" });
  } finally {
    await cluster.close();
  }
});

test("with --discovery-srv, members with data expect the names of their peers in certificates, not the domain", {
  timeout: 60_000,
}, async (t) => {
  const dir = scratchFolder(t);
  const peerTls = { ...DEFAULT_SERVER_CONFIG.peerTls, certFile: join(dir, "cert.pem"), keyFile: join(dir, "key.pem") };
  await writeFile(peerTls.certFile, SERVER_CERTIFICATE);
  await writeFile(peerTls.keyFile, SERVER_KEY);
  // The domain counts only without --peer-trusted-ca-file.
  process.env.SSL_CERT_FILE = join(dir, "ca.pem");
  t.after(() => delete process.env.SSL_CERT_FILE);
  await writeFile(process.env.SSL_CERT_FILE, CA_CERTIFICATE);
  const urls = [await freePort(), await freePort()].map((port) => hostUrl("https", `127.0.0.1:${port}`));
  const initialCluster = urls.map(({ text }, at) => `m${at}=${text}`).join(",");
  for (const source of [{ initialCluster }, { initialCluster: "", discoverySrv: "example.org" }]) {
    const members = await Promise.all(
      urls.map((url, at) => {
        const config = { ...source, peerTls, listenPeerUrls: [url], advertisePeerUrls: [url] };
        return startEtcd({ name: `m${at}`, dataDir: join(dir, `m${at}`), config });
      }),
    );
    await Promise.all(members.map((member) => member.close()));
  }
});

test("three members that know only the discovery service form one cluster, and a fourth is refused", async (t) => {
  const { clientUrl, config } = await discoveryService(t, "3");
  const cluster = await LocalCluster.start(3, config);
  try {
    const states = cluster.members.map((each) => each.server!.running.member);
    assert.equal(new Set(states.map((member) => member.clusterId)).size, 1);
    for (const member of states) {
      const names = member.state.cluster.members().map(({ name }) => name);
      assert.deepEqual(names.sort(), ["m0", "m1", "m2"]);
    }
    await using registry = new EtcdClient({ endpoints: clientUrl });
    for (const member of states) {
      const entry = await registry.get(memberKey("token", member.memberId));
      assert.equal(entry?.value, `${member.config.name}=${member.config.advertisePeerUrls[0]!.text}`);
    }
    await using client = new EtcdClient({ endpoints: cluster.members.map((each) => each.clientUrl) });
    await client.put("key", "value");
    await assert.rejects(LocalCluster.start(1, config), {
      message: "failed to join discovery cluster (discovery: cluster is full)",
    });
    // A restart needs no discovery, though the flags are still there.
    await cluster.stopMember(0);
    await cluster.startMember(0);
    assert.equal((await client.get("key"))?.value, "value");
  } finally {
    await cluster.close();
  }
});

test("discovery uses a service with TLS and authentication, after skipping an endpoint where nothing listens", async (t) => {
  const dir = scratchFolder(t);
  const paths = { cert: join(dir, "cert.pem"), key: join(dir, "key.pem"), ca: join(dir, "ca.pem") };
  await writeFile(paths.cert, SERVER_CERTIFICATE);
  await writeFile(paths.key, SERVER_KEY);
  await writeFile(paths.ca, CA_CERTIFICATE);
  const clientUrl = hostUrl("https", `127.0.0.1:${await freePort()}`);
  const service = await startEtcd({
    config: {
      listenClientUrls: [clientUrl],
      advertiseClientUrls: [clientUrl],
      clientTls: { ...DEFAULT_SERVER_CONFIG.clientTls, certFile: paths.cert, keyFile: paths.key },
    },
  });
  t.after(() => service.close());
  await using client = new EtcdClient({ endpoints: clientUrl.text, tls: { ca: CA_CERTIFICATE } });
  await client.put(sizeKey("token"), "1");
  await client.auth.addUser("root", "secret");
  await client.auth.addRole("root");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  const discovery = {
    ...DEFAULT_SERVER_CONFIG.discovery,
    token: "token",
    endpoints: [`127.0.0.1:${await freePort()}`, clientUrl.text],
    cacert: paths.ca,
    user: "root",
    password: "secret",
  };
  const cluster = await LocalCluster.start(1, { initialCluster: "", discovery });
  assert.equal(cluster.members[0]!.server!.running.member.state.cluster.members().length, 1);
  await cluster.close();
  await assert.rejects(
    LocalCluster.start(1, { initialCluster: "", discovery: { ...discovery, password: "wrong" } }),
    { message: "failed to join discovery cluster (etcdserver: authentication failed, invalid user ID or password)" },
    "another try would not help",
  );
});

test("a member does not wait for its peers at an endpoint that has lost its leader", { timeout: 60_000 }, async (t) => {
  /** A clock that skips the first backoff before the service is queried again. */
  class HastyClock extends NodeClock {
    override setTimer(delayMs: number, callback: () => void): Timer {
      return super.setTimer(delayMs === 2000 ? 0 : delayMs, callback);
    }
  }
  // Two clusters simulate the two sides of one that is about to be partitioned.
  const [good, cutOff] = await Promise.all([discoveryService(t, "2"), LocalCluster.start(2, {})]);
  t.after(() => cutOff.close());
  const endpoints = [cutOff.members[0]!.clientUrl, good.clientUrl];
  await using first = new EtcdClient({ endpoints: endpoints[0]! });
  await using second = new EtcdClient({ endpoints: good.clientUrl });
  await first.put(sizeKey("token"), "2");
  for (const id of [1n, 2n]) await second.put(memberKey("token", id), `m${id}=http://127.0.0.1:${id}`);
  let isWaiting = false;
  const info = (message: string): void => {
    isWaiting ||= message.startsWith("waiting for peers");
  };
  const logger = { ...SILENT_LOGGER, with: () => ({ ...SILENT_LOGGER, info }) };
  const config = { ...good.config.discovery, endpoints, dialTimeoutMs: 20_000 };
  const joined = joinByDiscovery(
    config,
    { id: 1n, urls: "m1=http://127.0.0.1:1" },
    { clock: new HastyClock(), logger },
  );
  await until(() => isWaiting);
  await cutOff.stopMember(1);
  assert.equal(await joined, "m1=http://127.0.0.1:1,m2=http://127.0.0.1:2");
});

test("a discovery service that does not respond is retried with growing back-off until it does", async (t) => {
  const { clientUrl, config } = await discoveryService(t, "1");
  const endpoints = [`127.0.0.1:${await freePort()}`];
  const pauses: string[] = [];
  let isPausing = false;
  const warn = (_message: string, fields?: LogFields): void => {
    isPausing = fields?.backoff !== undefined;
    if (isPausing && pauses.push(fields!.backoff as string) === 9) endpoints[0] = clientUrl;
  };
  class HastyClock extends NodeClock {
    override setTimer(delayMs: number, callback: () => void): Timer {
      const timer = super.setTimer(isPausing ? 0 : delayMs, callback);
      isPausing = false;
      return timer;
    }
  }
  const platform = { clock: new HastyClock(), logger: { ...SILENT_LOGGER, with: () => ({ ...SILENT_LOGGER, warn }) } };
  const urls = "m1=http://127.0.0.1:1";
  assert.equal(await joinByDiscovery({ ...config.discovery, endpoints }, { id: 1n, urls }, platform), urls);
  assert.equal(pauses.join(" "), "2s 4s 8s 16s 32s 1m4s 2m8s 4m16s 4m16s");
});

test("discovery retries when the service cancels its watch of the registry, as after a compaction", async (t) => {
  const { clientUrl, config } = await discoveryService(t, "1");
  await using client = new EtcdClient({ endpoints: clientUrl });
  await client.compact(2);
  const service = new DiscoveryService(config.discovery, new NodeClock());
  t.after(() => service.close());
  await assert.rejects(
    service.watch(membersPrefix("token"), 1, () => true),
    GrpcError,
  );
});

test("a user name is harmless if the discovery service has no authentication", async (t) => {
  const { config } = await discoveryService(t, "1");
  const discovery = { ...config.discovery, user: "root", password: "secret" };
  const cluster = await LocalCluster.start(1, { ...config, discovery });
  await cluster.close();
});

test("a discovery certificate without its key is rejected immediately", async (t) => {
  const { config } = await discoveryService(t, "1");
  const discovery = { ...config.discovery, cert: "cert.pem" };
  await assert.rejects(LocalCluster.start(1, { ...config, discovery }), {
    message: "failed to join discovery cluster (KeyFile and CertFile must both be present[key: , cert: cert.pem])",
  });
});

test("a token with a missing or non-numeric size is rejected", async (t) => {
  const missing = await discoveryService(t, undefined);
  await assert.rejects(LocalCluster.start(1, missing.config), {
    message: "failed to join discovery cluster (discovery: size key not found)",
  });
  const bad = await discoveryService(t, "three");
  await assert.rejects(LocalCluster.start(1, bad.config), {
    message: "failed to join discovery cluster (discovery: size key is bad)",
  });
});

test("the members that registered first form the cluster", () => {
  const members = new RegisteredMembers("t");
  assert.equal(members.add(memberKey("t", 3n), "c=http://127.0.0.1:3", 30), undefined);
  assert.equal(members.add(memberKey("t", 1n), "a=http://127.0.0.1:1", 10), undefined);
  assert.equal(members.add(memberKey("t", 2n), "b=http://127.0.0.1:2", 20), undefined);
  assert.equal(members.add("/elsewhere", "d=http://127.0.0.1:4", 40), "invalid peer registry key");
  assert.equal(members.add(`${membersPrefix("t")}/4`, "d", 40), "invalid peer info returned from discovery service");
  assert.equal(members.add(memberKey("t", 1n), "a=x", 50), "found duplicate peer from discovery service");
  assert.equal(members.initialCluster(2), "a=http://127.0.0.1:1,b=http://127.0.0.1:2");
  assert.deepEqual(
    [1n, 2n, 3n, 4n].map((id) => members.isFullFor(id, 2)),
    [false, false, true, true],
  );
  assert.equal(members.isFullFor(4n, 4), false);
  assert.equal(members.add(memberKey("t", 5n), "e=no url", 5), undefined);
  assert.equal(members.initialCluster(2), undefined);
});

test("registry keys are normalized as paths, and sizes must be positive integers", () => {
  assert.equal(sizeKey("token"), "/_etcd/registry/token/_config/size");
  assert.equal(memberKey("a//b/", 0xabcn), "/_etcd/registry/a/b/members/abc");
  assert.deepEqual(["3", "+3", "0", "-1", "", "3 ", "x"].map(parseClusterSize), [
    3,
    3,
    undefined,
    undefined,
    undefined,
    undefined,
    undefined,
  ]);
});

function resolverOf(
  records: Readonly<Record<string, readonly SrvTarget[]>>,
  addresses: Readonly<Record<string, string>>,
): NameResolver {
  const find = <T>(table: Readonly<Record<string, T>>, name: string): Promise<T> => {
    const found = table[name];
    return found === undefined ? Promise.reject(new NameError(`lookup ${name}: no such host`)) : Promise.resolve(found);
  };
  return {
    srv: (name) => find(records, name),
    address: (host) => (/^[\d.]+$/.test(host) ? Promise.resolve(host) : find(addresses, host)),
  };
}

async function planned(resolver: NameResolver, own: GoUrl, serviceName = ""): Promise<string> {
  const config = {
    ...DEFAULT_SERVER_CONFIG,
    name: "own",
    initialCluster: "",
    discoverySrv: "example.com",
    discoverySrvName: serviceName,
    advertisePeerUrls: [own],
  };
  return (await planInitialCluster(config, resolver, SILENT_LOGGER)).initialCluster;
}

const THREE: readonly SrvTarget[] = [1, 2, 3].map((i) => ({ host: `node${i}.example.com`, port: 2380 }));
const ADDRESSES = { "node1.example.com": "10.0.0.1", "node2.example.com": "10.0.0.2", "node3.example.com": "10.0.0.3" };

test("SRV records list the members, and the record with this member's address gets its name", async () => {
  const plain = resolverOf({ "_etcd-server._tcp.example.com": THREE }, ADDRESSES);
  const expected = "0=http://node1.example.com:2380,own=http://node2.example.com:2380,1=http://node3.example.com:2380";
  assert.equal(await planned(plain, hostUrl("http", "10.0.0.2:2380")), expected);
  assert.equal(await planned(plain, hostUrl("http", "node2.example.com:2380")), expected);
  const named = resolverOf({ "_etcd-server-ssl-blue._tcp.example.com": THREE.slice(0, 1) }, ADDRESSES);
  assert.equal(await planned(named, hostUrl("https", "10.0.0.1:2380"), "blue"), "own=https://node1.example.com:2380");
});

test("records whose hosts have no address are left out", async () => {
  const { "node3.example.com": _, ...two } = ADDRESSES;
  const resolver = resolverOf({ "_etcd-server._tcp.example.com": THREE }, two);
  assert.equal(
    await planned(resolver, hostUrl("http", "10.0.0.1:2380")),
    "own=http://node1.example.com:2380,0=http://node2.example.com:2380",
  );
});

test("SRV discovery errors say which records were looked up", async () => {
  const own = hostUrl("http", "10.0.0.1:2380");
  await assert.rejects(planned(resolverOf({}, {}), own), {
    message:
      "error setting up initial cluster: error querying DNS SRV records for _etcd-server-ssl lookup _etcd-server-ssl._tcp.example.com: no such host\n" +
      "error querying DNS SRV records for _etcd-server lookup _etcd-server._tcp.example.com: no such host",
  });
  const others = resolverOf({ "_etcd-server._tcp.example.com": THREE.slice(1) }, ADDRESSES);
  await assert.rejects(planned(others, own), {
    message: 'error setting up initial cluster: cannot find local etcd member "own" in SRV records',
  });
  const wrong = resolverOf({ "_etcd-server-ssl._tcp.example.com": THREE.slice(0, 1) }, ADDRESSES);
  await assert.rejects(
    planned(wrong, own),
    /bootstrap at https:\/\/node1\.example\.com:2380 from DNS for etcd-server-ssl has scheme mismatch with expected peer http:\/\/10\.0\.0\.1:2380/,
  );
});

test("if no discovery endpoint connects within the dial timeout, each then gets twenty seconds", async (t) => {
  const dials = t.mock.method(GrpcChannel, "dial").mock;
  const endpoints = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  const service = new DiscoveryService({ ...DEFAULT_SERVER_CONFIG.discovery, endpoints }, new NodeClock());
  for (let round = 0; round < 2; round++) await assert.rejects(service.get("key"), GrpcError);
  assert.deepEqual(
    dials.calls.map((call) => call.arguments[0].dialTimeoutMs),
    [2000, 2000, 20_000, 20_000],
  );
});
