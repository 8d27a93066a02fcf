import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallListener, GrpcClientCall } from "../../net/transport/client/grpc-client-call.ts";
import { LeaseKeepAliveResponse } from "../../proto/generated/rpc.ts";
import { CallScope } from "../call-scope.ts";
import type { Upstream } from "../upstream.ts";
import { KeepAliveLink, type Renewer } from "./keep-alive-link.ts";

/** A link, what the cluster was asked, and clients that count their answers. */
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
  const open = (_path: string, listens: CallListener): Promise<GrpcClientCall> => {
    listener = listens;
    const send = (): number => asked++;
    return Promise.resolve({ finished: false, send, cancel: () => undefined } as unknown as GrpcClientCall);
  };
  const scope = new CallScope({ token: "", requireLeader: false });
  const link = new KeepAliveLink(
    { clock, endpoints, open, hasOtherFor: () => false } as unknown as Upstream,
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

test("who asks while a renewal is under way gets the answer to a later one, and shares it", async () => {
  const { link, asked, answer, client, settled } = world();
  const clients = [client(), client(), client()];
  const answers = (): string => clients.map((each) => each.answers).join();
  link.renew(1n, clients[0]!);
  await settled();
  // The lease may have been renewed before these two ask; they count its time from now.
  link.renew(1n, clients[1]!);
  link.renew(1n, clients[2]!);
  answer();
  assert.deepEqual([answers(), asked()], ["1,0,0", 2]);
  answer();
  assert.deepEqual([answers(), asked()], ["1,1,1", 2]);
});

test("who asks behind a renewal that was given up gets the answer to the next one, which is the only one on its way", async () => {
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

test("a renewal that was given up does not keep the next client from its own, also when the stream broke between them", async () => {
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

test("a lack of permission is that of the oldest renewal under way, a bad token that of all clients", async () => {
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

test("clients that leave look at no renewal of the others", async (t) => {
  const { link, client, settled } = world();
  const clients = Array.from({ length: 100 }, client);
  for (const [id, each] of clients.entries()) link.renew(BigInt(id), each);
  await settled();
  const { mock } = t.mock.method(Map.prototype, "values");
  for (const each of clients) link.leave(each);
  assert.equal(mock.callCount(), 0);
});

test("renewals leave a silent endpoint ever more slowly, but neither one that answers nor the only one", async () => {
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

test("who asks again while an answer is late renews the lease, once a second: the answer may wait behind a long reply", async () => {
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

test("a lack of permission is not that of a lease whose later renewal is still under way", async () => {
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

test("many renewals whose clients have left are dropped with the stream, and those of the others are asked again", async () => {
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

test("renewals that were answered do not count as given up", async () => {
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
