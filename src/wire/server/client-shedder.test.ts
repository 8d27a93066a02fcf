/** Which calls and connections a shedding member turns away, frame by frame. test/real has the real Go client. */
import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { RawHttp2, rstStreamFrame } from "../../../test/support/raw-http2.ts";
import { until } from "../../../test/support/until.ts";
import { concatBytes, utf8 } from "../../base/bytes.ts";
import { RETRY_WRITE_MESSAGE } from "../../base/errors/damage-refusal.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { KVService, MaintenanceService, PutRequest, RangeRequest } from "../../base/proto/generated/rpc.ts";
import type { GrpcMethod } from "../grpc/server-call.ts";
import { CONNECTION_PREFACE, FrameType, Http2ErrorCode, pingFrame, readU32 } from "../http2/format/frame.ts";
import { SettingId, settingsFrame } from "../http2/format/settings.ts";
import { ClientShedder } from "./client-shedder.ts";

const GO = ["user-agent", "grpc-go/1.83.2"];
const NO_PUSH: [number, number][] = [[SettingId.EnablePush, 0]];
const put = (key: string, valueBytes = 0): Uint8Array =>
  PutRequest.encode({ key: utf8(key), value: new Uint8Array(valueBytes) });

async function shedding(t: TestContext, ttlSeconds = Number.POSITIVE_INFINITY) {
  const clock = new NodeClock();
  const shedder = new ClientShedder(clock, { moveWatches: () => undefined, shortestTtlSeconds: () => ttlSeconds });
  const counts = { handled: 0, admitted: 0 };
  const admit = shedder.admit.bind(shedder);
  shedder.admit = (...args) => {
    admit(...args);
    counts.admitted++;
  };
  const method: GrpcMethod = {
    kind: "unary",
    handle: (call) => {
      counts.handled++;
      call.reply(new Uint8Array(0));
    },
  };
  const paths = [KVService.put.path, KVService.range.path, MaintenanceService.status.path];
  const { transport, port } = await echoTransport({ shedder, router: new Map(paths.map((path) => [path, method])) });
  t.after(() => transport.destroy());
  shedder.start();
  let streamId = -1;
  const call = async (raw: RawHttp2, request: Uint8Array, headers = GO, path = KVService.put.path): Promise<string> => {
    const id = (streamId += 2);
    raw.send(raw.callHeaders(id, path, headers), raw.message(id, request));
    const { type, payload } = await raw.next((frame) => frame.streamId === id);
    if (type !== FrameType.RstStream) return "served";
    assert.equal(readU32(payload, 0), Http2ErrorCode.RefusedStream);
    return "refused";
  };
  /** Dials as grpc-go does, and resolves once the server has held or served the connection. */
  const dial = async (settings: [number, number][] = []): Promise<Socket> => {
    const before = counts.admitted;
    const socket = connect(port, "127.0.0.1").resume();
    socket.on("error", () => undefined).write(concatBytes([CONNECTION_PREFACE, settingsFrame(settings)]));
    t.after(() => socket.destroy());
    await until(() => counts.admitted > before);
    return socket;
  };
  const sendAway = async (): Promise<void> => {
    const raw = await RawHttp2.connect(port);
    for (const key of ["a", "b"]) assert.equal(await call(raw, put(key)), "refused");
    assert.equal(await raw.goAwayCode(), Http2ErrorCode.NoError);
    await until(() => served() === 0);
  };
  const served = (): number => [...shedder.connections].length;
  return { clock, shedder, transport, port, counts, call, dial, sendAway, served };
}

test("a call is refused before it begins, and served when it comes back, also on another connection", async (t) => {
  const { port, counts, call } = await shedding(t);
  const [first, second] = [await RawHttp2.connect(port), await RawHttp2.connect(port)];
  assert.deepEqual([await call(first, put("a")), counts.handled], ["refused", 0]);
  assert.deepEqual([await call(second, put("a")), counts.handled], ["served", 1]);
});

test("a client whose calls come back loses six round trips, and no more", async (t) => {
  const { shedder, port, call } = await shedding(t);
  const raw = await RawHttp2.connect(port);
  // The client acknowledges no PING, so a pause in this test cannot make the server conclude that a refused call was
  // not retried.
  raw.acknowledges = false;
  for (let n = 0; n < 20; n++)
    if ((await call(raw, put(`k${n}`))) === "refused") assert.equal(await call(raw, put(`k${n}`)), "served");
  assert.equal(shedder.refusedCalls, 6);
});

