import assert from "node:assert/strict";
import { test } from "node:test";
import { clientKey } from "../../../base/client-load.ts";
import { ACTIVE_MAX, CLIENTS_PER_PERIOD_MAX, Ledger, PERIODS } from "./ledger.ts";
import { CLIENTS_LISTED_MAX, loadReport } from "./load-report.ts";
import { Tally } from "./tally.ts";

function tallyOf(name: string): Tally {
  const identity = { name, address: "10.0.0.1", userAgent: "" };
  return new Tally(identity, clientKey(identity));
}

/** Counts one read on a new connection. */
function read(ledger: Ledger, name: string, busyMs: number): void {
  const tally = ledger.activate(tallyOf(name));
  tally.busyMs += busyMs;
  tally.reads++;
}

function report(ledger: Ledger, nowMs: number, connections: Tally[] = []): ReturnType<typeof loadReport> {
  return loadReport({ periods: ledger.periods(), nowMs, connections, watchStreams: [] });
}

test("a flood of small clients is summed up, and displaces no client whose small connections add up", () => {
  const ledger = new Ledger(0);
  const flood = 2 * ACTIVE_MAX;
  for (let at = 0; at < flood; at++) {
    read(ledger, `small-${at}`, 0.002 + at * 1e-8);
    if (at % 64 === 0) read(ledger, "loop", 0.001);
  }
  assert.ok(ledger.periods()[0]!.clients.size <= CLIENTS_PER_PERIOD_MAX);
  const { clients, others } = report(ledger, 1000);
  assert.deepEqual([clients[0]!.name, clients[0]!.readsPerSecond], ["loop", flood / 64]);
  assert.equal(others.readsPerSecond + clients.length - 1, flood);
});

test("a burst is not steady load, and load that has ended is forgotten", () => {
  const ledger = new Ledger(0);
  for (let second = 1; second <= PERIODS; second++) {
    read(ledger, "steady", 300);
    if (second > 3) read(ledger, "burst", 600);
    ledger.beginPeriod(1000 * second);
  }
  const shares = report(ledger, 5000).clients.map((each) => [each.name, each.timeShare, each.steadyTimeShare]);
  assert.deepEqual(shares, [
    ["steady", 0.3, 0.3],
    ["burst", 0.24, 0],
  ]);
  for (let second = 1; second <= PERIODS; second++) ledger.beginPeriod(5000 + 1000 * second);
  assert.deepEqual(report(ledger, 10_000).clients, []);
});

test("idle connections are listed up to a limit, and counted beyond it", () => {
  const connections = Array.from({ length: CLIENTS_LISTED_MAX + 7 }, (_, at) => tallyOf(`idle-${at}`));
  const { clients, others } = report(new Ledger(0), 0, connections);
  assert.deepEqual([clients.length, others.connections], [CLIENTS_LISTED_MAX, 7]);
});

test("a tally keeps its most used resources among any number of others", () => {
  const tally = tallyOf("");
  tally.addResource("/hot/", 5);
  for (let at = 0; at < 100; at++) tally.addResource(`/cold-${at}/`, 1);
  assert.deepEqual([tally.resources()[0], tally.resources().length], ["/hot/", 8]);
});
