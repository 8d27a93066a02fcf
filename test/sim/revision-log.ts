/**
 * The revision log: the simulation's record of the changes in each revision, taken from the watch events of the first
 * member that applied it. Every other member, and every restarted one, must make the same changes at that revision.
 *
 * The record determines what a read at a revision must return and what a watch must deliver. Responses can therefore be
 * checked without knowing which unacknowledged requests took effect.
 */
import { itemsOf } from "../../src/base/collections/sequence.ts";
import { crc32c } from "../../src/etcd/disk/crc32c.ts";
import type { WatchEvent } from "../../src/etcd/state/mvcc/watch-event.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import type { Findings } from "./violation.ts";

export interface Change {
  readonly key: string;
  readonly revision: number;
  readonly isDelete: boolean;
  readonly kv: Uint8Array;
}

interface Revision {
  readonly hash: number;
  readonly by: string;
  readonly changes: readonly Change[];
}

export class RevisionLog {
  readonly #findings: Findings;
  readonly #now: () => number;
  readonly #revisions: Map<number, Revision>;
  readonly #byKey: Map<string, Change[]>;
  /** For the first revision of each range that was skipped, the last one. */
  readonly #gaps: Map<number, number> = new Map();
  /** The newest revision that any member made. */
  newest: number;
  /** Called once for each change, when it is first applied. */
  onChange: ((change: Change, atMs: number) => void) | undefined;
  /** Whether this member has a reason to raise its revision at a start. */
  mayRaise: (name: string) => boolean = () => false;

  constructor(findings: Findings, now: () => number) {
    this.#findings = findings;
    this.#now = now;
    this.#revisions = new Map();
    this.#byKey = new Map();
    this.newest = 1;
    this.onChange = undefined;
  }

  /**
   * Copies another cluster's history up to a revision. `newest` may be higher, so that the next revision leaves a gap.
   */
  goOnFrom(other: RevisionLog, revision: number, newest: number = revision): void {
    for (const [at, made] of other.#revisions) {
      if (at > revision) continue;
      this.#revisions.set(at, made);
      this.#remember(made.changes);
    }
    this.newest = newest;
  }

  /** Records that the member has raised the revision without any change. */
  #raised(name: string, revision: number): void {
    if (revision <= this.newest) return;
    this.#findings.check(this.mayRaise(name), () => `${name} raised the revision from ${this.newest} to ${revision}`);
    this.#gaps.set(this.newest + 1, revision);
    this.newest = revision;
  }

  #remember(changes: readonly Change[]): void {
    for (const change of changes) {
      const history = this.#byKey.get(change.key);
      if (history === undefined) this.#byKey.set(change.key, [change]);
      else history.push(change);
    }
  }

  attach(name: string, life: number, { member }: RunningMember): void {
    const { hub } = member;
    const who = `${name}/${life}`;
    const notify = hub.notify.bind(hub);
    hub.notify = (events, revision) => {
      this.#applied(who, itemsOf(events), revision);
      notify(events, revision);
    };
  }

  /**
   * Call this for a member that has replayed its WAL before it started, which notifies no watcher. Its store's history
   * is checked against the known revisions, and supplies those that no member has applied before.
   */
  checkReplayed(name: string, life: number, { member }: RunningMember): void {
    const { store } = member.state;
    const made = new Map<number, WatchEvent[]>();
    const visit = (event: WatchEvent): undefined => {
      if (!made.has(event.modRevision)) made.set(event.modRevision, []);
      made.get(event.modRevision)!.push({ ...event, kv: event.kv.slice() });
    };
    // A raise that compacts leaves no event.
    if (this.mayRaise(name)) this.#raised(name, store.compactRevision);
    const position = { revision: Math.max(1, store.compactRevision) + 1, subRevision: 0 };
    while (position.revision <= store.revision)
      store.scanEvents(position, store.revision, 1000, { wants: () => true, visit });
    // An empty key marks a raised revision.
    for (const [revision, events] of made)
      if (events[0]!.key === "") this.#raised(name, revision);
      else this.#applied(`the replay of ${name}/${life}`, events, revision);
  }

  #applied(who: string, events: readonly WatchEvent[], revision: number): void {
    let hash = events.length;
    for (const event of events) {
      this.#findings.check(
        event.modRevision === revision,
        () => `${who}: an event of ${event.modRevision} in ${revision}`,
      );
      hash = crc32c(event.kv, hash + (event.isDelete ? 1 : 0));
    }
    const known = this.#revisions.get(revision);
    if (known !== undefined) {
      this.#findings.check(
        known.hash === hash,
        () =>
          `${who} made other changes at revision ${revision} than ${known.by}: ${keysOf(events)}, not ${keysOf(known.changes)}`,
      );
      return;
    }
    this.#findings.check(
      revision === this.newest + 1,
      () => `${who} made revision ${revision} while the newest known one is ${this.newest}`,
    );
    this.newest = Math.max(this.newest, revision);
    const atMs = this.#now();
    const changes = events.map(({ key, isDelete, kv }) => ({ key, revision, isDelete, kv: kv.slice() }));
    this.#revisions.set(revision, { hash, by: who, changes });
    this.#remember(changes);
    for (const change of changes) this.onChange?.(change, atMs);
  }

  changesAt(revision: number): readonly Change[] {
    return this.#revisions.get(revision)?.changes ?? [];
  }

  /** Changes of keys with a prefix, in revisions from..to. */
  changesOf(prefix: string, from: number, to: number): Change[] {
    const found: Change[] = [];
    for (let revision = from; revision <= to; revision = (this.#gaps.get(revision) ?? revision) + 1)
      for (const change of this.changesAt(revision)) if (change.key.startsWith(prefix)) found.push(change);
    return found;
  }

  /** The newest change of a key up to a revision. */
  changeOf(key: string, revision: number): Change | undefined {
    return this.#byKey.get(key)?.findLast((change) => change.revision <= revision);
  }

  /** The stored bytes of a key as of a revision; undefined when it did not exist. */
  valueAt(key: string, revision: number): Uint8Array | undefined {
    const change = this.changeOf(key, revision);
    return change === undefined || change.isDelete ? undefined : change.kv;
  }

  /** The revision at which a key was deleted; undefined if it exists, or never did. */
  goneAt(key: string): number | undefined {
    const change = this.changeOf(key, this.newest);
    return change?.isDelete === true ? change.revision : undefined;
  }

  /** All keys with a prefix that exist at a revision, in order. */
  keysAt(prefix: string, revision: number): string[] {
    return [...this.#byKey.keys()]
      .filter((key) => key.startsWith(prefix) && this.valueAt(key, revision) !== undefined)
      .sort((a, b) => (a < b ? -1 : 1));
  }
}

function keysOf(events: readonly { readonly key: string; readonly isDelete: boolean }[]): string {
  return events.map(({ key, isDelete }) => `${isDelete ? "-" : "+"}${key}`).join(" ");
}
