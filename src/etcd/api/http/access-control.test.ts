import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../base/go/go-url.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { AccessControl } from "./access-control.ts";

test("a long rejected host name is truncated in the log", () => {
  const hosts: unknown[] = [];
  const logger: Logger = { ...SILENT_LOGGER, warn: (_text, fields) => hosts.push(fields?.host) };
  const access = new AccessControl({ cors: [], hostWhitelist: ["a"] }, logger);
  const connection = { remoteAddress: "", localAddress: "", tls: undefined };
  for (const length of [1024, 1_000_000])
    assert.equal(access.refusal({ path: "/", connection, header: () => "h".repeat(length) })?.status, 421);
  assert.ok(hosts.join() === `${"h".repeat(1024)},${"h".repeat(1024)}...`);
});

test("the refusal of an origin names --cors only in a program that has that flag", () => {
  const connection = { remoteAddress: "", localAddress: "", tls: undefined };
  const request = { path: "/", connection, header: () => "http://a.example" };
  const refusal = (rules: { cors?: string[] }) =>
    new AccessControl({ ...rules, hostWhitelist: [] }, SILENT_LOGGER).refusal(request);
  assert.deepEqual(refusal({ cors: [] }), { status: 403, text: "the request's Origin is not in --cors" });
  assert.deepEqual(refusal({}), { status: 403, text: "this server admits no other Origin than its own" });
});

test("the server's own URLs are no foreign origin, whatever Host says", () => {
  const listenClientUrls = [hostUrl("http", "0.0.0.0:2379"), hostUrl("unix", "socket:0")];
  const advertiseClientUrls = [hostUrl("https", "Etcd.example:443"), hostUrl("http", "[fd00::1]:2379")];
  const access = new AccessControl(
    { cors: [], hostWhitelist: [], listenClientUrls, advertiseClientUrls },
    SILENT_LOGGER,
  );
  const admits = (origin: string, localAddress = "10.0.0.1:2379"): boolean => {
    const headers: Record<string, string> = { origin, host: origin.replace(/.*\/\//, "") };
    const connection = { remoteAddress: "", localAddress, tls: undefined };
    return access.refusal({ path: "/", connection, header: (name) => headers[name] }) === undefined;
  };
  const own = ["https://etcd.example", "wss://etcd.example:443", "http://[fd00::1]:2379/", "http://10.0.0.1:2379"];
  for (const origin of own) assert.ok(admits(origin), origin);
  const nearby = ["http://etcd.example", "https://etcd.example:8443", "http://10.0.0.1", "https://10.0.0.1:2379"];
  for (const origin of [
    ...nearby,
    "http://rebound.example:2379",
    "http://localhost:2379",
    "null",
    "unix://socket:0",
    "",
  ])
    assert.ok(!admits(origin), origin);
  for (const loopback of ["127.0.0.1:2379", "[::1]:2379"])
    assert.deepEqual(
      [admits("http://localhost:2379", loopback), admits("http://localhost:3000", loopback)],
      [true, false],
    );
  assert.ok(!admits("null", ""));
});
