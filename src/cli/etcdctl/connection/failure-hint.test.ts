/** Tests that every error that a client can get is explained. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { repository } from "../../../../test/support/repository.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import { unproposedRefusal } from "../../../etcd/state/kv/response-estimate.ts";
import { errorHint } from "./failure-hint.ts";

const LIMITS = { sendBytesMax: 2 << 20, receiveBytesMax: 1000 };
/** The runbook quotes an error, or a distinctive part of it, in backquotes in the first column of a table. */
const QUOTED = readFileSync(`${repository}/docs/guide/runbook.md`, "utf8")
  .split("\n")
  .flatMap((line) => (line.startsWith("| ") ? (line.split("|")[1]!.match(/`[^`]+`/g) ?? []) : []))
  .map((quote) => quote.slice(1, -1).replace(/^… /, ""));

function isExplained(text: string): boolean {
  const hint = errorHint(`rpc error: code = Unknown desc = ${text}`, LIMITS);
  return hint !== undefined || QUOTED.some((quote) => quote.includes(" ") && text.includes(quote));
}

test("each error of etcd's table has a hint or is in the runbook", () => {
  assert.deepEqual(
    Object.values(ETCD_ERRORS).filter(({ message }) => !isExplained(message)),
    [],
  );
  assert.equal(isExplained("etcdserver: a new error"), false);
});

test("each error whose text is defined outside the table has a hint or is in the runbook", () => {
  const files = readdirSync(`${repository}/src`, { recursive: true, encoding: "utf8" }).filter(
    (path) => /^(etcd|features|start|apps.proxy|wire.(server|grpc))\b/.test(path) && /(?<!\.test)\.ts$/.test(path),
  );
  const texts = files.flatMap((path) => {
    const source = readFileSync(`${repository}/src/${path}`, "utf8");
    const calls = source.matchAll(/(?:textError|\.refuse)\(\s*GrpcCode\.\w+,\s*(["`])(.+?)\1/g);
    return [...calls].map((call) => call[2]!.replace(/\$\{.*?\}/g, "1"));
  });
  assert.ok(texts.length > 15, `${texts.length} texts`);
  // grpc-go's error for a client that closes its call without sending a request.
  assert.deepEqual(
    texts.filter((text) => text !== "EOF" && !isExplained(text)),
    [],
  );
});

test("an exceeded limit names its flag and the side that enforces it", () => {
  const cases: [string, RegExp][] = [
    ["etcdserver: request is too large", /^the member .*--max-request-bytes/],
    ["etcdserver: too many operations in txn request", /^the member .*--max-txn-ops/],
    ["trying to send message larger than max (3000000 vs. 2097152)", /^etcdctl .*its own --max-request-bytes/],
    ["trying to send message larger than max (1600000 vs. 1572864)", /^a grpc-proxy .*--max-send-bytes/],
    ["grpc: received message larger than max (3000000 vs. 2097152)", /^the server .*--max-request-bytes/],
    ["grpc: received message after decompression larger than max 2097152", /^the server .*--max-request-bytes/],
    ["grpc: received message larger than max (2000 vs. 1000)", /^etcdctl .*--max-recv-bytes/],
    ["trying to send message larger than max (3000000000 vs. 2147483647)", /^the member .*2 GiB/],
    ["grpc: received message larger than max (1000000 vs. 600000)", /^(?!.*proxy)the server refused/],
    ["grpc: received message larger than max (2000 vs. 500)", /^a grpc-proxy .*--max-recv-bytes/],
    ["grpc: trying to send message larger than max (3000000000 vs. 2147483647)", /^the member .*2 GiB.*applied/],
    ["grpc: trying to send message larger than max (300000000 vs. 200000000)", /^the member .*memory limit/],
    [unproposedRefusal(300_000_000, 200_000_000).message, /^the member refused the write(?!.*applied)/],
  ];
  for (const [text, hint] of cases) assert.match(errorHint(text, LIMITS) ?? "", hint);
});

test("an HTTP error is not mistaken for a slow or broken member", () => {
  const hint = (status: number): string =>
    errorHint(`unexpected HTTP status code received from server: ${status}`, LIMITS)!;
  assert.match(hint(404), /not as etcd's client port/);
  assert.match(hint(502), /proxy's HTTP error/);
});
