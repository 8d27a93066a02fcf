import assert from "node:assert/strict";
import { test } from "node:test";
import { askedRoundTrips } from "../../../../test/support/asked-round-trips.ts";

test("one PING is under way at a time; who asks meanwhile waits for the next", () => {
  const { seen, trips, back } = askedRoundTrips();
  const told: string[] = [];
  const waiter = (name: string) => ({ onRoundTrip: () => void told.push(name) });
  trips.ask(waiter("a"));
  trips.ask(waiter("b"));
  trips.ask(waiter("c"));
  assert.equal(seen.pings, 1);
  back(1);
  assert.deepEqual(told, ["a"]);
  assert.equal(seen.pings, 2);
  back(1);
  assert.deepEqual(told, ["a", "b", "c"]);
  back(1);
  assert.equal(seen.pings, 2, "an acknowledgement that nobody asked for means nothing");
});

test("more may be under way over longer ways; a peer that is slow for a while does not count as far", () => {
  const { trips, back } = askedRoundTrips();
  const roundTrip = (ms: number): number => {
    trips.ask({ onRoundTrip: () => {} });
    back(ms);
    return trips.flightBytesMax;
  };
  assert.equal(trips.flightBytesMax, 65_536);
  assert.equal(roundTrip(5000), 4 << 20);
  assert.equal(roundTrip(55), 16 * 65_536);
  assert.equal(roundTrip(400), 16 * 65_536);
  assert.equal(roundTrip(15), 65_536);
  assert.equal(roundTrip(1), 65_536);
});

test("the way is no longer than the round trip of SETTINGS", () => {
  const { trips, back } = askedRoundTrips(55);
  assert.equal(trips.flightBytesMax, 65_536);
  trips.ask({ onRoundTrip: () => {} });
  back(5000);
  assert.equal(trips.flightBytesMax, 16 * 65_536);
});

test("more may be under way while it is the server's own long turns that delay the acknowledgements", () => {
  const { trips, back } = askedRoundTrips();
  const roundTrip = (...how: Parameters<typeof back>): number => {
    trips.ask({ onRoundTrip: () => {} });
    back(...how);
    return trips.flightBytesMax;
  };
  assert.equal(roundTrip(1), 65_536);
  assert.ok(roundTrip(10, "busy") > 500_000);
  assert.equal(roundTrip(1000, "busy"), 4 << 20);
  assert.equal(roundTrip(10), 65_536);
});
