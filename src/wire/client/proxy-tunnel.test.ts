import assert from "node:assert/strict";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../../../test/support/test-certificates.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { GrpcChannel } from "./grpc-channel.ts";

/**
 * A proxy that responds to the first request with `status`, in two chunks, and then forwards all bytes. If the server
 * speaks first, its bytes arrive in the same chunk as the response.
 */
async function startProxy(status: string): Promise<{ port: number; requests: string[]; close: () => void }> {
  const requests: string[] = [];
  const server = createServer((inner) => {
    inner.on("error", () => undefined);
    inner.once("data", (request) => {
      requests.push(request.toString());
      const outer = connect(Number(/:(\d+) HTTP/.exec(request.toString())![1]), "127.0.0.1", () => {
        inner.write(`HTTP/1.1 ${status}\r\nVia: 1.1`);
        setTimeout(() => {
          inner.cork();
          inner.write(" proxy\r\n\r\n");
          inner.pipe(outer).pipe(inner);
          setTimeout(() => inner.uncork(), 50);
        }, 10);
      });
      outer.on("error", () => inner.destroy());
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { port: (server.address() as AddressInfo).port, requests, close: () => server.close() };
}

const material = { key: SERVER_KEY, cert: SERVER_CERTIFICATE };
const tls = { ca: CA_CERTIFICATE };

for (const isSecure of [false, true]) {
  test(`a server behind a proxy is reached ${isSecure ? "with" : "without"} TLS`, async () => {
    const server = await echoTransport({}, isSecure ? { material: () => material } : undefined);
    const proxy = await startProxy("200 Connection established");
    const channel = await GrpcChannel.dial({
      clock: new NodeClock(),
      address: { host: "127.0.0.1", port: server.port },
      proxy: { host: "127.0.0.1", port: proxy.port, authorization: "Basic eA==" },
      ...(isSecure ? { tls } : {}),
    });
    const message = Buffer.alloc(300_000, "tunnel");
    assert.deepEqual(Buffer.from(await channel.unary("/test.Echo/Unary", message)), message);
    const target = `127.0.0.1:${server.port}`;
    assert.deepEqual(proxy.requests, [
      `CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\nProxy-Authorization: Basic eA==\r\n\r\n`,
    ]);
    channel.close();
    proxy.close();
    await server.transport.close(200);
  });
}

test("a proxy that refuses the tunnel is reported as the cause", async () => {
  const proxy = await startProxy("407 Proxy Authentication Required");
  const address = { host: "127.0.0.1", port: proxy.port };
  await assert.rejects(GrpcChannel.dial({ clock: new NodeClock(), address, proxy: address }), {
    details: "the proxy refused the connection: HTTP/1.1 407 Proxy Authentication Required",
  });
  proxy.close();
});
