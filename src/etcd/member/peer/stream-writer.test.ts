/** Tests what a stream writer sends to a peer, and when, on a simulated clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { peerLink } from "../../../../test/support/peer-link.ts";
import { ClientGoneError, type HttpExchange } from "../../../wire/http/http-exchange.ts";
import { Entry, Message, MessageType } from "../../raft/types.ts";
import { MessageStreamDecoder } from "./format/message-stream.ts";
import { LINK_HEARTBEAT } from "./format/peer-message.ts";
import { MESSAGE_STREAM } from "./stream-kind.ts";
import { STREAM_QUEUE_BYTES_MAX, STREAM_QUEUE_MAX, StreamWriter } from "./stream-writer.ts";

/** An HTTP response whose client reads only when the test allows it. */
class HeldExchange {
  readonly written: Uint8Array[] = [];
  takes = true;
  ended = false;
  aborted = false;
  cancelled = false;
  onCancel: (() => void) | undefined = undefined;
  #waiting: (() => void) | undefined;

  write(piece: Uint8Array): Promise<void> {
    if (this.cancelled) return Promise.reject(new ClientGoneError("gone"));
    this.written.push(piece);
    if (this.takes) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }
  drain(): void {
    this.takes = true;
    this.#waiting?.();
  }
  end(): void {
    this.ended = true;
  }
  abort(): void {
    this.aborted = true;
  }
  get exchange(): HttpExchange {
    return this as unknown as HttpExchange;
  }
  messages(): Message[] {
    const out: Message[] = [];
    const decoder = new MessageStreamDecoder();
    for (const piece of this.written) assert.equal(decoder.push(piece, out), undefined);
    return out;
  }
}

function writerFixture() {
  const clock = new SimulatedClock();
  let unreachable = 0;
  const link = peerLink(clock, { onUnreachable: () => unreachable++ });
  const writer = new StreamWriter({ ...link, kind: MESSAGE_STREAM });
  return { clock, counters: link.counters, status: link.status, writer, unreachable: () => unreachable };
}

const beat = (commit: number): Message =>
  Message.create({ type: MessageType.MsgHeartbeat, from: 1n, to: 2n, term: 1, commit });

const append = (index: number, bytes: number): Message =>
  Message.create({
    type: MessageType.MsgApp,
    from: 1n,
    to: 2n,
    index,
    entries: [Entry.create({ index: index + 1, data: new Uint8Array(bytes) })],
  });

test("an idle stream carries a link heartbeat every five thirds of a second", async () => {
  const { clock, writer } = writerFixture();
  const held = new HeldExchange();
  writer.attach(held.exchange);
  await clock.run(5100);
  assert.deepEqual(held.messages(), [LINK_HEARTBEAT, LINK_HEARTBEAT, LINK_HEARTBEAT]);
  writer.stop();
  await clock.run(5000);
  assert.equal(held.written.length, 3);
  assert.ok(held.ended);
});

test("a stalled write closes the connection after --raft-write-timeout", async () => {
  const clock = new SimulatedClock();
  const link = peerLink(clock, { timeouts: { readMs: 5000, writeMs: 30_000 } });
  const writer = new StreamWriter({ ...link, kind: MESSAGE_STREAM });
  const held = new HeldExchange();
  held.takes = false;
  writer.attach(held.exchange);
  await clock.run(30_000);
  assert.ok(!held.aborted);
  await clock.run(5000);
  assert.ok(held.aborted);
  writer.stop();
});

test("messages queued during a write are sent with the next write, in order", async () => {
  const { clock, writer, counters } = writerFixture();
  const held = new HeldExchange();
  held.takes = false;
  writer.attach(held.exchange);
  for (let i = 0; i < 5; i++) {
    assert.ok(writer.queue(beat(i)));
    writer.flush();
  }
  assert.equal(held.written.length, 1);
  held.drain();
  await clock.run(1);
  assert.equal(held.written.length, 2);
  assert.deepEqual(
    held.messages().map((message) => message.commit),
    [0, 1, 2, 3, 4],
  );
  assert.equal(counters.sentBytes, held.written[0]!.length + held.written[1]!.length);
  writer.stop();
});

