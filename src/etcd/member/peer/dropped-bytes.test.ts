/** A proxy that drops bytes of an open connection, as the black hole of etcd's robustness suite does. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { peerLink } from "../../../../test/support/peer-link.ts";
import { until } from "../../../../test/support/until.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { ResponseReader } from "../../../wire/http/format/response-reader.ts";
import { Transport } from "../../../wire/server/transport.ts";
import { Entry, Message, MessageType } from "../../raft/types.ts";
import { DialError, type DialResponse } from "./dialer.ts";
import { LINK_HEARTBEAT } from "./format/peer-message.ts";
import { PeerSearch } from "./peer-search.ts";
import { Pipeline } from "./pipeline.ts";
import { MESSAGE_STREAM, MSGAPP_STREAM, type StreamKind } from "./stream-kind.ts";
import { StreamReader } from "./stream-reader.ts";

function append(index: number, bytes?: number, commit = 1): Message {
  const entries = bytes === undefined ? [] : [Entry.create({ term: 1, index: index + 1, data: new Uint8Array(bytes) })];
  return Message.create({ type: MessageType.MsgApp, from: 2n, to: 1n, term: 1, logTerm: 1, index, commit, entries });
}

const chunk = (bytes: Uint8Array): Buffer =>
  Buffer.concat([Buffer.from(`${bytes.length.toString(16)}\r\n`), bytes, Buffer.from("\r\n")]);

/** A stream reader whose first connection carries a chunked response that the test writes. */
async function stream(kind: StreamKind) {
  const clock = new SimulatedClock();
  const encoder = kind.createEncoder();
  const seen = { messages: [] as Message[], endedMs: undefined as number | undefined, reason: "" };
  let onChunk: Parameters<DialResponse["stream"]>[0];
  let onEnd: Parameters<DialResponse["stream"]>[1];
  const abort = (reason: string): void => {
    if (seen.endedMs !== undefined) return;
    Object.assign(seen, { endedMs: clock.now(), reason });
    reader.stop();
    onEnd(new DialError(reason));
  };
  const response = {
    status: 200,
    header: () => "3.7.1",
    stream: (...callbacks: Parameters<DialResponse["stream"]>) => {
      [onChunk, onEnd] = callbacks;
    },
  } as unknown as DialResponse;
  const dialer = { dial: () => ({ response: Promise.resolve(response), abort }), close: () => undefined };
  const onMessage = (message: Message): void => void seen.messages.push(message);
  const reader = new StreamReader({ ...peerLink(clock, { dialer }), kind, search: new PeerSearch(clock), onMessage });
  await clock.run(0);
  const http = new ResponseReader({ head: () => undefined, bodyChunk: (bytes) => onChunk(bytes) });
  http.push(Buffer.from("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n"));
  const receive = (bytes: Uint8Array): void => {
    const fault = seen.endedMs === undefined ? http.push(bytes) : undefined;
    if (fault !== undefined) abort(fault);
  };
  const encode = (message: Message): Uint8Array => encoder.encode([message]);
  /** For one minute, sends what a leader sends while it waits for a follower. */
  const trickle = async (next: () => Uint8Array): Promise<void> => {
    for (let i = 0; i < 600 && seen.endedMs === undefined; i++) {
      await clock.run(100);
      receive(chunk(next()));
    }
  };
  return { clock, seen, receive, encode, trickle };
}

