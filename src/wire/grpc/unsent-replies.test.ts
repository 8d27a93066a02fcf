import assert from "node:assert/strict";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { RawHttp2 } from "../../../test/support/raw-http2.ts";
import { TurnBudget } from "../../base/io/turn-budget.ts";
import { SettingId } from "../http2/format/settings.ts";
import type { GrpcMethod, ServerCall } from "./server-call.ts";
import { type RepliedCall, UnsentReplies } from "./unsent-replies.ts";

test("waiting calls resume in order, one at a time, as responses are sent; a closed call resumes immediately", () => {
  const clock = new HandClock();
  const replies = new UnsentReplies(100, clock, new TurnBudget(clock));
  const [first, ...later] = [100, 100, 10, 100, 100].map((queuedBytes) => ({ queuedBytes, sendWindow: 0 }));
  const served: number[] = [];
  replies.add(first!);
  for (const [i, call] of later.entries())
    replies.wait(call, () => {
      served.push(i);
      if (i < 3) replies.add(call);
    });
  const after = (ended: RepliedCall | undefined): number[] => {
    if (ended !== undefined) replies.ended(ended);
    clock.settle();
    return served.splice(0);
  };
  assert.deepEqual([undefined, later[3], first, later[0]].map(after), [[], [3], [0], [1, 2]]);
  assert.equal(replies.isFull, true);
  replies.ended(later[2]!);
  assert.equal(replies.isFull, false);
});

test("a response whose stream window stays closed stops blocking others, unlike one that progresses or waits for the connection", () => {
  for (const [sendWindow, takenBytes, expected] of [
    [0, 0, true],
    [0, 1, false],
    [1, 0, false],
  ] as const) {
    const clock = new HandClock();
    const replies = new UnsentReplies(100, clock, new TurnBudget(clock));
    const unread = { queuedBytes: 1000, sendWindow };
    let isServed = false;
    replies.add(unread);
    replies.wait({ queuedBytes: 0, sendWindow }, () => {
      isServed = true;
    });
    for (let second = 0; second < 3; second++) {
      unread.queuedBytes -= takenBytes;
      clock.advance(1000);
      clock.settle();
    }
    assert.deepEqual([isServed, clock.timers], [expected, expected ? 0 : 1]);
  }
});

test("unread unary responses congest their connection, but unread streams do not", async (t) => {
  const seen: boolean[] = [];
  const large = new Uint8Array(3 << 20);
  const router = new Map<string, GrpcMethod>([
    ["/t/Stream", { kind: "stream", open: (call) => call.reply(large) }],
    ["/t/Unary", { kind: "unary", handle: (call) => void (seen.push(call.isCongested) && call.reply(large)) }],
  ]);
  const { port, transport } = await echoTransport({ router });
  t.after(() => transport.destroy());
  const raw = await RawHttp2.connect(port, [[SettingId.InitialWindowSize, 0]]);
  raw.send(raw.callHeaders(1, "/t/Stream"), raw.message(1, new Uint8Array(0)));
  for (const id of [3, 5]) raw.send(raw.callHeaders(id, "/t/Unary"), raw.message(id, new Uint8Array(0)));
  await raw.settle();
  assert.deepEqual(seen, [false, true]);
});

test("more responses are sent concurrently if only the stream windows are small", async (t) => {
  const large = new Uint8Array(1 << 20);
  let served = 0;
  const handle = (call: ServerCall): void => {
    if (call.isCongested) return;
    served++;
    call.reply(large);
  };
  const { port, transport } = await echoTransport({ router: new Map([["/t/Unary", { kind: "unary", handle }]]) });
  t.after(() => transport.destroy());
  const servedWith = async (windows: { stream: number; connection: number }): Promise<number> => {
    served = 0;
    const raw = await RawHttp2.connect(port, [[SettingId.InitialWindowSize, windows.stream]]);
    raw.openWindow(0, windows.connection - 65_535);
    const ids = Array.from({ length: 50 }, (_, i) => 2 * i + 1);
    raw.send(...ids.flatMap((id) => [raw.callHeaders(id, "/t/Unary"), raw.message(id, new Uint8Array(0))]));
    await raw.settle();
    return served;
  };
  assert.equal(await servedWith({ stream: 65_536, connection: 65_536 }), 2);
  assert.equal(await servedWith({ stream: 65_536, connection: 2 ** 30 }), 32);
});
