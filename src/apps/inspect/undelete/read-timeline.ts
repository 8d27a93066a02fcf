/**
 * Reads a timeline (timeline.ts) from a source, one period of history at a time, newest first. Only the versions of
 * keys that the cluster no longer has are decoded, and no value is kept.
 */
import { rawText } from "../../../base/text/raw-text.ts";
import { renewTimeMs } from "../../kubernetes/lease-clock.ts";
import { type ObjectKey, parseObjectKey } from "../../kubernetes/object-key.ts";
import { plainBytes } from "../../kubernetes/stored-value.ts";
import { omissionReason } from "../rewind/present.ts";
import { readKeys } from "../rewind/read-keys.ts";
import { isContainer, mayHaveKind } from "../rewind/resources.ts";
import { storedObject } from "../rewind/stored-object.ts";
import { reclaimsStorage, volumeKeyOf } from "../rewind/volumes.ts";
import type { Undecided } from "../selection/scope.ts";
import type { KeySpan } from "../source/key-span.ts";
import { progressCounter, type ScanOptions, scan } from "../source/scan.ts";
import type { Entry, Source } from "../source/source.ts";
import type { Lifetime, Period, Timeline } from "./timeline.ts";

export type CurrentKeys = ReadonlyMap<string, Pick<Entry, "createRevision" | "modRevision">>;

export interface TimelineOptions extends Omit<ScanOptions, "revision"> {
  readonly source: Source;
  /** The ranges whose history is read. */
  readonly spans: readonly KeySpan[];
  readonly roots: readonly string[];
  readonly current: CurrentKeys;
  /** The source's revision whose keys are `current`, if the source is the cluster. */
  readonly currentRevision: number | undefined;
  /** Tests a key that still exists: is it worth finding out whether it is terminating? */
  readonly isWatched: (key: string) => boolean;
  readonly isSelected: (key: string, entry: Entry | undefined) => boolean | Undecided;
  readonly isAllowed: (key: string, entry: Entry | undefined) => boolean | Undecided;
}

type Facts = Omit<
  Lifetime,
  "key" | "createRevision" | "start" | "end" | "isObserved" | "isBack" | "isMissing" | "isOrphan"
>;

/** What has been seen of one lifetime. */
interface Sighting {
  facts: Facts;
  /** The revision of the version that the facts are from. 0 if that version was terminating. */
  intactRevision: number;
  terminatingRevision: number;
  /** The end of the newest period in which it was seen. */
  readonly seenUntil: number;
}

/** What controllers and kubelets write all the time. */
const BACKGROUND_RESOURCES: ReadonlySet<string | undefined> = new Set([
  ...["events", "leases", "pods", "nodes", "replicasets", "controllerrevisions", "endpoints", "endpointslices"],
  ...["ranges", "ipaddresses", "resourcequotas", "persistentvolumes"],
]);
const TIMED_REVISIONS_MAX = 5000;

export async function currentKeys(
  source: Source,
  spans: readonly KeySpan[],
  options: ScanOptions,
): Promise<Map<string, Pick<Entry, "createRevision" | "modRevision">>> {
  const keys = new Map<string, Pick<Entry, "createRevision" | "modRevision">>();
  for await (const { key, createRevision, modRevision } of scan(source, spans, { ...options, keysOnly: true }))
    keys.set(rawText(key), { createRevision, modRevision });
  return keys;
}

export class TimelineReader {
  readonly #options: TimelineOptions;
  readonly #periods: Period[] = [];
  /** By key, then by the revision of its creation. */
  readonly #sightings = new Map<string, Map<number, Sighting>>();
  readonly #tombstones = new Map<string, number[]>();
  readonly #deleting = new Set<number>();
  readonly #background = new Set<number>();
  readonly #edits: { revision: number; key: string }[] = [];
  readonly #leaseClock: { revision: number; timeMs: number }[] = [];
  #keysByName: ReadonlyMap<string, readonly string[]> | undefined;

  constructor(options: TimelineOptions) {
    this.#options = options;
  }

