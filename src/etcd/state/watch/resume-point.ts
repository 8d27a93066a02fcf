/**
 * Where a client resumes a watch on a new stream, and whether its application could notice that (ADR 0069). A client
 * derives that revision from the last response that it got, and etcd's Go client is one too early after some of them
 * (etcd client/v3/watch.go, `serveSubstream`). It then gets the events of that revision, which it has had already or
 * never asked for.
 */
import { damageOf } from "../../../base/errors/damage-error.ts";
import type { EventSource } from "./event-source.ts";
import { type ResumePoint, type Watcher, WatcherState, type WatchStream } from "./watcher.ts";

/** The kinds of response after which a client resumes at the header's revision, and not after it. */
export type EarlyResumption = ReadonlySet<ResumePoint["after"]>;

/** These two bound the reads for one stream, because a member that moves its clients has no time to spare. */
const CHANGES_PER_REVISION_MAX = 256;
const REVISIONS_MAX = 1024;

/** Yields the watchers that may be cancelled or get a surplus event if they resumed now. */
export function* harmedByResuming(
  source: EventSource,
  stream: WatchStream,
  early: EarlyResumption,
): Generator<Watcher> {
  const changed = new Map<number, readonly string[] | undefined>();
  for (const watcher of stream.watchers.values()) {
    if (watcher.state === WatcherState.Compacted) continue;
    const { nextRevision, after } = watcher.resumePoint;
    const revision = early.has(after) ? nextRevision - 1 : nextRevision;
    if (revision < source.compactRevision) yield watcher;
    else if (revision < nextRevision) {
      if (!changed.has(revision) && changed.size < REVISIONS_MAX) changed.set(revision, changedKeys(source, revision));
      const keys = changed.get(revision);
      if (keys === undefined || keys.some((key) => covers(watcher, key))) yield watcher;
    }
  }
}

/** Returns the keys that a revision has changed, or undefined if they are too many or unreadable. */
function changedKeys(source: EventSource, revision: number): readonly string[] | undefined {
  const keys: string[] = [];
  const position = { revision, subRevision: 0 };
  const wants = (key: string): boolean => {
    keys.push(key);
    return false;
  };
  try {
    source.scanEvents(position, revision, CHANGES_PER_REVISION_MAX, { wants, visit: () => undefined });
  } catch (error) {
    // The backend has reported the damage, and the member deals with its streams.
    if (damageOf(error) === undefined) throw error;
  }
  return position.revision > revision ? keys : undefined;
}

function covers({ key, end }: Watcher, changed: string): boolean {
  return end === undefined ? changed === key : key <= changed && changed < end;
}
