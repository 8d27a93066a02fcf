/**
 * The pacing of watch events (ADR 0039) on a simulated clock, for various round-trip times, value sizes and clients.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { WatchCreateRequest, WatchRequest } from "../../../src/base/proto/generated/rpc.ts";
import { WatchService } from "../../../src/etcd/api/grpc/watch.ts";
import { ResponseHeaderEncoder } from "../../../src/etcd/state/kv/response-header.ts";
import { WatchHub } from "../../../src/etcd/state/watch/watch-hub.ts";
import { FanOutPace, HOLD_MS_MAX, REPEATS_PER_PING } from "../../../src/wire/http2/fan-out-pace.ts";
import { EventHistory } from "../../support/event-history.ts";
import { FakeCall, HandClock, OpenGate } from "../../support/fake-call.ts";

const ROUND_TRIPS_MS = [0, 2, 6, 14, 30, 60, 100];

/** A client that reads everything at once, and acknowledges its n-th PING after `ackMs(n)`. */
class Connection {
  readonly clock = new HandClock();
  readonly pace: FanOutPace;
  pings = 0;

  constructor(ackMs: (ping: number) => number) {
    this.pace = new FanOutPace(this.clock, () => {
      this.clock.setTimer(ackMs(this.pings++), () => this.pace.onPingAck());
    });
  }

  tick(): void {
    this.clock.advance(1);
    this.clock.settle();
  }

  /**
   * Offers `repeatsPerMs` repeated events each millisecond. Returns for how many milliseconds the stream was held back.
   */
  flood(durationMs: number, repeatsPerMs: number): { heldMs: number; repeats: number } {
    const result = { heldMs: 0, repeats: 0 };
    let isHeld = false;
    const resume = (): void => {
      isHeld = false;
    };
    for (let ms = 0; ms < durationMs; ms++) {
      if (isHeld) result.heldMs++;
      else {
        result.repeats += repeatsPerMs;
        isHeld = !this.pace.count(repeatsPerMs, resume);
      }
      this.tick();
    }
    return result;
  }
}

class PacedCall extends FakeCall {
  readonly #pace: FanOutPace;
  repeats = 0;

  constructor(pace: FanOutPace) {
    super();
    this.#pace = pace;
  }

  override send(): boolean {
    return true;
  }

  override sendRun(_run: Uint8Array, _messages: number, repeatedEvents = 0): boolean {
    this.repeats += repeatedEvents;
    return repeatedEvents === 0 || this.#pace.count(repeatedEvents, () => this.onDrain?.());
  }
}

/** Writes once a millisecond to the watchers of three streams. Each write must be sent within its millisecond. */
function expectNoDelay(connection: Connection, load: { valueBytes: number; watchers: number; writes: number }): void {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const service = new WatchService(new OpenGate(), {
    hub,
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 3),
    clock: connection.clock,
    random: { integer: () => 0, u64: () => 0n, bytes: (n) => new Uint8Array(n) },
    fragmentBytesMax: 2 << 20,
    progressIntervalMs: 1000,
    checkWatch: () => undefined,
  });
  const create = WatchRequest.encode(
    WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: utf8("k") }) }),
  );
  const calls = Array.from({ length: 3 }, () => new PacedCall(connection.pace));
  for (const call of calls) {
    service.open(call);
    for (let i = 0; i < load.watchers; i++) call.onMessage!(create);
  }
  const [event] = history.write([{ key: "k", value: "x".repeat(load.valueBytes) }]);
  for (let write = 1; write <= load.writes; write++) {
    const modRevision = write + 1;
    hub.notify([{ ...event!, modRevision }], modRevision);
    connection.tick();
    assert.equal(hub.eventsTotal, write * calls.length * load.watchers, JSON.stringify(load));
  }
  const repeats = load.valueBytes < 16_000 ? load.writes * (load.watchers - 1) : 0;
  for (const call of calls) assert.equal(call.repeats, repeats);
}

test("no event is delayed for a client that keeps up, at any latency, value size and number of watchers", () => {
  for (const roundTripMs of ROUND_TRIPS_MS)
    for (const valueBytes of [100, 1000, 7000, 100_000, 1_000_000])
      for (const watchers of valueBytes <= 7000 ? [1, 2, 30] : [1, 2]) {
        const jittery = new Connection((ping) => roundTripMs * (1 + ((ping * 7) % 10) / 10));
        expectNoDelay(jittery, { valueBytes, watchers, writes: valueBytes <= 7000 ? 300 : 20 });
      }
});

test("a stream that repeats no event is not throttled, even if PINGs go unacknowledged", () => {
  const connection = new Connection((ping) => (ping === 0 ? 0 : Number.POSITIVE_INFINITY));
  connection.tick();
  assert.ok(connection.flood(10, REPEATS_PER_PING).heldMs > 0, "another stream of the connection is held");
  expectNoDelay(connection, { valueBytes: 7000, watchers: 1, writes: 500 });
});

test("ten million repeated events a second are not throttled if PING times are constant or PINGs are never acknowledged", () => {
  for (const ackMs of [...ROUND_TRIPS_MS, 300, 3000, Number.POSITIVE_INFINITY])
    assert.equal(new Connection(() => ackMs).flood(10_000, 10_000).heldMs, 0, `${ackMs} ms`);
});

test("a PING is late after twice the shortest round trip and 2 ms", () => {
  const heldMs = (ackMs: number): number =>
    new Connection((ping) => (ping === 0 ? 14 : ackMs)).flood(1000, 10_000).heldMs;
  assert.equal(heldMs(30), 0);
  assert.ok(heldMs(31) > 0);
});

test("an overloaded client gets a few thousand repeated events for each PING, and all again once it has recovered", () => {
  let ackMs = 1;
  const connection = new Connection(() => ackMs);
  connection.flood(10, 1024);
  ackMs = 50;
  connection.flood(100, 1024);
  const { pings } = connection;
  const { repeats } = connection.flood(1000, 1024);
  const perPing = repeats / (connection.pings - pings);
  assert.ok(perPing >= REPEATS_PER_PING && perPing <= 2.2 * REPEATS_PER_PING, String(perPing));
  ackMs = 1;
  connection.flood(100, 1024);
  assert.equal(connection.flood(1000, 1024).heldMs, 0);
});

test("a client that stops acknowledging PINGs is throttled once, for a second", () => {
  const connection = new Connection((ping) => (ping < 5 ? 1 : Number.POSITIVE_INFINITY));
  const { heldMs } = connection.flood(10_000, 10_000);
  assert.ok(Math.abs(heldMs - HOLD_MS_MAX) <= 2, String(heldMs));
});
