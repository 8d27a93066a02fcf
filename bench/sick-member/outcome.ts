/** The figures of one row for one cluster, and the check of its puts. Pure. */

export const CLIENTS = ["pinned", "spread"] as const;
export type Client = (typeof CLIENTS)[number];
export const SLOW_MS = 100;

/** As main.go prints it. */
export interface Call {
  readonly client: Client;
  /** When it was due, from the beginning of the schedule. */
  readonly atMs: number;
  readonly tookMs: number;
  /** Of a put. */
  readonly key?: string;
  readonly error?: string;
  /** The Raft term in the response. */
  readonly term?: number;
  readonly isStale?: boolean;
}

export interface Traffic {
  readonly calls: readonly Call[];
  /** Attempts that a member reset with REFUSED_STREAM, whether or not the client's next one succeeded. */
  readonly refused: number;
}

export interface Cell {
  /** Calls that took longer than {@link SLOW_MS}, or failed. */
  readonly slow: number;
  readonly failed: number;
  readonly longestMs: number;
}

export interface Outcome extends Readonly<Record<Client, Cell>> {
  readonly leaderChanges: number;
  readonly refused: number;
}

const isSlow = ({ tookMs, error }: Call): boolean => tookMs > SLOW_MS || error !== undefined;

/** `finalTerms` are the members' terms at the end. They show a new leader that no successful call has seen. */
export function outcomeOf({ calls, refused }: Traffic, finalTerms: readonly number[] = []): Outcome {
  const cellOf = (client: Client): Cell => {
    const own = calls.filter((call) => call.client === client);
    return {
      slow: own.filter(isSlow).length,
      failed: own.filter(({ error }) => error !== undefined).length,
      longestMs: own.reduce((longest, { tookMs }) => Math.max(longest, tookMs), 0),
    };
  };
  const terms = new Set([...calls.flatMap(({ term }) => term ?? []), Math.max(0, ...finalTerms)]);
  terms.delete(0);
  return { pinned: cellOf("pinned"), spread: cellOf("spread"), leaderChanges: Math.max(0, terms.size - 1), refused };
}

/** For each kind of client, its slow calls in each second of the schedule. Then the new terms, and the errors. */
export function detailsOf(calls: readonly Call[]): string[] {
  const timelines = CLIENTS.flatMap((client) => {
    const counts: number[] = [];
    for (const call of calls.filter((each) => each.client === client)) {
      const second = Math.floor((call.atMs - calls[0]!.atMs) / 1000);
      counts[second] = (counts[second] ?? 0) + Number(isSlow(call));
    }
    return counts.some((count) => count > 0) ? [`${client}, slow in each second: ${counts.join(" ")}`] : [];
  });
  const termsSinceMs = new Map<number, number>();
  const errors = new Map<string, number>();
  for (const { client, key, error, term, atMs, tookMs } of calls) {
    if (term !== undefined) termsSinceMs.set(term, Math.min(termsSinceMs.get(term) ?? Infinity, atMs + tookMs));
    if (error === undefined) continue;
    const text = `${client} ${key === undefined ? "get" : "put"}: ${error.replaceAll(/[\d.]+:\d+/g, "ADDRESS")}`;
    errors.set(text, (errors.get(text) ?? 0) + 1);
  }
  const [, ...newTerms] = [...termsSinceMs].sort(([a], [b]) => a - b);
  return [
    ...timelines,
    ...newTerms.map(([term, sinceMs]) => `term ${term} from ${((sinceMs - calls[0]!.atMs) / 1000).toFixed(2)} s`),
    ...[...errors].map(([text, count]) => `${count} × ${text}`),
  ];
}

/** `versions` has the version of each key on one member. Every put has a key of its own, so 2 means applied twice. */
export function violationsOf(calls: readonly Call[], versions: ReadonlyMap<string, number>): string[] {
  const counts = {
    "acknowledged puts are lost": calls.filter(({ key, error }) => key && !error && !versions.has(key)).length,
    "puts were applied twice": [...versions.values()].filter((version) => version > 1).length,
    "gets missed an acknowledged put": calls.filter(({ isStale }) => isStale).length,
  };
  return Object.entries(counts).flatMap(([text, count]) => (count === 0 ? [] : [`${count} ${text}`]));
}
