/**
 * The limit on clients' keepalive pings. As in etcd, it applies only to connections that grpc-go would serve, not to
 * those of Go's HTTP server.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { DEFAULT_SERVER_CONFIG, startEtcd } from "../../../src/start/index.ts";
import { freePort } from "../../support/free-port.ts";

const clientTls = { ...DEFAULT_SERVER_CONFIG.clientTls, autoTls: true };

/** Sends consecutive pings without a call. Resolves to "kept", or to the reason of the GOAWAY. */
async function afterPings(url: string, count = 8, pauseMs = 0): Promise<string> {
  const session = connect(url, { rejectUnauthorized: false });
  let outcome = "kept";
  session.on("error", () => undefined);
  session.once("goaway", (_code, _lastStreamId, reason) => {
    outcome = String(reason);
  });
  await once(session, "remoteSettings");
  for (let i = 0; i < count && outcome === "kept"; i++) {
    await new Promise((resolve) => session.ping(resolve));
    if (pauseMs > 0) await setTimeout(pauseMs);
  }
  session.destroy();
  return outcome;
}

test("an idle client that respects --grpc-keepalive-min-time keeps its connection", async () => {
  await using etcd = await startEtcd({ config: { grpcKeepaliveMinTimeMs: 20 } });
  assert.equal(await afterPings(`http://127.0.0.1:${etcd.port}`, 8, 25), "kept");
});

test("on a shared gRPC and HTTP address, rapid pings without calls close a plaintext connection but not a TLS one", async () => {
  const host = `127.0.0.1:${await freePort()}`;
  const listenClientUrls = [hostUrl("http", host), hostUrl("https", host)];
  await using _ = await startEtcd({ config: { listenClientUrls, clientTls } });
  assert.equal(await afterPings(`http://${host}`), "too_many_pings");
  assert.equal(await afterPings(`https://${host}`), "kept");
  assert.equal(await afterPings(`https://${host}`, 20_000), "flood");
});

test("with TLS, rapid pings close a connection to a gRPC-only address, but not to an HTTP or metrics address", async () => {
  const grpc = hostUrl("https", `127.0.0.1:${await freePort()}`);
  const http = hostUrl("https", `127.0.0.1:${await freePort()}`);
  const metrics = hostUrl("https", `127.0.0.1:${await freePort()}`);
  await using _ = await startEtcd({
    config: { listenClientUrls: [grpc], listenClientHttpUrls: [http], listenMetricsUrls: [metrics], clientTls },
  });
  assert.equal(await afterPings(grpc.text), "too_many_pings");
  assert.equal(await afterPings(http.text), "kept");
  assert.equal(await afterPings(metrics.text), "kept");
});
