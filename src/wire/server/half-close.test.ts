/** HTTP/1.1 clients that half-close the connection, as `nc -N` does. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { until } from "../../../test/support/until.ts";
import type { HttpExchange } from "../http/http-exchange.ts";

/** Sends this many requests and half-closes the connection. Resolves when the first request is cancelled. */
async function halfClosed(t: TestContext, requests: number) {
  const exchanges: HttpExchange[] = [];
  const { port, transport } = await echoTransport({ http: (exchange) => void exchanges.push(exchange) });
  t.after(() => transport.close(100));
  const reply = text(connect(port, "127.0.0.1").end("GET / HTTP/1.1\r\nHost: x\r\n\r\n".repeat(requests)));
  await until(() => exchanges[0]?.cancelled === true, "the cancellation");
  return { exchanges, reply };
}

test("the request of a half-closed client is cancelled, and can still get a response", async (t) => {
  const { exchanges, reply } = await halfClosed(t, 1);
  exchanges[0]!.respond(200, {}, "late");
  assert.match(await reply, /^HTTP.1.1 200.*late$/s);
});

test("a half-closed connection is closed if no response comes", async (t) => {
  const { reply } = await halfClosed(t, 1);
  assert.equal(await reply, "");
});

test("further requests of a half-closed connection are not served", async (t) => {
  const { exchanges, reply } = await halfClosed(t, 2);
  exchanges[0]!.respond(200, {}, "late");
  await reply;
  assert.equal(exchanges.length, 1);
});
