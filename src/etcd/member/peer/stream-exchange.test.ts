import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Server } from "node:net";
import { describe, it } from "node:test";
import { NodeClock } from "../../../base/io/node/clock.ts";
import type { DialError, Dialed } from "./dialer.ts";
import { NodeDialer } from "./node-dialer.ts";

/** Dials the server's `/raft/stream/x` as a stream. */
async function dialStream(server: Server): Promise<Dialed> {
  if (!server.listening) await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const dialer = new NodeDialer({ clock: new NodeClock(), dialTimeoutMs: 1000 });
  return dialer.dial({
    method: "GET",
    url: `http://127.0.0.1:${port}/raft/stream/x`,
    headers: { "X-Server-From": "1" },
    body: undefined,
    isStream: true,
  });
}

async function withServer(listener: RequestListener, use: (dialed: Dialed) => Promise<void>): Promise<void> {
  const server = createServer(listener);
  try {
    await use(await dialStream(server));
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

/** Collects a response's streamed body and its final error. */
async function streamed(dialed: Dialed, onText?: (text: string) => void): Promise<[string, DialError | undefined]> {
  const response = await dialed.response;
  let text = "";
  return new Promise((resolve) =>
    response.stream(
      (chunk) => {
        text += Buffer.from(chunk).toString();
        onText?.(text);
      },
      (error) => resolve([text, error]),
    ),
  );
}

describe("a stream dialed without TLS", () => {
  it("delivers each chunk as it arrives, until the end", () =>
    withServer(
      (request, response) => {
        assert.deepEqual([request.url, request.headers["x-server-from"]], ["/raft/stream/x", "1"]);
        response.writeHead(200, { "X-Server-Version": "3.7.1" });
        response.write("first");
        setTimeout(() => response.end(" second"), 20);
      },
      async (dialed) => {
        const response = await dialed.response;
        assert.deepEqual([response.status, response.header("x-server-version")], [200, "3.7.1"]);
        assert.deepEqual(await streamed(dialed), ["first second", undefined]);
      },
    ));

  it("returns the whole body of an error response, up to a limit", () =>
    withServer(
      (_request, response) => response.writeHead(412, { "Content-Length": "4" }).end("why?"),
      async (dialed) => {
        const response = await dialed.response;
        assert.equal(response.status, 412);
        assert.equal(Buffer.from(await response.body(4)).toString(), "why?");
      },
    ));

  it("ends with the abort reason, or when the connection closes", async () => {
    const endless: RequestListener = (_request, response) => void response.write("on");
    await withServer(endless, async (dialed) => {
      const [text, error] = await streamed(dialed, () => dialed.abort("read deadline exceeded"));
      assert.deepEqual([text, error?.message], ["on", "read deadline exceeded"]);
    });
    await withServer(
      (request, response) => {
        response.write("cut");
        setTimeout(() => request.socket.destroy(), 20);
      },
      async (dialed) => {
        const [text, error] = await streamed(dialed);
        assert.deepEqual([text, error?.name], ["cut", "DialError"]);
      },
    );
  });

  it("fails if nothing listens, if there is no response, and if the response is not HTTP", async () => {
    const silent = createTcpServer(
      (socket) =>
        void socket
          .on("error", () => undefined)
          .resume()
          .end(),
    );
    await assert.rejects((await dialStream(silent)).response, { message: "the connection ended without a response" });
    const other = createTcpServer(
      (socket) =>
        void socket
          .on("error", () => undefined)
          .resume()
          .write("SSH-2.0\r\n\r\n"),
    );
    await assert.rejects((await dialStream(other)).response, { message: "malformed HTTP response" });
    const { port } = other.address() as AddressInfo;
    silent.close();
    await once(other.close(), "close");
    const dialer = new NodeDialer({ clock: new NodeClock(), dialTimeoutMs: 1000 });
    const request = { method: "GET", url: `http://127.0.0.1:${port}/`, headers: {}, body: undefined } as const;
    await assert.rejects(dialer.dial({ ...request, isStream: true }).response, /ECONNREFUSED/);
    await assert.rejects(dialer.dial({ ...request, url: "http://[::1", isStream: true }).response);
  });
});
