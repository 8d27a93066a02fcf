/** Discovery by SRV records with the resolver of a pod: a relative domain is completed, and a full target is not. */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { test } from "node:test";
import { SYSTEM_DNS } from "../../src/cli/proxy/proxy-context.ts";
import { srvClients } from "../../src/client/connection/srv-clients.ts";
import { MACHINE_RESOLVER } from "../../src/start/discovery/name-resolver.ts";
import { endpointAddress } from "../../src/wire/client/endpoint-address.ts";
import { hostAddresses, MACHINE_SOURCES } from "../../src/wire/socket/host-lookup.ts";
import { startDnsServer } from "../support/dns-server.ts";

test("members, clients and proxies use the DNS search list", async (t) => {
  const records = [
    { name: "_etcd-client._tcp.etcd.second", target: "a.test", port: 2379 },
    { name: "a.test", address: "10.0.0.1" },
    { name: "a.test.first", address: "10.0.0.2" },
  ];
  const server = await startDnsServer("127.0.0.1", records, 0);
  t.after(() => server.close());
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${server.port}`]);
  t.mock.method(MACHINE_SOURCES, "resolver", () => resolver);
  t.mock.method(MACHINE_SOURCES, "file", async (path: string) =>
    path === "/etc/resolv.conf" ? "search first second\noptions ndots:5" : undefined,
  );

  await t.test("the search list applies to a relative domain", async () => {
    assert.deepEqual(await MACHINE_RESOLVER.srv("_etcd-client._tcp.etcd"), [{ host: "a.test", port: 2379 }]);
    for (const resolve of [undefined, SYSTEM_DNS.resolveSrv])
      assert.deepEqual((await srvClients("etcd", "", resolve)).endpoints, ["http://a.test.:2379"]);
    await assert.rejects(srvClients("etcd.", ""), /no such host/);
  });

  await t.test("the search list does not apply to the target of an SRV record", async () => {
    const { host } = endpointAddress("http://a.test.:2379").target as { host: string };
    assert.deepEqual(await hostAddresses(host), ["10.0.0.1"]);
    assert.deepEqual(await SYSTEM_DNS.lookupHost("a.test."), ["10.0.0.1"]);
    await assert.rejects(SYSTEM_DNS.lookupHost("."), /no such host/);
  });
});
