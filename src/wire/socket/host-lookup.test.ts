import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import dns from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import { startDnsServer } from "../../../test/support/dns-server.ts";
import { HostLookup, hostNames, MACHINE_SOURCES, type NameSources, withHostLookup } from "./host-lookup.ts";

const FILES: Readonly<Record<string, string>> = {
  "/etc/hosts": "10.0.0.1 listed both\nfd00::1 both",
  "/etc/resolv.conf": "search first second",
};
const OF_THE_SYSTEM = [{ address: "10.9.9.9", family: 4 }];

/** `answers` maps fully qualified names to their addresses, or to the error code of their DNS query. */
function sources(answers: Readonly<Record<string, string | readonly string[]>>, files = FILES): NameSources {
  const resolve = (isWanted: (address: string) => boolean) => async (name: string) => {
    const answer = answers[name] ?? "ENOTFOUND";
    if (typeof answer === "string") throw Object.assign(new Error(answer), { code: answer });
    return answer.filter(isWanted);
  };
  const resolver = {
    resolve4: resolve((address) => address.includes(".")),
    resolve6: resolve((address) => address.includes(":")),
    reverse: resolve(() => true),
    cancel: () => undefined,
  };
  return {
    file: async (path) => files[path],
    resolver: () => resolver as ReturnType<NameSources["resolver"]>,
    system: async () => OF_THE_SYSTEM,
  };
}

// A peer with a certificate for *.etcd.test is matched by the first name.
test("a reverse lookup returns all names from the hosts file, for any spelling of the address, or else those from DNS", async () => {
  const files = { "/etc/hosts": "10.0.0.1 a.etcd.test a\n\nFD00:0::1 b.etcd.test # b\n10.0.0.1 c" };
  const known = sources({ "10.0.0.1": ["other"], "10.0.0.2": ["d.etcd.test"] }, files);
  assert.deepEqual(await hostNames("10.0.0.1", known), ["a.etcd.test", "a", "c"]);
  assert.deepEqual(await hostNames("fd00::1", known), ["b.etcd.test"]);
  assert.deepEqual(await hostNames("10.0.0.2", known), ["d.etcd.test"]);
  await assert.rejects(hostNames("10.0.0.3", known), { code: "ENOTFOUND" });
});

test("the hosts file takes precedence over DNS, where the first result in the search list wins", async () => {
  const known = sources({
    "listed.first": ["10.0.0.7"],
    "a.first": "ETIMEOUT",
    "a.second": ["fd00::2"],
    a: ["10.0.0.3"],
  });
  assert.deepEqual(await new HostLookup(known).find("listed"), [{ address: "10.0.0.1", family: 4 }]);
  assert.deepEqual(await new HostLookup(known).find("a"), [{ address: "fd00::2", family: 6 }]);
  assert.deepEqual(await new HostLookup(known).find("10.0.0.8"), [{ address: "10.0.0.8", family: 4 }]);
});

test("getaddrinfo is used if DNS finds nothing, to order two address families, and under other nsswitch rules", async () => {
  const answers = { "dual.first": ["10.0.0.2", "fd00::2"], "refused.first": "ECONNREFUSED", a: ["10.0.0.3"] };
  for (const host of ["unknown", "refused", "both", "dual"])
    assert.equal(await new HostLookup(sources(answers)).find(host), OF_THE_SYSTEM, host);
  for (const files of [{}, { ...FILES, "/etc/nsswitch.conf": "hosts: dns files" }])
    assert.equal(await new HostLookup(sources(answers, files)).find("a"), OF_THE_SYSTEM);
});

test("a name whose DNS query times out is not passed to getaddrinfo, which would block a thread", async () => {
  await assert.rejects(new HostLookup(sources({ "a.first": "ETIMEOUT" })).find("a"), {
    code: "ETIMEOUT",
    message: "lookup a: i/o timeout",
  });
});

test("concurrent getaddrinfo calls for a name are merged, and a later lookup calls it again", async (t) => {
  const lookup = t.mock.method(dns, "lookup", async () => OF_THE_SYSTEM);
  await Promise.all(["a", "a", "b", "a"].map((host) => MACHINE_SOURCES.system(host, {})));
  await MACHINE_SOURCES.system("a", {});
  assert.deepEqual(
    lookup.mock.calls.map((call) => call.arguments[0]),
    ["a", "b", "a"],
  );
});

/** The machine's resolver with substituted name servers, the first of which never responds. */
async function behindSilentServer(t: TestContext, ...others: string[]) {
  const silent = createSocket("udp4").bind(0, "127.0.0.1");
  await once(silent, "listening");
  t.after(() => silent.close());
  const resolver = MACHINE_SOURCES.resolver({ timeout: 1000, tries: 2 }) as dns.Resolver;
  resolver.setServers([`127.0.0.1:${silent.address().port}`, ...others]);
  t.mock.method(MACHINE_SOURCES, "resolver", () => resolver);
  t.mock.method(MACHINE_SOURCES, "file", async (path: string) => FILES[path]);
  return { silent, resolver };
}

test("a name is found by the second name server while the first is down", async (t) => {
  const second = await startDnsServer("127.0.0.1", [{ name: "a.second", address: "10.0.0.4" }], 0);
  t.after(() => second.close());
  await behindSilentServer(t, `127.0.0.1:${second.port}`);
  assert.deepEqual(await new HostLookup().find("a"), [{ address: "10.0.0.4", family: 4 }]);
});

test("destroying a socket cancels its DNS queries", async (t) => {
  const { silent, resolver } = await behindSilentServer(t);
  const find = t.mock.method(HostLookup.prototype, "find");
  const questions = t.mock.method(resolver, "resolve4");
  const socket = withHostLookup((byName) => connect({ host: "a", port: 1, ...byName }));
  await once(silent, "message");
  socket.destroy();
  await assert.rejects(find.mock.calls[0]!.result!, { code: "ECANCELLED" });
  await assert.rejects(questions.mock.calls[0]!.result!, { code: "ECANCELLED" });
  assert.equal(questions.mock.callCount(), 1);
});

test("IPv4 addresses are returned although the IPv6 query gets no response", async (t) => {
  const { resolver } = await behindSilentServer(t);
  t.mock.method(resolver, "resolve4", async () => ["10.0.0.4"]);
  const questions = t.mock.method(resolver, "resolve6");
  assert.deepEqual(await new HostLookup().find("a"), [{ address: "10.0.0.4", family: 4 }]);
  await assert.rejects(questions.mock.calls[0]!.result!, { code: "ECANCELLED" });
});

test("getaddrinfo gets a fully qualified name with its trailing dot, unless the hosts file lists it without", async (t) => {
  const known = sources({}, { "/etc/hosts": "10.0.0.1 both dotted.\nfd00::1 both dotted." });
  const { mock } = t.mock.method(known, "system");
  for (const host of ["both.", "dotted.", "unknown."]) await new HostLookup(known).find(host);
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0]),
    ["both", "dotted.", "unknown."],
  );
});
