import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { utf8 } from "../../../base/bytes.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { keepRegistered, RegisteredProxies } from "./registration.ts";

const platform = (client: object) => ({
  client: client as EtcdClient,
  clock: new HandClock(),
  logger: SILENT_LOGGER,
  prefix: "proxies",
});

test("a proxy that deregistered while the watch was down is forgotten", async () => {
  const kvs = ["a", "b"].map((Addr) => ({ keyBytes: utf8(`proxies/${Addr}`), value: JSON.stringify({ Addr }) }));
  const options = platform({ range: async () => ({ kvs, header: { revision: 1 } }), watch: () => [] });
  const proxies = new RegisteredProxies(options);
  const addresses = (): string => proxies.all.map(({ address }) => address).join();
  void proxies.follow();
  await turn();
  assert.equal(addresses(), "a,b");
  kvs.shift();
  options.clock.advance(1000);
  await turn();
  assert.equal(addresses(), "b");
});

test("the lease of a rejected registration is not kept alive", async (t) => {
  const release = t.mock.fn();
  const client = { lease: async () => ({ release }), put: () => Promise.reject(new Error("refused")) };
  void keepRegistered({ ...platform(client), address: "a", ttlSeconds: 5, hostName: "host" });
  await turn();
  assert.equal(release.mock.callCount(), 1);
});
