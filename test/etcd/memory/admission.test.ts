/** Which clients are served when clients have used up the memory budget (ADR 0053). */
import assert from "node:assert/strict";
import { type ClientHttp2Session, connect } from "node:http2";
import { type TestContext, test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { KVService, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { http1 } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

/** More clients than fit, even with the extra connections that are admitted as guests. */
const CLIENTS = 50;

async function smallMember(t: TestContext): Promise<{ url: string; dial(): Promise<ClientHttp2Session> }> {
  const etcd = await startEtcd({ config: { clientMemoryBytes: 1 << 20 } });
  const sessions: ClientHttp2Session[] = [];
  t.after(() => {
    for (const session of sessions) session.destroy();
    return etcd.close();
  });
  const dial = async (): Promise<ClientHttp2Session> => {
    const session = connect(etcd.clientUrl).on("error", () => undefined);
    sessions.push(session);
    await new Promise((resolve) => session.once("remoteSettings", resolve).once("close", resolve));
    return session;
  };
  return { url: etcd.clientUrl, dial };
}

/** Whether the call gets a response message. */
function isAnswered(session: ClientHttp2Session, path: string, message: Uint8Array, ends: boolean): Promise<boolean> {
  if (session.closed || session.destroyed) return Promise.resolve(false);
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
  stream.on("error", () => undefined).write(Uint8Array.of(0, 0, 0, 0, message.length, ...message));
  if (ends) stream.end();
  return new Promise((resolve) => {
    stream.on("data", () => resolve(true));
    for (const event of ["end", "close"]) stream.on(event, () => resolve(false));
  });
}

function watches(session: ClientHttp2Session): Promise<boolean> {
  const { path, request } = WatchService.watch;
  return isAnswered(session, path, request.encode({ createRequest: { key: utf8("k") } }), false);
}

test("as many watchers are served whether all connect first or each watches immediately, and the rest are closed", async (t) => {
  const inTurn = await smallMember(t);
  let servedInTurn = 0;
  for (let i = 0; i < CLIENTS; i++) if (await watches(await inTurn.dial())) servedInTurn++;
  assert.ok(servedInTurn > 30 && servedInTurn < CLIENTS, `${servedInTurn}`);

  const together = await smallMember(t);
  const sessions: ClientHttp2Session[] = [];
  for (let i = 0; i < CLIENTS; i++) sessions.push(await together.dial());
  assert.equal((await Promise.all(sessions.map(watches))).filter(Boolean).length, servedInTurn);
  await until(() => sessions.filter((session) => !session.destroyed).length === servedInTurn);
});

test("at the memory limit, probes and calls are served, and a new client may watch once memory is free", async (t) => {
  const { url, dial } = await smallMember(t);
  const counted = async () => JSON.parse((await http1(`${url}/debug/vars`)).body).client_memory;
  const sessions: ClientHttp2Session[] = [];
  for (let i = 0; i < CLIENTS; i++) sessions.push(await dial());
  assert.ok((await counted()).refusals > 0);
  for (const path of ["livez", "readyz", "health", "metrics"])
    assert.equal((await http1(`${url}/${path}`)).status, 200);
  const guest = sessions.at(-1)!;
  const { path, request } = KVService.range;
  assert.equal(await isAnswered(guest, path, request.encode({ key: utf8("k") }), true), true);

  for (const session of sessions.slice(0, 10)) session.destroy();
  await until(async () => (await counted()).lasting_bytes < 700_000);
  assert.equal(await watches(guest), true);
});
