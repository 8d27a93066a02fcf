/** Turns the versions that a source replays into the lines of a list of changes, without their values. */
import { rawText } from "../../../base/text/raw-text.ts";
import { without } from "../../kubernetes/document.ts";
import { type ObjectKey, parseObjectKey } from "../../kubernetes/object-key.ts";
import { toJson } from "../../kubernetes/render.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { type WriteRecord, writeRecordOf } from "../../kubernetes/write-record.ts";
import type { Entry, Previous, WindowTimes } from "../source/source.ts";
import { type Attribution, attribute } from "./attribution.ts";

/** At most one of these is set. */
export interface ChangeTime {
  /** When the change was applied, to about 10 ms. */
  readonly timeMs?: number;
  readonly timeMsMin?: number;
  readonly timeMsMax?: number;
}

export interface ListedChange extends ChangeTime, Attribution {
  readonly revision: number;
  /** `deleting` is the write that marks a Kubernetes object for deletion. */
  readonly type: "created" | "changed" | "deleting" | "deleted";
  readonly key: string;
  readonly object: ObjectKey | undefined;
  /** False for a deletion, which records no field manager, and for a value that is no Kubernetes object. */
  readonly hasManager: boolean;
  /** True if the object is encrypted or damaged. */
  readonly isUnreadable: boolean;
}

/** The changes that Kubernetes makes all the time. */
export type Routine = "events" | "renewals";

export interface DescriberOptions {
  readonly roots: readonly string[] | undefined;
  readonly times: WindowTimes | undefined;
  /** True if the user asked for this resource, so that none of its changes is routine. */
  readonly isNamed: (object: ObjectKey) => boolean;
}

/** What is remembered of a key's last version, so that each version is decoded once. */
interface Facts {
  readonly version: number;
  readonly createRevision: number;
  readonly record: WriteRecord | "unreadable" | undefined;
  /** A Lease without what a renewal changes. */
  readonly leaseTerms: string | undefined;
}

const REMEMBERED_KEYS_MAX = 20_000;
/** The API servers' own records, which they write again every few seconds. */
const SERVER_LEASES: readonly string[] = ["masterleases", "peerserverleases"];

export class ChangeDescriber {
  readonly #options: DescriberOptions;
  readonly #remembered = new Map<string, { readonly object: ObjectKey | undefined; facts: Facts }>();
  #stampAt = 0;
  #objectTimeMs: number | undefined = undefined;

  constructor(options: DescriberOptions) {
    this.#options = options;
  }

  /** Call it in order of revision. */
  describe(entry: Entry, previous: Previous): ListedChange | Routine {
    const { version, modRevision: revision } = entry;
    const key = rawText(entry.key);
    const last = this.#remembered.get(key);
    const object = last?.object ?? parseObjectKey(key, this.#options.roots);
    const routine = object === undefined || this.#options.isNamed(object) ? "" : object.resource;
    if (routine === "events") return "events";
    if (version > 1 && SERVER_LEASES.includes(routine)) return "renewals";
    const time = this.#timeOf(revision);
    if (version === 0)
      return { revision, type: "deleted", key, object, hasManager: false, isUnreadable: false, ...time };
    const isLease = routine === "leases";
    const isNext = last?.facts.version === version - 1 && last.facts.createRevision === entry.createRevision;
    const old = version === 1 ? undefined : isNext ? last.facts : factsOf(previous(), isLease);
    const facts = factsOf(entry, isLease)!;
    if (last !== undefined) last.facts = facts;
    else if (this.#remembered.set(key, { object, facts }).size > REMEMBERED_KEYS_MAX) this.#remembered.clear();
    if (facts.leaseTerms !== undefined && facts.leaseTerms === old?.leaseTerms) return "renewals";
    const [before, after] = [old?.record, facts.record].map((each) => (each === "unreadable" ? undefined : each));
    const type =
      version === 1 ? "created" : after?.isTerminating && before?.isTerminating === false ? "deleting" : "changed";
    const hasManager = facts.record !== undefined && type !== "deleting";
    const attribution =
      hasManager && after !== undefined && (version === 1 || before !== undefined)
        ? attribute({
            before: before?.managed ?? [],
            after: after.managed,
            timeMs: time.timeMs,
            earlierMs: time.timeMsMin ?? this.#objectTimeMs,
          })
        : {};
    this.#objectTimeMs = attribution.objectTimeMs ?? this.#objectTimeMs;
    const isUnreadable = facts.record === "unreadable";
    return { revision, type, key, object, hasManager, isUnreadable, ...time, ...attribution };
  }

  #timeOf(revision: number): ChangeTime {
    if (this.#options.times === undefined) return {};
    const { stamps, end, isEndExact } = this.#options.times;
    while (this.#stampAt < stamps.length && stamps[this.#stampAt]!.revision < revision) this.#stampAt++;
    const stamp = stamps[this.#stampAt];
    if (stamp === undefined) return isEndExact && revision > end.revision ? { timeMsMin: end.timeMs } : {};
    return stamp.isExact ? { timeMs: stamp.timeMs } : { timeMsMax: stamp.timeMs };
  }
}

function factsOf(entry: Entry | undefined, isLease: boolean): Facts | undefined {
  if (entry === undefined) return undefined;
  const lease = isLease ? decodeStored(entry).object : undefined;
  const terms = lease && without(without(lease, ["spec", "renewTime"]), ["metadata", "managedFields"]);
  const { version, createRevision } = entry;
  return { version, createRevision, record: writeRecordOf(entry), leaseTerms: terms ? toJson(terms) : undefined };
}