for (const kind of [MSGAPP_STREAM, MESSAGE_STREAM]) {
  test(`${kind.name}: heartbeats do not keep a stream open after the end of a chunk was lost`, async () => {
    for (const keptBytes of [1, 3, 7, 9, 12, 16, 30, 1000, 150_000]) {
      const { seen, receive, encode, trickle } = await stream(kind);
      receive(chunk(encode(append(1, 200_000))).subarray(0, keptBytes));
      await trickle(() => encode(append(2)));
      assert.ok(seen.endedMs! <= 5100, `after ${keptBytes} bytes: ended at ${seen.endedMs}`);
      assert.deepEqual(
        seen.messages.flatMap(({ entries }) => entries),
        [],
      );
    }
  });

  test(`${kind.name}: heartbeats do not keep a stream open after a whole chunk was lost`, async () => {
    const { seen, receive, encode, trickle } = await stream(kind);
    receive(chunk(encode(append(1, 1_000_000)).subarray(0, 262_144)));
    await trickle(() => encode(LINK_HEARTBEAT));
    assert.deepEqual([seen.endedMs, seen.reason, seen.messages], [5000, "read deadline exceeded", []]);
  });

  test(`${kind.name}: a megabyte arrives over 32 kbit/s, and heartbeats keep an idle stream open`, async () => {
    const { clock, seen, receive, encode, trickle } = await stream(kind);
    const bytes = chunk(encode(append(1, 1_000_000)));
    for (let at = 0; at < bytes.length; at += 4000) {
      await clock.run(1000);
      receive(bytes.subarray(at, at + 4000));
    }
    await trickle(() => encode(LINK_HEARTBEAT));
    assert.deepEqual([seen.endedMs, seen.messages.length], [undefined, 1]);
  });
}

test("entries after lost frames never reach Raft with the index of the frame before", async () => {
  for (const lost of [1, 2, 300]) {
    const { seen, receive, encode } = await stream(MSGAPP_STREAM);
    receive(chunk(encode(append(1, 10))));
    for (let i = 0; i < lost; i++) encode(append(2 + i, 10));
    receive(chunk(encode(append(2 + lost, 10))));
    assert.deepEqual(
      seen.messages.map(({ index }) => index),
      [1],
    );
    assert.match(seen.reason, /does not continue entry 2 /);
  }
});

test("a leader that repeats an empty append after lost frames states its index, so that Raft rejects it", async () => {
  const { seen, receive, encode, trickle } = await stream(MSGAPP_STREAM);
  receive(chunk(encode(append(1, 10))));
  encode(append(2, 10));
  await trickle(() => encode(append(3)));
  assert.deepEqual([seen.messages[6]!.index, seen.endedMs], [3, undefined]);
});

test("a stream is redialed when etcd repeats an empty append without its index", async () => {
  const { seen, receive, encode, trickle } = await stream(MSGAPP_STREAM);
  receive(chunk(encode(append(1, 10))));
  encode(append(2, 10));
  const implicit = encode(append(3, undefined, 2));
  assert.equal(implicit[0], 1);
  await trickle(() => implicit);
  assert.ok(seen.endedMs! <= 5200, `ended at ${seen.endedMs}`);
});

test("the pipeline recovers ten seconds after the requests on all its connections were dropped", async () => {
  const clock = new SimulatedClock();
  const postedMs: number[] = [];
  const dial = () => {
    postedMs.push(Math.round(clock.now() / 1000));
    const { promise, reject } = Promise.withResolvers<DialResponse>();
    return { response: promise, abort: (reason: string) => reject(new DialError(reason)) };
  };
  const pipeline = new Pipeline(peerLink(clock, { dialer: { dial, close: () => undefined } }));
  for (let i = 0; i < 5; i++) pipeline.send(append(i));
  await clock.run(30_000);
  assert.deepEqual(postedMs, [0, 0, 0, 0, 10]);
});

test("a connection whose whole request was dropped is closed after the header timeout", async (t) => {
  const clock = new SimulatedClock();
  const limits = { http1HeaderTimeoutMs: 5000 };
  const transport = new Transport({ clock, logger: SILENT_LOGGER, limits, http: () => assert.fail("no request") });
  t.after(() => transport.destroy());
  const { port } = await transport.listen({ host: "127.0.0.1", port: 0 });
  const socket = connect({ host: "127.0.0.1", port }).resume();
  await once(socket, "connect");
  await until(() => transport.metrics.connections === 1, "it is accepted");
  await clock.run(5001);
  await until(() => socket.closed, "it is closed");
});