  /** Reads the period that ends at a revision. Resolves to the end of the one before it, if the source has one. */
  async readPeriod(to: number): Promise<number | undefined> {
    const { source, spans, current, currentRevision, signal, onProgress } = this.#options;
    const count = progressCounter(this.#options);
    const changed = new Set<string>();
    let from = 1;
    let earlier: number | undefined;
    for (const span of spans) {
      const { compactRevision, earlierRevision } = await source.changes(span, { revision: to, signal }, (change) => {
        count();
        const key = rawText(change.key);
        if (this.#visit(change, key, to)) changed.add(key);
      });
      from = Math.max(from, compactRevision);
      earlier = earlierRevision;
    }
    // A key that was last written before the period has no change with its value.
    const unseen = [...changed].filter((key) => !this.#hasIntactVersion(key, from));
    if (to !== currentRevision) {
      for await (const entry of scan(source, spans, { revision: to, signal, onProgress, keysOnly: true })) {
        const key = rawText(entry.key);
        if (current.get(key)?.createRevision !== entry.createRevision && entry.createRevision <= from) unseen.push(key);
      }
    }
    if (from > 1)
      await readKeys(source, unseen, { spans, revision: from, signal }, (entry, key) => this.#see(entry, key, to));
    this.#periods.push({ from, to });
    return earlier;
  }

  /** With `isTimed`, asks the source for the times of the deletions. */
  async timeline(isTimed: boolean): Promise<Timeline> {
    const { source, current } = this.#options;
    const lifetimes = this.#lifetimes();
    const ordered = (revisions: Iterable<number>): number[] => [...new Set(revisions)].sort((a, b) => a - b);
    const timed = lifetimes.filter(({ isObserved, isTransient }) => isObserved && !isTransient);
    const revisions = ordered(timed.flatMap(({ start, end }) => [start, end]).filter(Number.isFinite));
    const times =
      isTimed && revisions.length > 1 ? await source.timesOf?.(revisions.slice(-TIMED_REVISIONS_MAX)) : undefined;
    // The two clocks are never mixed, as they may differ.
    const clock =
      this.#leaseClock.length > 0 && !times?.size
        ? this.#leaseClock
        : Array.from(times ?? [], ([revision, timeMs]) => ({ revision, timeMs }));
    const wasDeleted = ({ key, revision }: { key: string; revision: number }): boolean =>
      this.#tombstones.get(key)?.some((each) => each < revision) === true &&
      parseObjectKey(key, this.#options.roots) !== undefined;
    return {
      lifetimes,
      periods: this.#periods,
      current,
      deleting: ordered(this.#deleting),
      background: ordered([
        ...this.#background,
        ...this.#edits.filter(wasDeleted).map(({ revision }) => revision),
      ]).filter((each) => !this.#deleting.has(each)),
      edits: this.#edits.filter((edit) => !wasDeleted(edit)).sort((a, b) => a.revision - b.revision),
      clock: clock.toSorted((a, b) => a.revision - b.revision),
    };
  }

  /** Returns true if the change is part of a key's deletion. */
  #visit(change: Entry, key: string, until: number): boolean {
    const { current, roots, isWatched } = this.#options;
    const { modRevision: revision, version } = change;
    if (version === 0) {
      if (this.#tombstones.get(key)?.push(revision) === undefined) this.#tombstones.set(key, [revision]);
      this.#deleting.add(revision);
      return true;
    }
    const path = parseObjectKey(key, roots);
    const isGone = current.get(key)?.createRevision !== change.createRevision;
    const isSeen =
      isGone ||
      this.#sightings.has(key) ||
      (path !== undefined && (isContainer({ path }) || isWatched(key)) && mayBeTerminating(change));
    const sighting = isSeen ? this.#see(change, key, until) : undefined;
    const isTerminating = sighting !== undefined && sighting.terminatingRevision <= revision;
    if (isTerminating) this.#deleting.add(revision);
    else if (change.lease !== 0n || key === "compact_rev_key" || BACKGROUND_RESOURCES.has(path?.resource))
      this.#background.add(revision);
    else if (version === 1 || (isGone && sighting!.facts.path === undefined)) this.#edits.push({ revision, key });
    else if (isGone) this.#background.add(revision);
    if (path?.resource === "leases" && path.namespace === "kube-system") {
      const timeMs = renewTimeMs(change);
      if (timeMs !== undefined) this.#leaseClock.push({ revision, timeMs });
    }
    return isTerminating;
  }

  #see(entry: Entry, key: string, seenUntil: number): Sighting {
    const { facts, isTerminating } = this.#factsOf(entry, key);
    const sightings = this.#sightings.get(key) ?? new Map<number, Sighting>();
    const sighting = sightings.get(entry.createRevision) ?? {
      facts,
      intactRevision: 0,
      terminatingRevision: Number.POSITIVE_INFINITY,
      seenUntil,
    };
    // A mark that an intact version follows was taken off again.
    if (entry.modRevision > sighting.intactRevision) {
      if (isTerminating) sighting.terminatingRevision = Math.min(sighting.terminatingRevision, entry.modRevision);
      else Object.assign(sighting, { facts, intactRevision: entry.modRevision });
      if (sighting.terminatingRevision < sighting.intactRevision)
        sighting.terminatingRevision = Number.POSITIVE_INFINITY;
    }
    this.#sightings.set(key, sightings.set(entry.createRevision, sighting));
    return sighting;
  }

  /** True if each deletion of the key since a revision has a version from before it began. */
  #hasIntactVersion(key: string, from: number): boolean {
    const first = Math.min(...(this.#tombstones.get(key) ?? []).filter((revision) => revision >= from).slice(0, 1));
    return [...(this.#sightings.get(key)?.values() ?? [])].some(
      ({ intactRevision }) => intactRevision >= from && intactRevision < first,
    );
  }

  #factsOf(entry: Entry | undefined, key: string): { facts: Facts; isTerminating: boolean } {
    const { roots, isSelected, isAllowed } = this.#options;
    const path = parseObjectKey(key, roots);
    const isEvent = path?.resource === "events";
    const object = entry && !isEvent ? storedObject(entry, roots) : undefined;
    const [selected, allowed] = [isSelected(key, entry), isAllowed(key, entry)];
    const facts = {
      path: object === undefined ? path : object.path,
      // A copy, because a part of a string keeps the whole decoded text in memory.
      ...(object?.isReadable ? structuredClone({ uid: object.uid, owners: object.owners }) : { uid: "", owners: [] }),
      isEncrypted: object?.unreadable === "encrypted",
      volumeKey: object && volumeKeyOf(object),
      isReclaimed: object !== undefined && reclaimsStorage(object),
      isTransient: isEvent || (object !== undefined && omissionReason(object) !== undefined),
      isSelected: selected !== false,
      isExcluded: allowed === false,
      undecided: [selected, allowed].find((each) => typeof each === "object")?.reason,
    };
    return { facts, isTerminating: object?.isTerminating === true };
  }

  #lifetimes(): Lifetime[] {
    const { current } = this.#options;
    const lifetimes: Omit<Lifetime, "isOrphan">[] = [];
    // The order in which the keys were seen depends on where the periods end.
    for (const key of [...new Set([...this.#sightings.keys(), ...this.#tombstones.keys()])].sort()) {
      const tombstones = (this.#tombstones.get(key) ?? []).toSorted((a, b) => a - b);
      const sightings = [...(this.#sightings.get(key) ?? [])].sort(([a], [b]) => a - b);
      // A deletion at the very revision of a compaction is the only trace of its key.
      if (tombstones[0]! < (sightings[0]?.[0] ?? Number.POSITIVE_INFINITY)) {
        const { facts } = this.#factsOf(undefined, key);
        const isTransient = BACKGROUND_RESOURCES.has(facts.path?.resource);
        sightings.unshift([
          0,
          { facts: { ...facts, isTransient }, intactRevision: 0, terminatingRevision: tombstones[0]!, seenUntil: 0 },
        ]);
      }
      let next = 0;
      sightings.forEach(([createRevision, { facts, terminatingRevision, seenUntil }], i) => {
        const isAlive = current.get(key)?.createRevision === createRevision;
        if (isAlive && terminatingRevision === Number.POSITIVE_INFINITY) return;
        while (tombstones[next]! < createRevision) next++;
        const isObserved = isAlive || tombstones[next]! < (sightings[i + 1]?.[0] ?? Number.POSITIVE_INFINITY);
        const end = isAlive ? Number.POSITIVE_INFINITY : isObserved ? tombstones[next]! : seenUntil + 1;
        const isBack = !isAlive && current.has(key);
        const start = Math.min(terminatingRevision, end);
        const isMissing = !isBack && i === sightings.length - 1;
        lifetimes.push({ ...facts, key, createRevision, start, end, isObserved, isBack, isMissing });
      });
    }
    const uids = new Set(lifetimes.map(({ uid }) => uid));
    return lifetimes.map((each) => ({
      ...each,
      isOrphan:
        each.owners.length > 0 && !each.owners.some((owner) => uids.has(owner.uid) || this.#mayExist(owner, each.path)),
    }));
  }

  /** True if the cluster has a key that may be this owner's. */
  #mayExist({ kind, name }: Lifetime["owners"][number], dependent: ObjectKey | undefined): boolean {
    const { current, roots } = this.#options;
    this.#keysByName ??= Map.groupBy(current.keys(), (key) => key.slice(key.lastIndexOf("/") + 1));
    return (this.#keysByName.get(name) ?? []).some((key) => {
      const path = parseObjectKey(key, roots);
      return (
        path !== undefined && [undefined, dependent?.namespace].includes(path.namespace) && mayHaveKind(path, kind)
      );
    });
  }
}

/** A quick test that spares decoding, above all of large definitions. */
function mayBeTerminating(entry: Entry): boolean {
  if (entry.version <= 1) return false;
  const value = plainBytes(entry);
  const isJson = value[0] === "{".charCodeAt(0);
  return !isJson || Buffer.from(value.buffer, value.byteOffset, value.length).includes("deletionTimestamp");
}
