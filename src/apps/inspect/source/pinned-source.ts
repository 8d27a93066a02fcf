/** Makes a source (source.ts) end at an earlier revision. Leases, users and roles have no history, and stay current. */
import { historyLimit } from "./history-limit.ts";
import type { ReadOptions, Source } from "./source.ts";

/** The caller keeps owning `source`, and must close it. */
export function pinnedSource(source: Source, revision: number): Source {
  const pinned = <T extends ReadOptions>(options?: T): Partial<T> & ReadOptions =>
    ({ ...options, revision: options?.revision ?? revision }) as Partial<T> & ReadOptions;
  return {
    kind: source.kind,
    warnings: source.warnings,
    damage: source.damage,
    view: async (span, options) => ({ ...(await source.view(span, options)), revision }),
    entries: (span, options) => source.entries(span, pinned(options)),
    count: (span, options) => source.count(span, pinned(options)),
    sizes: (span, options) => source.sizes(span, pinned(options)),
    changes: (span, options, visit) => source.changes(span, pinned(options), visit),
    replay: (spans, range, visit) => source.replay(spans, range, visit),
    leaseIds: (options) => source.leaseIds(options),
    lease: (id, options) => source.lease(id, options),
    access: (options) => source.access(options),
    ...(source.timesOf && { timesOf: source.timesOf.bind(source) }),
    ...(source.timesSince && { timesSince: source.timesSince.bind(source) }),
    historyLimit: () => historyLimit(source),
    close: async () => {},
  };
}
