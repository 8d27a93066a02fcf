import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { LeaseKeepAliveResponse } from "../../../base/proto/generated/rpc.ts";
import type { CallListener } from "../../../wire/client/grpc-client-call.ts";
import { CallScope } from "../call-scope.ts";
import type { Upstream } from "../upstream.ts";
import { KeepAliveLink, type Renewer } from "./keep-alive-link.ts";

/** A link, the requests that it sent to the cluster, and clients that count their responses. */
function world(endpoints = ["one"]): {
  link: KeepAliveLink;
  clock: HandClock;
  asked: () => number;
  answer: () => void;
  breakOff: (code?: GrpcCode) => void;
  client: () => Renewer & { answers: number; refusals: number };
  settled: () => Promise<void>;
} {
  const clock = new HandClock();
  let asked = 0;
  let listener: CallListener | undefined;
  const connect = async () => (listens: CallListener) => {
    listener = listens;
    const send = (): number => asked++;
    return { send, cancel: () => undefined };
  };
  const scope = new CallScope({ token: "", requireLeader: false });
  const link = new KeepAliveLink(
    { clock, endpoints, connect, hasOtherFor: () => false } as unknown as Upstream,
    scope,
    () => undefined,
  );
  return {
    link,
    clock,
    asked: () => asked,
    answer: () => listener!.onMessage(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 5 })),
    breakOff: (code = GrpcCode.Unavailable) => listener!.onEnd({ code, message: "", trailers: [], unprocessed: false }),
    client: () => {
      const renewer = {
        answers: 0,
        refusals: 0,
        onRenewed: () => void renewer.answers++,
        onRefused: () => void renewer.refusals++,
      };
      link.join(renewer);
      return renewer;
    },
    settled: () => new Promise((resolve) => setImmediate(resolve)),
  };
}

test("keep-alives that arrive while one is in flight share the next request", async () => {
  const { link, asked, answer, client, settled } = world();
  const clients = [client(), client(), client()];
  const answers = (): string => clients.map((each) => each.answers).join();
  link.renew(1n, clients[0]!);
  await settled();
  // The request in flight may have renewed the lease already, but these two clients count the TTL from now.
  link.renew(1n, clients[1]!);
  link.renew(1n, clients[2]!);
  answer();
  assert.deepEqual([answers(), asked()], ["1,0,0", 2]);
  answer();
  assert.deepEqual([answers(), asked()], ["1,1,1", 2]);
});

test("a keep-alive that follows an abandoned one gets the response to the next request, the only one in flight", async () => {
  const { link, asked, answer, client, settled } = world();
  const [staying, leaving] = [client(), client()];
  link.renew(1n, leaving);
  await settled();
  link.leave(leaving);
  link.renew(1n, staying);
  answer();
  assert.deepEqual([staying.answers, asked()], [0, 2]);
  answer();
  assert.deepEqual([staying.answers, asked()], [1, 2]);
});

test("an abandoned keep-alive does not block the next client's, even if the stream broke in between", async () => {
  const { link, clock, answer, breakOff, client, settled } = world();
  const [staying, leaving] = [client(), client()];
  link.renew(1n, leaving);
  await settled();
  link.leave(leaving);
  breakOff();
  clock.advance(1000);
  await settled();
  link.renew(1n, staying);
  await settled();
  answer();
  assert.equal(staying.answers, 1);
});

test("PermissionDenied goes to the clients of the oldest request in flight, and a bad token to all clients", async () => {
  const { link, asked, answer, breakOff, client, settled } = world();
  const [twice, forbidden, idle] = [client(), client(), client()];
  const refusals = (): string => [twice, forbidden, idle].map((each) => each.refusals).join();
  link.renew(1n, twice);
  await settled();
  link.renew(2n, forbidden);
  link.renew(1n, twice);
  answer();
  breakOff(GrpcCode.PermissionDenied);
  await settled();
  assert.deepEqual([refusals(), asked()], ["0,1,0", 4]);
  breakOff(GrpcCode.Unauthenticated);
  await settled();
  assert.deepEqual([refusals(), asked()], ["1,1,1", 4]);
});

test("a client that leaves does not scan the keep-alives of other clients", async (t) => {
  const { link, client, settled } = world();
  const clients = Array.from({ length: 100 }, client);
  for (const [id, each] of clients.entries()) link.renew(BigInt(id), each);
  await settled();
  const { mock } = t.mock.method(Map.prototype, "values");
  for (const each of clients) link.leave(each);
  assert.equal(mock.callCount(), 0);
});

test("the stream moves from an unresponsive endpoint with backoff, but not from a responsive one or the only one", async () => {
  for (const [endpoints, isAnswered, expected] of [
    [["one", "two"], false, [1, 3, 7, 15, 23]],
    [["one", "two"], true, []],
    [["one"], false, []],
  ] as const) {
    const { link, clock, asked, answer, client, settled } = world([...endpoints]);
    const renewer = client();
    const movedAtSeconds: number[] = [];
    link.renew(1n, renewer);
    await settled();
    for (let second = 1; second <= 23; second++) {
      if (isAnswered) {
        answer();
        link.renew(1n, renewer);
      }
      const before = asked();
      clock.advance(1000);
      await settled();
      if (asked() > before) movedAtSeconds.push(second);
    }
    assert.deepEqual(movedAtSeconds, expected);
  }
});

test("a repeated keep-alive is forwarded once a second while the response is late", async () => {
  const { link, clock, asked, answer, breakOff, client, settled } = world();
  const [first, second] = [client(), client()];
  link.renew(1n, first);
  await settled();
  for (let i = 0; i < 6; i++) {
    clock.advance(500);
    link.renew(1n, second);
  }
  assert.equal(asked(), 4);
  answer();
  assert.deepEqual([first.answers, second.answers], [1, 0]);
  answer();
  assert.deepEqual([second.answers, asked()], [2, 4]);
  breakOff();
  clock.advance(500);
  await settled();
  answer();
  assert.deepEqual([first.answers, second.answers, asked()], [1, 6, 5]);
});

test("PermissionDenied is not attributed to a lease whose request in flight is a later one", async () => {
  const { link, clock, answer, breakOff, client, settled } = world();
  const [twice, forbidden] = [client(), client()];
  link.renew(1n, twice);
  await settled();
  link.renew(2n, forbidden);
  clock.advance(1000);
  link.renew(1n, twice);
  answer();
  breakOff(GrpcCode.PermissionDenied);
  assert.deepEqual([twice.refusals, forbidden.refusals], [0, 1]);
});

test("many abandoned keep-alives are dropped with the stream, and the remaining ones are resent", async () => {
  const { link, asked, answer, client, settled } = world();
  const staying = client();
  link.renew(1n, staying);
  await settled();
  const askedOnLeaving = async (renewals: number): Promise<number> => {
    const leaving = client();
    for (let id = 1; id <= renewals; id++) link.renew(BigInt(id), leaving);
    const before = asked();
    link.leave(leaving);
    await settled();
    return asked() - before;
  };
  assert.deepEqual([await askedOnLeaving(10_000), await askedOnLeaving(10_000), await askedOnLeaving(1)], [0, 1, 0]);
  answer();
  assert.equal(staying.answers, 1);
});

test("completed keep-alives do not count as abandoned", async () => {
  const { link, asked, answer, client, settled } = world();
  const [staying, leaving] = [client(), client()];
  link.renew(2n, staying);
  await settled();
  for (let i = 0; i < 20_000; i++) {
    link.renew(1n, leaving);
    answer();
  }
  link.leave(leaving);
  await settled();
  assert.equal(asked(), 20_001);
});
