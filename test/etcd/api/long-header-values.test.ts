/**
 * Any client may send a megabyte of headers, which a response then quotes. The values here are two or four times that
 * size, to be far from the limit either way.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { goQuote } from "../../../src/base/go/go-quote.ts";
import { HttpRouter } from "../../../src/etcd/api/http/router.ts";
import { encodeStatusMessage } from "../../../src/wire/grpc/format/status.ts";
import { type HttpExchange, splitTarget } from "../../../src/wire/http/http-exchange.ts";
import { cpuMs } from "../../support/cpu-time.ts";

function assertQuick(work: () => string, expected: string): void {
  const startMs = cpuMs();
  assert.ok(work() === expected, "another text");
  assert.ok(cpuMs() - startMs < 700, "a string or a call for each character");
}

function redirection(path: string, query: string): string {
  let page = "";
  const respond = (_status: number, _headers: unknown, body: string): void => {
    page = body;
  };
  new HttpRouter().handle({ method: "GET", path, query, respond } as unknown as HttpExchange);
  return page;
}

test("a long non-ASCII value is quoted quickly", () => {
  assertQuick(() => goQuote("\x80ÿ".repeat(1_000_000)), `"${"\\u0080ÿ".repeat(1_000_000)}"`);
});

test("a long status message is encoded quickly", () => {
  assertQuick(() => encodeStatusMessage("ÿ".repeat(2_000_000)), "%C3%BF".repeat(2_000_000));
});

test("a long path is decoded quickly", () => {
  assertQuick(() => splitTarget(`/${"%41".repeat(2_000_000)}`).path, `/${"A".repeat(2_000_000)}`);
});

test("a long path is redirected quickly, with URL and HTML escaping", () => {
  const page = (target: string): string => `<a href="${target}">Temporary Redirect</a>.\n\n`;
  assert.equal(
    redirection("//a b%?#é😀!*(:@&'", '<">'),
    page("/a%20b%25%3F%23%C3%A9%F0%9F%98%80!*(:@&amp;&#39;?&lt;&#34;&gt;"),
  );
  assertQuick(() => redirection(`//${"ÿ".repeat(2_000_000)}`, ""), page(`/${"%C3%BF".repeat(2_000_000)}`));
});
