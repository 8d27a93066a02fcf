import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { ResponseReader } from "./response-reader.ts";

interface Read {
  readonly status: number[];
  readonly fields: Record<string, string>;
  readonly body: string;
  readonly fault: string | undefined;
  readonly isComplete: boolean;
  readonly endsWithConnection: boolean;
}

/** Feeds a response to a reader in chunks of the given size, and returns the result. */
function read(response: string, chunkBytes: number): Read {
  const status: number[] = [];
  const fields: Record<string, string> = {};
  let body = "";
  let fault: string | undefined;
  const reader = new ResponseReader({
    head: (head) => {
      status.push(head.status);
      Object.assign(fields, Object.fromEntries(head.fields));
    },
    bodyChunk: (bytes) => {
      assert.ok(bytes.length > 0);
      body += utf8Text(bytes);
    },
  });
  const bytes = utf8(response);
  for (let at = 0; at < bytes.length && fault === undefined; at += chunkBytes)
    fault = reader.push(bytes.slice(at, at + chunkBytes));
  return { status, fields, body, fault, isComplete: reader.isComplete, endsWithConnection: reader.endsWithConnection };
}

const CHUNKED = "HTTP/1.1 200 OK\r\nX-Server-Version: 3.7.1\r\nTransfer-Encoding: chunked\r\n\r\n";

describe("ResponseReader", () => {
  it("reads a chunked body however the input is split", () => {
    const response = `${CHUNKED}5\r\nhello\r\n1;x=y\r\n,\r\n10\r\n0123456789abcdef\r\n0\r\nTrailer: t\r\n\r\n`;
    for (let chunkBytes = 1; chunkBytes <= response.length; chunkBytes++)
      assert.deepEqual(read(response, chunkBytes), {
        status: [200],
        fields: { "x-server-version": "3.7.1", "transfer-encoding": "chunked" },
        body: "hello,0123456789abcdef",
        fault: undefined,
        isComplete: true,
        endsWithConnection: false,
      });
  });

  it("reads a body delimited by Content-Length or by connection close, and skips a 1xx response", () => {
    const counted = read("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 412 X\r\nContent-Length: 3\r\n\r\nabcd", 7);
    assert.deepEqual([counted.status, counted.body, counted.isComplete], [[412], "abc", true]);
    const open = read("HTTP/1.0 200 OK\r\n\r\nabc", 2);
    assert.deepEqual([open.body, open.isComplete, open.endsWithConnection], ["abc", false, true]);
    assert.equal(read("HTTP/1.1 204 No Content\r\n\r\n", 99).isComplete, true);
  });

  it("returns an error message for a malformed response", () => {
    for (const [response, fault] of [
      ["SSH-2.0-OpenSSH\r\n\r\n", /malformed HTTP response/],
      ["HTTP/1.1 200 OK\r\nno field\r\n\r\n", /header/],
      ["HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n", /transfer encoding gzip/],
      ["HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", /content length/],
      [`${CHUNKED}zz\r\n`, /chunk size/],
      [`${CHUNKED}ffffffffffffffff\r\n`, /chunk size/],
      [`${CHUNKED}1\r\nabc`, /chunk end/],
      [`HTTP/1.1 200 OK\r\nX: ${"x".repeat(70_000)}`, /too long/],
    ] as const) {
      for (const chunkBytes of [1000, 3])
        assert.match(read(response, chunkBytes).fault ?? "", fault, response.slice(0, 60));
    }
  });
});