test("entries that Raft resends while they are queued for a slow connection are sent only once", async () => {
  const { clock, writer } = writerFixture();
  const held = new HeldExchange();
  held.takes = false;
  writer.attach(held.exchange);
  writer.queue(append(1, 10));
  writer.flush();
  for (const index of [2, 3, 4, 2, 2, 2, 3]) assert.ok(writer.queue(append(index, 1024 * 1024)));
  held.drain();
  await clock.run(1);
  assert.deepEqual(
    held.messages().map(({ index }) => index),
    [1, 2, 3],
  );
  writer.stop();
});

test("the queue of a stream is bounded in messages and in bytes", async () => {
  const { clock, writer } = writerFixture();
  const held = new HeldExchange();
  held.takes = false;
  writer.attach(held.exchange);
  writer.queue(beat(0));
  writer.flush();
  let taken = 0;
  while (writer.queue(beat(1))) taken++;
  assert.equal(taken, STREAM_QUEUE_MAX);

  const other = writerFixture();
  const second = new HeldExchange();
  second.takes = false;
  other.writer.attach(second.exchange);
  taken = 0;
  while (other.writer.queue(append(taken, 4 * 1024 * 1024))) taken++;
  assert.equal(taken, STREAM_QUEUE_BYTES_MAX / (4 * 1024 * 1024) - 1);
  other.writer.flush();
  const queued = [taken, taken + 1].map((index) => other.writer.queue(append(index, 4 * 1024 * 1024)));
  assert.deepEqual(queued, [true, false], "a write carries about a megabyte, or one message");
  writer.stop();
  other.writer.stop();
  await clock.run(1);
});

test("a connection that reads nothing for five seconds is aborted, and its messages are reported as lost", async () => {
  const { clock, writer, status, counters, unreachable } = writerFixture();
  const held = new HeldExchange();
  held.takes = false;
  writer.attach(held.exchange);
  assert.ok(status.isActive);
  writer.queue(beat(0));
  writer.flush();
  writer.queue(beat(1));
  await clock.run(4900);
  assert.ok(writer.isWorking);
  await clock.run(2000);
  assert.ok(held.aborted);
  assert.equal(writer.isWorking, false);
  assert.equal(status.isActive, false);
  assert.ok(unreachable() > 0);
  assert.deepEqual([counters.active, counters.disconnected, counters.sentFailures], [0, 1, 1]);
  writer.stop();
});

test("a long write continues while a slow connection makes progress, and completes if the writer stops meanwhile", async () => {
  const { clock, writer } = writerFixture();
  const held = new HeldExchange();
  writer.attach(held.exchange);
  const takeParts = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      await clock.run(4000);
      held.drain();
      held.takes = false;
    }
    await clock.run(1);
  };
  held.takes = false;
  writer.queue(append(1, 1_000_000));
  writer.flush();
  await takeParts(4);
  assert.equal(held.messages().length, 1);
  writer.queue(append(2, 1_000_000));
  writer.queue(beat(3));
  writer.flush();
  await takeParts(2);
  writer.stop();
  assert.deepEqual(
    held.messages().map(({ type }) => type),
    [MessageType.MsgApp, MessageType.MsgApp, MessageType.MsgHeartbeat],
  );
});

test("a newer connection replaces the older one, whose closing is then ignored", async () => {
  const { clock, writer, status } = writerFixture();
  const [first, second] = [new HeldExchange(), new HeldExchange()];
  writer.attach(first.exchange);
  writer.attach(second.exchange);
  assert.ok(first.ended);
  first.onCancel?.();
  assert.ok(status.isActive && writer.isWorking);
  writer.queue(beat(3));
  writer.flush();
  await clock.run(1);
  assert.equal(first.written.length, 0);
  assert.deepEqual(second.messages(), [beat(3)]);
  second.cancelled = true;
  second.onCancel?.();
  assert.equal(writer.isWorking, false);
  writer.stop();
});

test("a long queue is sent over several event-loop iterations, even to a peer that keeps up", async () => {
  const { clock, writer } = writerFixture();
  const held = new HeldExchange();
  writer.attach(held.exchange);
  const messages = Array.from({ length: 20 }, (_, i) => append(i, 1 << 20));
  for (const message of messages) writer.queue(message);
  writer.flush();
  // Let promises settle without advancing the simulated event loop.
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(held.messages().length, 4);
  await clock.run(100);
  assert.deepEqual(held.messages(), messages);
  writer.stop();
});
