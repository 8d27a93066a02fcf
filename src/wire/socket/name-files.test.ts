import assert from "node:assert/strict";
import { test } from "node:test";
import { asksFilesThenDns, listedAddresses, resolverTimeouts, searchedNames } from "./name-files.ts";

test("a hosts file yields all addresses of a name or an alias, ignoring case and a trailing dot", () => {
  const hosts = [
    "# 10.0.0.9 a.example",
    "10.0.0.1\tA.example  a # b",
    "  10.0.0.2 a.example.",
    "10.0.0.1 a.example\r",
    "fd00::1 a.example",
    "nonsense a.example",
    "10.0.0.3 aa.example",
  ].join("\n");
  assert.deepEqual(listedAddresses(hosts, "a.Example."), ["10.0.0.1", "10.0.0.2", "fd00::1"]);
  assert.deepEqual(listedAddresses(hosts, "a"), ["10.0.0.1"]);
  for (const name of ["b", "example", "nonsense"]) assert.deepEqual(listedAddresses(hosts, name), []);
});

test("search domains are tried first for a name with fewer dots than ndots, and never for a fully qualified name", () => {
  const pod = "nameserver 10.96.0.10\nsearch kube.svc.local svc.local.\noptions edns0 ndots:2\n";
  assert.deepEqual(searchedNames(pod, "a.etcd"), ["a.etcd.kube.svc.local", "a.etcd.svc.local", "a.etcd"]);
  assert.deepEqual(searchedNames(pod, "a.b.c"), ["a.b.c", "a.b.c.kube.svc.local", "a.b.c.svc.local"]);
  assert.deepEqual(searchedNames(pod, "a."), ["a"]);
  assert.deepEqual(searchedNames("search old\ndomain new\n; search no", "a"), ["a.new", "a"]);
  assert.deepEqual(searchedNames("search lan", "a.b"), ["a.b", "a.b.lan"]);
  assert.deepEqual(searchedNames("search .\n", "a"), ["a"]);
  assert.deepEqual(searchedNames("", "a"), ["a"]);
});

test("the DNS timeout and attempts come from resolv.conf", () => {
  assert.deepEqual(resolverTimeouts("options timeout: attempts:x"), { timeout: 5000, tries: 2 });
  assert.deepEqual(resolverTimeouts("options timeout:9 rotate\noptions timeout:1 attempts:3"), {
    timeout: 1000,
    tries: 3,
  });
  assert.deepEqual(resolverTimeouts("options timeout:99 attempts:0"), { timeout: 30_000, tries: 1 });
});

test("nsswitch.conf may put DNS first, or omit DNS or the hosts file", () => {
  for (const text of ["", "passwd: files", "hosts:files dns", "hosts: files mdns4_minimal [NOTFOUND=return] dns"])
    assert.equal(asksFilesThenDns(text), true, text);
  for (const text of ["hosts: dns files", "hosts: files # dns", "hosts: dns", "hosts: files resolve"])
    assert.equal(asksFilesThenDns(text), false, text);
});
