import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { peerLink } from "../../../../test/support/peer-link.ts";
import type { Timer } from "../../../base/io/clock.ts";
import { type LogFields, type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { Entry, Message, MessageType } from "../../raft/types.ts";
import { DialError, type Dialed, type DialRequest, type DialResponse, type PeerDialer } from "./dialer.ts";
import { MessageStreamEncoder } from "./format/message-stream.ts";
import { isLinkHeartbeat, LINK_HEARTBEAT } from "./format/peer-message.ts";
import { Peer } from "./peer.ts";
import { requestHeaders } from "./peer-headers.ts";
import { PeerCounters } from "./peer-metrics.ts";
import { PeerSearch } from "./peer-search.ts";
import { Pipeline } from "./pipeline.ts";
import { postFailure } from "./post-response.ts";
import { Prober, probedTimeMs } from "./prober.ts";
import { RaftHandler, type RaftHandlerParts } from "./raft-handler.ts";
import { DEFAULT_TIMEOUTS } from "./stall-watch.ts";
import { MESSAGE_STREAM, MSGAPP_STREAM } from "./stream-kind.ts";
import { StreamReader } from "./stream-reader.ts";
import { UrlPicker } from "./url-picker.ts";

/** A logger that records its entries. */
function logLines(): { lines: string[]; logger: Logger } {
  const lines: string[] = [];
  const add = (message: string, fields?: LogFields): void => void lines.push(`${message} ${JSON.stringify(fields)}`);
  return { lines, logger: { ...SILENT_LOGGER, info: add, warn: add, error: add } };
}

const beat = (commit: number): Message =>
  Message.create({ type: MessageType.MsgHeartbeat, from: 1n, to: 2n, term: 1, commit });

/** A dialer whose responses the test controls. */
class ScriptedDialer implements PeerDialer {
  readonly asked: { url: string; atMs: number }[] = [];
  readonly #clock: SimulatedClock;
  readonly #answer: (request: DialRequest) => ScriptedResponse | DialError | undefined;

  constructor(clock: SimulatedClock, answer: (request: DialRequest) => ScriptedResponse | DialError | undefined) {
    this.#clock = clock;
    this.#answer = answer;
  }
  dial(request: DialRequest): Dialed {
    this.asked.push({ url: request.url, atMs: this.#clock.now() });
    const response = this.#answer(request);
    let fail: (error: DialError) => void = () => undefined;
    const failed = new Promise<never>((_, reject) => {
      fail = reject;
    });
    failed.catch(() => undefined);
    if (response instanceof DialError) {
      fail(response);
      return { response: failed, abort: () => undefined };
    }
    return {
      response: response === undefined ? failed : Promise.resolve(response),
      abort: (reason) => {
        fail(new DialError(reason));
        response?.fail(reason);
      },
    };
  }
  close(): void {}
}

class ScriptedResponse implements DialResponse {
  readonly status: number;
  readonly #headers: Record<string, string>;
  readonly #body: string;
  onChunk: ((chunk: Uint8Array) => void) | undefined = undefined;
  #onEnd: ((error: DialError | undefined) => void) | undefined;

  constructor(status: number, headers: Record<string, string> = {}, body = "") {
    this.status = status;
    this.#headers = headers;
    this.#body = body;
  }
  header(name: string): string | undefined {
    return this.#headers[name];
  }
  body(): Promise<Uint8Array> {
    return Promise.resolve(Buffer.from(this.#body));
  }
  stream(onChunk: (chunk: Uint8Array) => void, onEnd: (error: DialError | undefined) => void): void {
    this.onChunk = onChunk;
    this.#onEnd = onEnd;
  }
  end(): void {
    this.#onEnd?.(undefined);
    this.#onEnd = undefined;
  }
  fail(reason: string): void {
    this.#onEnd?.(new DialError(reason));
    this.#onEnd = undefined;
  }
}

function readerFixture(answer: (request: DialRequest) => ScriptedResponse | undefined) {
  const clock = new SimulatedClock();
  const { lines, logger } = logLines();
  const dialer = new ScriptedDialer(clock, answer);
  const messages: Message[] = [];
  let removals = 0;
  const link = peerLink(clock, {
    dialer,
    picker: new UrlPicker(["http://one", "http://two"]),
    logger,
    onRemoved: () => removals++,
  });
  const reader = new StreamReader({
    ...link,
    kind: MESSAGE_STREAM,
    search: new PeerSearch(clock),
    onMessage: (message) => messages.push(message),
  });
  const { status, counters } = link;
  return { clock, lines, status, dialer, reader, messages, counters, removals: () => removals };
}

const STREAMS = { "x-server-version": "3.7.1" };

test("a refused stream is redialed every 100 ms, rotating through the URLs", async () => {
  const { clock, dialer, reader, status } = readerFixture(() => new ScriptedResponse(404, STREAMS));
  await clock.run(350);
  reader.stop();
  await clock.run(1000);
  assert.deepEqual(dialer.asked, [
    { url: "http://one/raft/stream/message/1", atMs: 0 },
    { url: "http://two/raft/stream/message/1", atMs: 100 },
    { url: "http://one/raft/stream/message/1", atMs: 200 },
    { url: "http://two/raft/stream/message/1", atMs: 300 },
  ]);
  assert.equal(status.isActive, false);
});

test("a dial without a response and a silent stream both time out after five seconds", async () => {
  const responses = [undefined, new ScriptedResponse(200, STREAMS)];
  const { clock, dialer, reader, status, messages, counters } = readerFixture(() => responses.shift());
  await clock.run(4900);
  assert.equal(dialer.asked.length, 1);
  const open = responses[0]!;
  await clock.run(200);
  assert.equal(dialer.asked.length, 2);
  assert.ok(status.isActive);
  for (let i = 0; i < 4; i++) {
    await clock.run(3000);
    open.onChunk!(new MessageStreamEncoder().encode(i === 2 ? [beat(5), LINK_HEARTBEAT] : [LINK_HEARTBEAT]));
    assert.ok(status.isActive);
  }
  assert.deepEqual(messages, [beat(5)]);
  assert.ok(!messages.some(isLinkHeartbeat));
  await clock.run(5200);
  assert.equal(status.isActive, false);
  assert.equal(counters.disconnected, 1);
  assert.ok(dialer.asked.length >= 3, "dialled again");
  reader.stop();
  await clock.run(200);
});

test("each step of connecting to a distant peer restarts the timeout of a stream, a post and a probe", async () => {
  const clock = new SimulatedClock();
  const givenUpAfterMs = new Map<string, number>();
  const dialer: PeerDialer = {
    dial({ url, onStep }) {
      const startMs = clock.now();
      // Report two steps: the TCP connection, then the TLS handshake.
      for (const ms of [4000, 8000]) clock.setTimer(ms, () => onStep?.());
      const { promise, reject } = Promise.withResolvers<DialResponse>();
      const abort = (reason: string): void => {
        if (!givenUpAfterMs.has(url)) givenUpAfterMs.set(url, clock.now() - startMs);
        reject(new DialError(reason));
      };
      return { response: promise, abort };
    },
    close: () => undefined,
  };
  const link = peerLink(clock, { dialer });
  const peer = new Peer(2n, ["https://far"], link.counters, { ...link, onMessage: () => undefined });
  peer.queue(beat(1));
  await clock.run(20_000);
  peer.stop();
  assert.deepEqual(
    ["/stream/message/1", "/probing", ""].map((path) =>
      Math.round(givenUpAfterMs.get(`https://far/raft${path}`)! / 1000),
    ),
    [13, 13, 18],
  );
});

test("a malformed stream is aborted and redialed, and a stream from an old version is not used", async () => {
  const open = new ScriptedResponse(200, STREAMS);
  const responses = [
    open,
    new ScriptedResponse(200, { "x-server-version": "2.0.0" }),
    new ScriptedResponse(200),
    new ScriptedResponse(410, STREAMS),
  ];
  const { clock, lines, dialer, reader, status, counters, removals } = readerFixture(() => responses.shift());
  await clock.run(10);
  open.onChunk!(new Uint8Array(8).fill(255));
  await clock.run(500);
  assert.equal(counters.receivedFailures, 1);
  assert.ok(lines.some((line) => line.includes("error limit exceeded")));
  assert.ok(dialer.asked.length >= 4);
  assert.equal(status.isActive, false);
  assert.equal(removals(), 1);
  reader.stop();
  await clock.run(6000);
});

test("while connections are refused, only one stream redials and messages are dropped; the other stream follows on success", async () => {
  const clock = new SimulatedClock();
  const refused = new DialError("connect ECONNREFUSED", {
    cause: Object.assign(new Error("refused"), { syscall: "connect" }),
  });
  let isUp = false;
  const dialer = new ScriptedDialer(clock, () => (isUp ? new ScriptedResponse(200, STREAMS) : refused));
  let unreachable = 0;
  const link = peerLink(clock, { dialer, onUnreachable: () => unreachable++ });
  const { counters } = link;
  const search = new PeerSearch(clock);
  const onMessage = (): void => undefined;
  const readers = [MSGAPP_STREAM, MESSAGE_STREAM].map((kind) => new StreamReader({ ...link, kind, search, onMessage }));
  const pipeline = new Pipeline({ ...link, search });
  await clock.run(350);
  assert.equal(dialer.asked.length, 5, "one every 100 ms, and the other's first");
  assert.ok(pipeline.send(beat(1)));
  assert.deepEqual([dialer.asked.length, unreachable, counters.sentFailures], [5, 1, 1]);
  isUp = true;
  await clock.run(100);
  assert.deepEqual(
    dialer.asked.slice(5).map(({ url, atMs }) => [url, atMs]),
    [
      ["http://one/raft/stream/msgapp/1", 400],
      ["http://one/raft/stream/message/1", 400],
    ],
  );
  assert.ok(pipeline.send(beat(2)));
  assert.equal(dialer.asked.at(-1)!.url, "http://one/raft");
  for (const reader of readers) reader.stop();
  pipeline.stop();
  await clock.run(6000);
});

test("a late request failure does not deactivate a peer whose streams work by then", async () => {
  const clock = new SimulatedClock();
  const counters = new PeerCounters();
  const dialer = new ScriptedDialer(clock, ({ url }) => {
    const kind = [MSGAPP_STREAM, MESSAGE_STREAM].find(({ path }) => url.startsWith(`http://alive${path}/`));
    if (kind === undefined) return undefined;
    const response = new ScriptedResponse(200, STREAMS);
    const encoder = kind.createEncoder();
    const feed = clock.setRepeating(1000, () => response.onChunk?.(encoder.encode([LINK_HEARTBEAT])));
    feeds.push(feed);
    return response;
  });
  const feeds: Timer[] = [];
  const peer = new Peer(2n, ["http://silent", "http://alive"], counters, {
    ...peerLink(clock, { dialer }),
    onMessage: () => undefined,
  });
  peer.queue(beat(1));
  await clock.run(6000);
  const attached = { write: () => Promise.resolve(), end: () => undefined } as unknown as HttpExchange;
  for (const kind of [MSGAPP_STREAM, MESSAGE_STREAM]) peer.attach(kind, attached);
  assert.ok(peer.status.isActive);
  await clock.run(6000);
  assert.equal(counters.sentFailures, 1);
  assert.ok(peer.status.isActive);
  peer.stop();
  for (const feed of feeds) feed.cancel();
  await clock.run(6000);
});

test("a posted message times out after ten seconds plus the time that its size needs on a slow link", async () => {
  const clock = new SimulatedClock();
  const lostAtSeconds: number[] = [];
  const dialer = new ScriptedDialer(clock, () => undefined);
  const onUnreachable = (): void => void lostAtSeconds.push(Math.round(clock.now() / 1000));
  const pipeline = new Pipeline(peerLink(clock, { dialer, onUnreachable }));
  pipeline.send(Message.create({ ...beat(1), entries: [Entry.create({ data: new Uint8Array(1_000_000) })] }));
  pipeline.send(beat(2));
  await clock.run(200_000);
  assert.deepEqual(lostAtSeconds, [10, 135]);
});

test("probes measure the round-trip time, warn of clock drift, and move on from a dead URL", async () => {
  const clock = new SimulatedClock();
  const { lines, logger } = logLines();
  const counters = new PeerCounters();
  const dialer = new ScriptedDialer(clock, ({ url }) =>
    url.startsWith("http://dead")
      ? new ScriptedResponse(500)
      : new ScriptedResponse(200, {}, `{"OK":true,"Now":"${new Date(clock.wallNow() - 3000).toISOString()}"}`),
  );
  const prober = new Prober({ peerId: 2n, urls: ["http://dead", "http://alive"], dialer, clock, logger, counters });
  await clock.run(4500);
  assert.deepEqual(
    dialer.asked.map((each) => each.url),
    ["http://dead/raft/probing"],
  );
  await clock.run(1000);
  assert.ok(lines.some((line) => line.startsWith("prober detected unhealthy status")));
  await clock.run(8000);
  assert.equal(dialer.asked.at(-1)!.url, "http://alive/raft/probing");
  assert.ok(lines.some((line) => line.startsWith("prober found high clock drift")));
  assert.ok(counters.roundTripSeconds.count >= 2);
  const asked = dialer.asked.length;
  prober.stop();
  await clock.run(20_000);
  assert.equal(dialer.asked.length, asked);
});

test("only a well-formed probe response is accepted", () => {
  assert.equal(
    probedTimeMs('{"OK":true,"Now":"2026-01-02T03:04:05.123456789+02:00"}\n'),
    Date.UTC(2026, 0, 2, 1, 4, 5, 123),
  );
  for (const text of [
    "",
    "{",
    "[]",
    "null",
    '{"OK":false,"Now":"2026-01-02T03:04:05Z"}',
    '{"OK":true,"Now":"x"}',
    '{"OK":true}',
  ])
    assert.equal(probedTimeMs(text), undefined, text);
});

test("a failed post reports the peer's own reason, truncated", async () => {
  const reason = async (body: string): Promise<string | undefined> =>
    (await postFailure(new ScriptedResponse(500, {}, body), peerLink(new SimulatedClock(), {})))?.message;
  assert.equal(await reason(""), "unexpected http status 500 while posting");
  assert.equal(await reason("no space left\n"), "unexpected http status 500 while posting: no space left");
  assert.ok((await reason("x".repeat(10_000)))!.length < 300);
});

for (const [path, limitMs] of [
  ["/raft", 5000],
  ["/raft/snapshot", 60_000],
] as const) {
  test(`a request to ${path} whose body stalls is aborted after ${limitMs} ms`, async () => {
    const clock = new SimulatedClock();
    const local = { memberId: 1n, clusterId: 2n, peerUrls: [] };
    const parts = { clock, local, logger: SILENT_LOGGER, timeouts: DEFAULT_TIMEOUTS };
    const headers = new Headers(requestHeaders(local));
    let abortedMs: number | undefined;
    const exchange = {
      method: "POST",
      path,
      header: (name: string) => headers.get(name) ?? undefined,
      bodyStream: () => new PassThrough(),
      abort() {
        abortedMs = clock.now();
      },
    };
    void new RaftHandler(parts as unknown as RaftHandlerParts).serve(exchange as unknown as HttpExchange);
    await clock.run(100_000);
    assert.equal(abortedMs, limitMs);
  });
}
