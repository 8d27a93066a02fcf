import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { utf8 } from "../../../base/bytes.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { DialError, type DialResponse, type PeerDialer } from "./dialer.ts";
import { PeerCounters } from "./peer-metrics.ts";
import { Prober } from "./prober.ts";

/** A probe's outcome: the response delay in milliseconds, Infinity for no response, or a rejection by a proxy. */
type Path = (isLarge: boolean) => number | "refused";

function probing(first: Path) {
  const state = { path: first, warnings: 0, largeProbes: 0, clock: new SimulatedClock(), counters: new PeerCounters() };
  const { clock, counters } = state;
  const dialer: PeerDialer = {
    close: () => undefined,
    dial({ headers }) {
      const isLarge = Object.values(headers).join("").length > 9000;
      if (isLarge) state.largeProbes++;
      const outcome = state.path(isLarge);
      const answer: DialResponse = {
        status: outcome === "refused" ? 431 : 200,
        header: () => undefined,
        body: async () => utf8(JSON.stringify({ OK: true, Now: new Date(clock.wallNow()) })),
        stream: () => undefined,
      };
      let abort = (_reason: string): void => undefined;
      const response = new Promise<DialResponse>((resolve, reject) => {
        abort = (reason) => reject(new DialError(reason));
        if (outcome !== Infinity) clock.setTimer(outcome === "refused" ? 1 : outcome, () => resolve(answer));
      });
      return { response, abort };
    },
  };
  const logger = { ...SILENT_LOGGER, warn: (text: string) => void (text.includes("MTU") && state.warnings++) };
  new Prober({ peerId: 2n, urls: ["http://peer"], dialer, clock, logger, counters });
  return state;
}

test("a path that drops only large packets is reported until it is fixed or drops all packets", async () => {
  for (const later of [1, Infinity]) {
    const state = probing((isLarge) => (isLarge ? Infinity : 1));
    await state.clock.run(25_000);
    assert.deepEqual([state.warnings, state.counters.losesLargePackets], [1, true]);
    state.path = () => later;
    await state.clock.run(40_000);
    assert.deepEqual([state.warnings, state.counters.losesLargePackets], [1, false]);
  }
});

test("a slow path, a proxy's limit on headers, single losses and a peer that pauses are not reported", async () => {
  let count = 0;
  const paths: Path[] = [
    (isLarge) => (isLarge ? 4900 : 1),
    (isLarge) => (isLarge ? "refused" : 1),
    (isLarge) => (isLarge && count++ % 2 === 0 ? Infinity : 1),
    () => (count++ % 6 < 2 ? 1 : Infinity),
  ];
  for (const path of paths) {
    count = 0;
    const state = probing(path);
    await state.clock.run(300_000);
    assert.deepEqual([state.warnings, state.largeProbes > 5], [0, true]);
  }
});

test("a healthy peer gets one large probe in 30 s", async () => {
  const state = probing(() => 1);
  await state.clock.run(300_000);
  assert.equal(state.largeProbes, 10);
});
