import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyFromEnvironment } from "./proxy-from-environment.ts";

test("HTTPS_PROXY is parsed as by Go's clients", () => {
  const proxyOf = (env: Record<string, string>): unknown => proxyFromEnvironment(env)?.("db.example", 2379);
  const proxy = { host: "proxy", port: 3128 };
  for (const value of ["http://proxy:3128", "proxy:3128", "https://proxy:3128/", "socks5://proxy:3128"]) {
    assert.deepEqual(proxyOf({ HTTPS_PROXY: value }), proxy, value);
    assert.deepEqual(proxyOf({ HTTPS_PROXY: "", https_proxy: value }), proxy, value);
  }
  assert.deepEqual(proxyOf({ HTTPS_PROXY: "http://[::2]" }), { host: "::2", port: 443 });
  assert.deepEqual(proxyOf({ HTTPS_PROXY: "http://us%20er:p%40w@proxy:3128" }), {
    ...proxy,
    authorization: "Basic dXMgZXI6cEB3",
  });
  for (const env of [{}, { HTTP_PROXY: "proxy:3128" }, { HTTPS_PROXY: "http://" }, { HTTPS_PROXY: "a b:c" }])
    assert.equal(proxyOf(env), undefined);
});

test("hosts in NO_PROXY and localhost bypass the proxy", () => {
  const isDirect = (noProxy: string, host: string, port = 2379): boolean =>
    proxyFromEnvironment({ HTTPS_PROXY: "proxy:1", NO_PROXY: noProxy })!(host, port) === undefined;
  for (const host of ["localhost", "127.0.0.1", "127.3.2.1", "::1"]) assert.ok(isDirect("", host), host);
  const list =
    "Db.example, 10.0.0.1,192.168.0.0/16,.sub.example,*.star.example, port.example:2379,[fd00::1]:2379,fe80::/10,,/";
  const direct =
    "db.example DB.example a.db.example 10.0.0.1 192.168.3.4 a.sub.example a.star.example port.example fd00::1 fe80::7";
  for (const host of direct.split(" ")) assert.ok(isDirect(list, host), host);
  const others = "adb.example 10.0.0.2 192.169.0.1 sub.example star.example fd00::2 example";
  for (const host of others.split(" ")) assert.ok(!isDirect(list, host), host);
  assert.ok(!isDirect(list, "port.example", 2380));
  assert.ok(isDirect("a,*", "anything"));
});

test("a mistyped network in NO_PROXY is ignored", () => {
  for (const network of ["10.0.0.0/", "10.0.0.0/-1", "10.0.0.0/8.5", "10.0.0.0/33"]) {
    const proxyFor = proxyFromEnvironment({ HTTPS_PROXY: "proxy:1", NO_PROXY: network })!;
    assert.notEqual(proxyFor("10.0.0.1", 2379), undefined, network);
  }
});

test("an IPv6 network in NO_PROXY matches no IPv4 address, in any notation", () => {
  // The expected results are those of Go's net.IPNet.Contains.
  for (const [network, direct] of [
    ["::/0", ["fd00::1"]],
    ["::ffff:0:0/95", []],
    ["::ffff:10.0.0.0/104", ["10.1.2.3", "::ffff:10.1.2.3"]],
    ["0.0.0.0/0", ["10.1.2.3", "::ffff:10.1.2.3"]],
  ] as const) {
    const proxyFor = proxyFromEnvironment({ HTTPS_PROXY: "proxy:1", NO_PROXY: network })!;
    const found = ["10.1.2.3", "::ffff:10.1.2.3", "fd00::1"].filter((host) => proxyFor(host, 2379) === undefined);
    assert.deepEqual(found, direct, network);
  }
});
