import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HandClock } from "../../../test/support/fake-call.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallListener, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import { type CallOpener, ReopeningStream, type StreamPolicy } from "./reopening-stream.ts";

const BACKOFF = { minMs: 100, maxMs: 400 };

/** A stream whose attempts to connect wait in `attempts`. `log` records its calls and its policy's callbacks. */
function world(changes: Partial<StreamPolicy> = {}) {
  const clock = new HandClock();
  const attempts: PromiseWithResolvers<CallOpener>[] = [];
  const listeners: CallListener[] = [];
  const log: string[] = [];
  const end = (listener: CallListener): void =>
    listener.onEnd({ code: GrpcCode.Unavailable, message: "", trailers: [], unprocessed: false });
  const open: CallOpener = (listener) => {
    const number = listeners.push(listener);
    const cancel = (): void => {
      log.push(`cancel ${number}`);
      end(listener);
    };
    return { cancel } as GrpcClientCall;
  };
  const stream = new ReopeningStream(clock, {
    needsStream: () => true,
    connect: () => attempts[attempts.push(Promise.withResolvers()) - 1]!.promise,
    onOpen: () => log.push(`open ${listeners.length}`),
    onMessage: ([byte]) => log.push(`message ${byte}`),
    onEnd: () => log.push("end"),
    onOpenFailure: (error) => log.push(String(error)),
    ...changes,
  });
  const connected = (): Promise<void> => {
    attempts.at(-1)!.resolve(open);
    return turn();
  };
  return { clock, stream, attempts, listeners, log, open, end, connected };
}

test("a stream connects once at a time, and stays idle after a failure until it is woken", async () => {
  const { clock, stream, attempts, listeners, log, end, connected } = world();
  stream.wake();
  stream.wake();
  stream.reopen();
  await connected();
  stream.wake();
  end(listeners[0]!);
  clock.advance(10_000);
  assert.deepEqual([attempts.length, log, stream.call], [1, ["open 1", "end"], undefined]);
  stream.wake();
  assert.equal(attempts.length, 2);
});

test("stop() and wake() do not shorten a retry's delay, but reopen() does", async () => {
  const { clock, stream, attempts, connected } = world();
  stream.retry(BACKOFF);
  clock.advance(50);
  stream.stop();
  stream.wake();
  clock.advance(49);
  assert.equal(attempts.length, 0);
  clock.advance(1);
  await connected();
  stream.stop();
  stream.retry(BACKOFF);
  stream.reopen();
  assert.deepEqual([attempts.length, stream.delayMs], [2, 200]);
});

test("a stream that is no longer needed once it has connected opens no call, and can be woken again", async () => {
  let isNeeded = false;
  const { stream, log, connected } = world({ needsStream: () => isNeeded });
  stream.wake();
  await connected();
  assert.equal(log.length, 0);
  isNeeded = true;
  stream.wake();
  await connected();
  assert.deepEqual(log, ["open 1"]);
});

test("a replaced call is cancelled, and the policy gets none of its callbacks", () => {
  const { stream, listeners, log, open } = world();
  stream.replace(open);
  stream.replace(open);
  for (const [i, listener] of listeners.entries()) listener.onMessage(Uint8Array.of(i + 1));
  assert.deepEqual(log, ["open 1", "cancel 1", "open 2", "message 2"]);
});

test("a failure to connect keeps a call that was opened meanwhile", async () => {
  const { stream, attempts, log, open } = world();
  stream.wake();
  stream.replace(open);
  attempts[0]!.reject(new Error("unreachable"));
  await turn();
  assert.deepEqual(log, ["open 1", "Error: unreachable"]);
});

test("an error in onOpen() cancels the call, and is reported as a failure to open", async () => {
  const onOpen = (): void => {
    throw new Error("cannot encode");
  };
  const { stream, log, connected } = world({ onOpen });
  stream.wake();
  await connected();
  assert.deepEqual(log, ["cancel 1", "Error: cannot encode"]);
});

test("a closed stream reports no failure, and cannot be opened again", async () => {
  const { clock, stream, attempts, log, open } = world();
  stream.wake();
  stream.close();
  attempts[0]!.reject(new Error("unreachable"));
  await turn();
  stream.reopen();
  stream.replace(open);
  stream.retry(BACKOFF);
  clock.advance(10_000);
  assert.deepEqual([attempts.length, log], [1, []]);
});
