/** Turns the ledger's periods and the open connections into rates for each client. */

import type { ClientLoad, Load, MemberLoad } from "../../../base/client-load.ts";
import { heaviestFirst, RESOURCES_SHOWN, sumOfLoads } from "../../../base/client-load.ts";
import { PERIOD_MS, PERIODS, type Period } from "./ledger.ts";
import { Tally, tallyOfOthers } from "./tally.ts";

export const CLIENTS_LISTED_MAX = 1000;

type Client = Pick<Tally, "identity" | "key">;

export interface WatchingClient {
  readonly client: Client;
  readonly watches: number;
  /** Returns some of the watched resources. It is called only for clients that are listed. */
  resources(): string[];
}

export interface LoadFacts {
  readonly periods: readonly Period[];
  readonly nowMs: number;
  /** The client of each open connection. */
  readonly connections: Iterable<Client>;
  readonly watchStreams: Iterable<WatchingClient>;
}

interface Row {
  readonly tally: Tally;
  readonly streams: WatchingClient[];
  connections: number;
}

export function loadReport({ periods, nowMs, connections, watchStreams }: LoadFacts): Omit<MemberLoad, "memberId"> {
  const rows = new Map<string, Row>();
  const rowOf = ({ identity, key }: Client): Row =>
    rows.get(key) ?? rows.set(key, { tally: new Tally(identity, key), streams: [], connections: 0 }).get(key)!;
  const others = tallyOfOthers();
  for (const period of periods) {
    for (const tally of period.clients.values()) rowOf(tally).tally.add(tally);
    others.add(period.others);
  }
  for (const client of connections) rowOf(client).connections++;
  for (const stream of watchStreams) if (stream.watches > 0) rowOf(stream.client).streams.push(stream);

  const seconds = Math.max(PERIOD_MS, nowMs - periods[0]!.startMs) / 1000;
  // The times are partly estimates, and may add up to more than has passed.
  const totalMs = [...rows.values()].reduce((sum, { tally }) => sum + tally.busyMs, others.busyMs);
  const wholeMs = Math.max(1000 * seconds, totalMs);
  const loadOf = ({ tally, streams, connections: count }: Row): Load => ({
    timeShare: tally.busyMs / wholeMs,
    callsPerSecond: tally.calls / seconds,
    readsPerSecond: tally.reads / seconds,
    writesPerSecond: tally.writes / seconds,
    sentBytesPerSecond: tally.sentBytes / seconds,
    watches: streams.reduce((sum, { watches }) => sum + watches, 0),
    connections: count,
  });
  const ranked = Array.from(rows.values(), (row) => ({ row, load: loadOf(row) }));
  ranked.sort((a, b) => heaviestFirst(a.load, b.load));
  const clients = ranked.slice(0, CLIENTS_LISTED_MAX).map(
    ({ row, load }): ClientLoad => ({
      ...row.tally.identity,
      ...load,
      steadyTimeShare: steadyTimeShare(periods, row.tally.key),
      resources: resourcesOf(row),
    }),
  );
  const unlisted = ranked.slice(CLIENTS_LISTED_MAX).map(({ load }) => load);
  return {
    seconds,
    clients,
    others: sumOfLoads([loadOf({ tally: others, streams: [], connections: 0 }), ...unlisted]),
  };
}

function steadyTimeShare(periods: readonly Period[], key: string): number {
  if (periods.length <= PERIODS) return 0;
  const shares = periods
    .slice(0, -1)
    .map(
      ({ clients, startMs }, at) => (clients.get(key)?.busyMs ?? 0) / Math.max(1, periods[at + 1]!.startMs - startMs),
    );
  return Math.min(1, shares.sort((a, b) => a - b)[1]!);
}

function resourcesOf({ tally, streams }: Row): string[] {
  const watched = streams.slice(0, RESOURCES_SHOWN).flatMap((stream) => stream.resources());
  return [...new Set([...tally.resources(), ...watched])].slice(0, RESOURCES_SHOWN);
}
