/** Both cloud stores against local mocks that throttle, drop connections or refuse. Attempts are counted, not timed. */
import assert from "node:assert/strict";
import { createServer, type RequestListener, type ServerResponse } from "node:http";
import { describe, mock, type TestContext, test } from "node:test";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import type { BackOffOptions } from "../../src/recovery/backup/store/back-off.ts";
import { listenOnLoopback, MockBucket } from "./mock-bucket.ts";
import { MockContainer } from "./mock-container.ts";
import { useAzureVariables, useTestCredentials } from "./test-credentials.ts";

useTestCredentials();
useAzureVariables({ AZURE_STORAGE_SAS_TOKEN: "sv=2026-04-06&sig=secret" });
const warn = mock.method(console, "warn", () => undefined);

type Fault = (response: ServerResponse) => void;

const refusal =
  (status: number, code: string, headers = {}): Fault =>
  (response) =>
    response
      .writeHead(status, { "content-type": "application/xml", "x-ms-error-code": code, ...headers })
      .end(`<Error><Code>${code}</Code><Message>Later.</Message></Error>`);
const reset: Fault = (response) => response.socket!.resetAndDestroy();
const gateway: Fault = (response) =>
  response.writeHead(503, { "content-type": "text/html" }).end("<p>No such host<br>");
const half: Fault = (response) =>
  response
    .writeHead(206, { "content-length": 4, "content-range": "bytes 0-3/4", etag: '"1"' })
    .write("ab", () => response.destroy());
const times = (count: number, fault: Fault): Fault[] => Array.from({ length: count }, () => fault);

const STORES = [
  { url: "s3://bucket/p?endpoint=ORIGIN", Mock: MockBucket, busy: "SlowDown" },
  { url: "azblob://backups/p?endpoint=ORIGIN/account", Mock: MockContainer, busy: "ServerBusy" },
];

describe("back-off", { concurrency: true }, () => {
  for (const { url, Mock, busy } of STORES) {
    const scheme = url.split(":")[0];

    /** Each request consumes the next of `faults`, until none is left. */
    const open = async (t: TestContext, faults: Fault[], options?: BackOffOptions) => {
      const { listener } = new Mock();
      const faulty: RequestListener = (request, response) => {
        const fault = faults.shift();
        if (fault === undefined) listener(request, response);
        else request.resume().on("end", () => fault(response));
      };
      const port = await listenOnLoopback(t, createServer(faulty));
      const store = await openStore(url.replace("ORIGIN", `http://127.0.0.1:${port}`), options);
      t.after(() => store.close());
      return store;
    };

    test(`${scheme}: a busy store is retried from the first request on, and the operator is notified`, async (t) => {
      const store = await open(t, [refusal(503, busy), refusal(429, "TooMany"), refusal(500, "InternalError")]);
      await store.put("told", utf8("abcd"));
      assert.equal(utf8Text(await store.read("told", 0, 4)), "abcd");
      const notice = new RegExp(
        `waiting up to \\d+s for the backup store: cannot write ${scheme}:.*told: InternalError`,
      );
      assert.equal(warn.mock.calls.filter((call) => notice.test(String(call.arguments[0]))).length, 1);
    });

    for (const [name, fault] of Object.entries({ reset, gateway, half })) {
      test(`${scheme}: "${name}" is retried until it passes, once the store has responded`, async (t) => {
        const faults: Fault[] = [];
        const store = await open(t, faults);
        await store.put("key", utf8("abcd"));
        faults.push(...times(3, fault));
        assert.equal(utf8Text(await store.read("key", 0, 4)), "abcd");
      });

      test(`${scheme}: "${name}" gets three attempts at an address that has never responded`, async (t) => {
        const faults = times(4, fault);
        await assert.rejects((await open(t, faults)).read("key", 0, 4), /cannot read/);
        assert.equal(faults.length, 1);
      });
    }

    test(`${scheme}: wrong credentials, and a Retry-After beyond the retry time limit, get one attempt`, async (t) => {
      for (const fault of [refusal(403, "AccessDenied"), refusal(503, busy, { "retry-after": "600" })])
        await assert.rejects((await open(t, [fault])).folders(""), /HTTP [45]03/);
    });

    test(`${scheme}: with no time allowed for retries, as in a member's shipper, a busy store gets three attempts`, async (t) => {
      const faults = times(4, refusal(503, busy));
      await assert.rejects((await open(t, faults, { patienceMs: 0 })).folders(""), new RegExp(busy));
      assert.equal(faults.length, 1);
    });

    test(`${scheme}: closing the store, or its signal, ends a wait`, { timeout: 60_000 }, async (t) => {
      for (const isClosing of [true, false]) {
        const abort = new AbortController();
        const fault: Fault = (response) => {
          refusal(503, busy, { "retry-after": "100" })(response);
          setTimeout(() => (isClosing ? store.close() : abort.abort()), 200);
        };
        const store = await open(t, [fault], { signal: abort.signal });
        await assert.rejects(store.folders(""), /cannot list/);
      }
    });
  }
});
