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
