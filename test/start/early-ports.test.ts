/** A member's ports before it has a quorum, and its warning about stored peer URLs. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { KVService, PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { type GoUrl, hostUrl, type LogFields, type PartialServerConfig, startEtcd } from "../../src/start/index.ts";
import { enveloped, GrpcWire } from "../real/parity/grpc-wire.ts";
import { freePort } from "../support/free-port.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const freeUrl = async (scheme = "http"): Promise<GoUrl> => hostUrl(scheme, `127.0.0.1:${await freePort()}`);
const peerAt = (url: GoUrl): PartialServerConfig => ({ listenPeerUrls: [url], advertisePeerUrls: [url] });

async function accepts({ port }: GoUrl): Promise<boolean> {
  const socket = connect(Number(port), "127.0.0.1");
  const isConnected = await once(socket, "connect").then(Boolean, () => false);
  socket.destroy();
  return isConnected;
}

test("clients connect before there is a quorum, and those that wait are served afterwards", async (t) => {
  const [a, b, plain, secure] = [await freeUrl(), await freeUrl(), await freeUrl(), await freeUrl("https")];
  const initialCluster = `a=${a.text},b=${b.text}`;
  const clients = { listenClientUrls: [plain, secure], clientTls: { autoTls: true } };
  const starting = startEtcd({ name: "a", config: { ...peerAt(a), initialCluster, ...clients } });
  await until(() => accepts(secure));

  const wire = new GrpcWire(plain.host);
  t.after(() => wire.close());
  const value = Buffer.alloc(300_000, 1);
  const grpc = wire.call(KVService.put.path, enveloped(PutRequest.encode({ key: Buffer.from("g"), value })), 60_000);
  const post = (path: string, body: object) => fetch(plain.text + path, { method: "POST", body: JSON.stringify(body) });
  const http = post("/v3/kv/put", { key: btoa("h"), value: value.toString("base64") });
  const https = once(request(`${secure.text}/version`, { rejectUnauthorized: false, agent: false }).end(), "response");
  const abandoned = connect(Number(plain.port), "127.0.0.1").resume();
  abandoned.end('POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n\r\n{"key":"eA=="}');
  await once(abandoned, "close");

  await using _second = await startEtcd({ name: "b", config: { ...peerAt(b), initialCluster } });
  await using _first = await starting;
  assert.equal((await grpc).trailers["grpc-status"], "0");
  assert.equal((await http).status, 200);
  assert.equal((await https)[0].resume().statusCode, 200);
  const all = await post("/v3/kv/range", { key: "AA==", range_end: "AA==" });
  const { kvs } = (await all.json()) as { kvs: { key: string; value: string }[] };
  const intact = kvs.map((kv) => `${atob(kv.key)} ${kv.value === value.toString("base64")}`);
  assert.deepEqual(intact, ["g true", "h true"]);
});

/** How a request ends: with a status, or with the system's code for a failed connection. */
const outcomeAt = (url: GoUrl): Promise<number | string> =>
  fetch(`${url.text}/version`).then(
    ({ status }) => status,
    ({ cause }) => (cause.code === "ECONNREFUSED" ? "refused" : "closed"),
  );

test("a member that restarts without a quorum rejects clients, and still passes a TCP probe", async (t) => {
  const folder = scratchFolder(t);
  const [a, b, client] = [await freeUrl(), await freeUrl(), await freeUrl()];
  const initialCluster = `a=${a.text},b=${b.text}`;
  const quick = { heartbeatIntervalMs: 20, electionTimeoutMs: 200 };
  const start = (name: string, config: PartialServerConfig) =>
    startEtcd({ name, dataDir: join(folder, name), config: { initialCluster, ...quick, ...config } });
  const first = { ...peerAt(a), listenClientUrls: [client] };
  for (const member of await Promise.all([start("a", first), start("b", peerAt(b))])) await member.close();

  // Like the founder of a cluster that has grown, this member knows the other only from its data.
  const starting = start("a", { ...first, initialCluster: `a=${a.text}` });
  await until(() => accepts(client));
  assert.deepEqual([await outcomeAt(client), await outcomeAt(client)], ["closed", "closed"]);
  assert.ok(await accepts(client));

  await using _second = await start("b", peerAt(b));
  await using _first = await starting;
  assert.equal(await outcomeAt(client), 200);
});

test("a failed start frees its ports", async () => {
  const [peer, client] = [await freeUrl(), await freeUrl()];
  const config = { ...peerAt(peer), listenClientUrls: [client], initialCluster: `other=${peer.text}` };
  await assert.rejects(startEtcd({ config }), /default/);
  assert.deepEqual([await accepts(peer), await accepts(client)], [false, false]);
});

test("a stored peer URL that differs from the configured one is named in a warning", async (t) => {
  const dataDir = scratchFolder(t);
  const warningsOf = async (config: PartialServerConfig): Promise<string> => {
    let text = "";
    const warn = (message: string, fields?: LogFields): void => {
      if (message.includes("stored peer URLs")) text += JSON.stringify(fields);
    };
    await (await startEtcd({ dataDir, config, logger: { ...SILENT_LOGGER, warn } })).close();
    return text;
  };
  const [before, after] = [await freeUrl(), await freeUrl()];
  assert.equal(await warningsOf(peerAt(before)), "");
  assert.equal(await warningsOf({ ...peerAt(before), advertisePeerUrls: [hostUrl("http", "localhost:2380")] }), "");
  assert.match(
    await warningsOf(peerAt(after)),
    new RegExp(`${before.text}.*member update \\w+ --peer-urls=${after.text}`),
  );
});