test("clients that may not repeat a call, and calls that are meant for this member, are served", async (t) => {
  const { port, call } = await shedding(t);
  for (const agent of [
    "grpc-node-js/1.14.0",
    "grpc-python/1.70.0 grpc-c/45.0.0",
    "grpc-java-netty/1.70",
    "grpc-go/1.7.5",
  ])
    assert.equal(await call(await RawHttp2.connect(port), put("a"), ["user-agent", agent]), "served", agent);
  assert.equal(await call(await RawHttp2.connect(port, NO_PUSH), put("a")), "served", "Go behind a reverse proxy");
  const raw = await RawHttp2.connect(port);
  const range = (serializable: boolean): Uint8Array => RangeRequest.encode({ key: utf8("a"), serializable });
  assert.equal(await call(raw, range(true), GO, KVService.range.path), "served");
  assert.equal(await call(raw, new Uint8Array(0), GO, MaintenanceService.status.path), "served");
  assert.equal(await call(raw, range(false), GO, KVService.range.path), "refused");
});

test("calls that the client had cancelled do not get it sent away", async (t) => {
  const { port } = await shedding(t);
  const raw = await RawHttp2.connect(port);
  const request = (id: number): Uint8Array[] => [
    raw.callHeaders(id, KVService.put.path, GO),
    raw.message(id, put(`k${id}`)),
  ];
  raw.send(...request(1), rstStreamFrame(1, Http2ErrorCode.Cancel), ...request(3));
  await until(() => raw.frames.filter(({ type, flags }) => type === FrameType.Ping && flags === 0).length >= 3);
  await raw.settle();
  assert.ok(!raw.frames.some(({ type }) => type === FrameType.GoAway));
});

test("the redial of a client that was sent away is held until shedding ends, and others are served", async (t) => {
  const { shedder, dial, sendAway, served } = await shedding(t);
  await sendAway();
  await dial(NO_PUSH);
  const held = await dial();
  assert.equal(served(), 1);
  shedder.stop();
  await until(() => held.bytesRead > 0);
});

test("a redial is held for a third of the shortest TTL, so that a client with no other member left keeps its lease", async (t) => {
  const { clock, dial, sendAway } = await shedding(t, 3);
  await sendAway();
  const setTimer = t.mock.method(clock, "setTimer");
  const held = await dial();
  assert.equal(setTimer.mock.calls.at(-1)!.arguments[0], 1000);
  await until(() => held.bytesRead > 0);
});

test("a member does not hurry while a client that has stayed is connected, even when it sheds anew", async (t) => {
  const { shedder, port, call } = await shedding(t);
  const raw = await RawHttp2.connect(port);
  raw.acknowledges = false;
  for (let n = 0; n < 6; n++) {
    assert.equal(await call(raw, put(`k${n}`)), "refused");
    assert.equal(await call(raw, put(`k${n}`)), "served");
  }
  shedder.stop();
  shedder.start();
  shedder.hurry(true);
  assert.equal(shedder.isHurried, false);
});

test("if a second Go client dials from the same host, neither is held", async (t) => {
  const { dial, sendAway, served } = await shedding(t);
  await sendAway();
  await dial();
  await dial();
  assert.equal(served(), 2);
});

test("a member that stops does not wait for a held connection", async (t) => {
  const { transport, dial, sendAway } = await shedding(t);
  await sendAway();
  await dial();
  await transport.close(3_600_000);
});

for (const outcome of ["leaves", "stays"])
  test(`a write that comes back to a hurried member does not begin before it is known that the client ${outcome}`, async (t) => {
    const { shedder, port, counts, call } = await shedding(t);
    const raw = await RawHttp2.connect(port);
    const headers = [...GO, "client-api-version", "3.7"];
    shedder.hurry(true);
    raw.acknowledges = false;
    for (const key of ["a", "b", "c"]) assert.equal(await call(raw, put(key), headers), "refused");
    const retry = call(raw, put("a"), headers);
    await raw.settle();
    assert.equal(counts.handled, 0);
    if (outcome === "stays") shedder.hurry(false);
    else {
      raw.acknowledges = true;
      raw.send(pingFrame((await raw.next(({ type, flags }) => type === FrameType.Ping && flags === 0)).payload, true));
    }
    await retry;
    const fields = raw.fields(await raw.next(({ type }) => type === FrameType.Headers));
    assert.deepEqual(
      [counts.handled, fields.includes(RETRY_WRITE_MESSAGE)],
      outcome === "stays" ? [1, false] : [0, true],
    );
  });
