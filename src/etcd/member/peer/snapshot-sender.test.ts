import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { peerLink } from "../../../../test/support/peer-link.ts";
import { Message, MessageType } from "../../raft/types.ts";
import { DialError, type Dialed, type DialResponse } from "./dialer.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { UrlPicker } from "./url-picker.ts";

const silent = (): void => undefined;

/** Sends a database to a receiver that reads all of it, and then does not respond until `answer` is called. */
function sending() {
  const clock = new SimulatedClock();
  let answer: () => void = silent;
  const response = {
    status: 204,
    header: () => undefined,
    body: () => Promise.resolve(new Uint8Array(0)),
  } as unknown as DialResponse;
  const dial = ({ body }: { body: unknown }): Dialed => {
    let abort: (reason: string) => void = silent;
    const answered = new Promise<DialResponse>((resolve, reject) => {
      answer = () => resolve(response);
      abort = (reason) => reject(new DialError(reason));
    });
    const take = async (): Promise<void> => {
      for await (const _piece of body as AsyncIterable<Uint8Array>);
    };
    void take();
    return { response: answered, abort };
  };
  const picker = new UrlPicker(["http://one", "http://two"]);
  const link = peerLink(clock, { picker, dialer: { dial, close: silent } });
  const { status } = link;
  const sender = new SnapshotSender(link);
  status.activate();
  const chunks = (async function* () {
    yield new Uint8Array(10);
  })();
  const message = Message.create({ type: MessageType.MsgSnap, from: 1n, to: 2n, term: 1 });
  const outcome: boolean[] = [];
  void sender.send(message, { totalBytes: 10, chunks }).then((isDelivered) => outcome.push(isDelivered));
  return { clock, status, picker, outcome, answer: () => answer() };
}

test("a follower may take minutes to write a received snapshot, as long as it stays active", async () => {
  const { clock, outcome, answer } = sending();
  await clock.run(600_000);
  assert.deepEqual(outcome, []);
  answer();
  await clock.run(1);
  assert.deepEqual(outcome, [true]);
});

test("a snapshot fails after a minute if the follower disappears after receiving it", async () => {
  const { clock, status, outcome } = sending();
  await clock.run(90_000);
  status.forget();
  await clock.run(60_000);
  assert.deepEqual(outcome, [false]);
});

test("a snapshot sent to a silent URL fails when the follower streams from another URL", async () => {
  const { clock, picker, outcome } = sending();
  picker.streaming = "http://one";
  await clock.run(600_000);
  assert.deepEqual(outcome, []);
  picker.streaming = "http://two";
  await clock.run(60_000);
  assert.deepEqual(outcome, [false]);
  assert.equal(picker.pick(), "http://two");
});
