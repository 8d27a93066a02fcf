import assert from "node:assert/strict";
import { test } from "node:test";
import { type Logger, SILENT_LOGGER } from "../../io/logger.ts";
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
  assert.deepEqual(refusal({}), { status: 403, text: "this server admits no request with an Origin" });
});
