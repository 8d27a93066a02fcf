import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import type { MemberHost } from "./member-host.ts";
import { MemberMetrics } from "./metrics/member-metrics.ts";
import { publish } from "./publication.ts";

const MEMBER = {
  metrics: new MemberMetrics(),
  config: { name: "m1", advertiseClientUrls: [], heartbeatIntervalMs: 100, electionTicks: 10 },
  memberId: 1n,
  clusterId: 2n,
  logger: SILENT_LOGGER,
  isStopping: false,
  state: { backend: {} },
};

test("a member publishes itself again at once if a received snapshot covers its publication", async () => {
  const clock = new SimulatedClock();
  const onApplied = new Set<(index: number) => void>();
  const answers: (() => void)[] = [];
  const request = () => new Promise<void>((resolve) => answers.push(resolve));
  const host = { ...MEMBER, clock, onApplied, proposer: { request } };
  const applied = async (): Promise<void> => {
    for (const listener of onApplied) listener(1);
    await new Promise(setImmediate);
  };
  const published = publish(host as unknown as MemberHost);
  await applied();
  assert.equal(answers.length, 1, "entries of others were applied");
  host.state = { backend: {} };
  await applied();
  assert.equal(answers.length, 2, "the state is another one, and nobody answers what was applied elsewhere");
  answers[1]!();
  assert.equal(await published, true);
  assert.equal(onApplied.size, 0);
});

test("a publication that is rejected immediately logs no more warnings than one that times out", async (t) => {
  const clock = new HandClock();
  const warn = t.mock.fn();
  const request = () => Promise.reject(etcdError("RequestTooManyRequests"));
  const host = { ...MEMBER, clock, onApplied: new Set(), logger: { warn }, proposer: { request } };
  void publish(host as unknown as MemberHost);
  for (; clock.now() < 10_000; clock.advance(50)) await new Promise(setImmediate);
  assert.equal(warn.mock.callCount(), 2);
});

test("the warning for a publication that is too large names --max-request-bytes, not the quorum", async (t) => {
  const warn = t.mock.fn();
  const request = () => Promise.reject(etcdError("RequestTooLarge"));
  const host = { ...MEMBER, clock: new HandClock(), onApplied: new Set(), logger: { warn }, proposer: { request } };
  void publish(host as unknown as MemberHost);
  await new Promise(setImmediate);
  assert.match(JSON.stringify(warn.mock.calls[0]!.arguments), /"next-step":"its name .* --max-request-bytes/);
});
