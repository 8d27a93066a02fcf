import assert from "node:assert/strict";
import { test } from "node:test";
import { endpointAddress } from "./endpoint-address.ts";

test("endpointAddress() reads hosts, schemes and sockets", () => {
  assert.deepEqual(endpointAddress("https://[::1]:2379").target, { host: "::1", port: 2379 });
  assert.equal(endpointAddress("http://h:1").tls, "never");
  assert.deepEqual(endpointAddress("unix:///tmp/s").target, { socketPath: "/tmp/s" });
  assert.equal(endpointAddress("h").target, undefined);
  const odd = ["HTTP://h:1", "http://user:pass@h:1", "http://h:1?x=1", "Http://h:1/path", "http://h:1#x"];
  for (const endpoint of odd) {
    const plain = { target: { host: "h", port: 1 }, authority: "h:1", tls: "never" };
    assert.deepEqual(endpointAddress(endpoint), plain, endpoint);
  }
  assert.equal(endpointAddress("HTTPS://h:1").tls, "always");
  const full = endpointAddress("https://etcd-0.example.:2379");
  assert.deepEqual(full.target, { host: "etcd-0.example.", port: 2379 }, "no search domain is put behind it");
});
