/** Round trips on a clock moved by hand: `seen` counts the PINGs, `back` has the one under way come back, to a server that was idle or spent that time in one turn. */
import { RoundTrips } from "../../src/net/transport/http2/round-trips.ts";
import { HandClock } from "./fake-call.ts";

export function askedRoundTrips(settingsMs: number = Number.POSITIVE_INFINITY): {
  readonly seen: { pings: number };
  readonly trips: RoundTrips;
  readonly back: (afterMs: number, server?: "busy") => void;
} {
  const clock = new HandClock();
  const seen = { pings: 0 };
  const trips = new RoundTrips(clock, () => seen.pings++);
  const back = (afterMs: number, server?: "busy"): void => {
    if (server !== "busy") clock.settle();
    clock.advance(afterMs);
    trips.end(settingsMs);
  };
  return { seen, trips, back };
}
