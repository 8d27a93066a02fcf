/**
 * Merges segments. A segment is removed only after it was read back from a merged one, and merging never removes a
 * merged segment. So neither a crash nor a second member that merges at the same time can lose an entry.
 */
import { type Archive, orObjectError, VanishedError } from "../archive/archive.ts";
import { ObjectError } from "../archive/envelope.ts";
import { type SealedSegment, type StoredSegment, sealMerged, unsealSegments } from "../archive/merged-segment.ts";
import { isMerged, mergedWriterId, type Position, segmentKey } from "../archive/object-names.ts";
import { prefetched } from "../store/object-store.ts";
import { type MergeLimits, planMerges } from "./merge-plan.ts";

/** Bounds one pass over a long unmerged log. The parts of so many merged segments are removed concurrently. */
const GROUPS_MAX = 8;
/** The newest segments, which members poll and most restores read, stay: this share of a full merged segment. */
const SPARED_SHARE = 0.2;

export interface MergeRequest extends MergeLimits {
  readonly history: string;
  /** Of the process that merges. */
  readonly writer: string;
  /** From the previous pass. Undefined starts at the beginning. */
  readonly from?: Position | undefined;
}

export interface MergeResult {
  readonly removedSegments: number;
  /** Damaged objects. They stay as they are. */
  readonly problems: readonly string[];
  /** The last entry in a damaged object, or 0. */
  readonly damagedIndex: number;
  readonly next: Position;
  readonly hasMore: boolean;
}

export class MergePass {
  readonly #archive: Archive;
  readonly #request: MergeRequest;
  readonly #yieldTurn: () => Promise<void>;
  readonly #problems: string[] = [];
  #removedSegments = 0;
  #damagedIndex = 0;

  /** `yieldTurn` lets uploads go between the operations of a synchronous store. */
  constructor(archive: Archive, request: MergeRequest, yieldTurn: () => Promise<void>) {
    this.#archive = archive;
    this.#request = request;
    this.#yieldTurn = yieldTurn;
  }

  /** Rejects if the store fails. The same request then finishes the work. */
  async run(): Promise<MergeResult> {
    const { history, segmentsMax } = this.#request;
    const from = this.#request.from ?? (await this.#archive.baseFiles(history)).floor;
    const { names, hasMore } = await this.#list(from);
    // The last names of a partial listing may be parts of a merged segment beyond it.
    const plan = planMerges(names, this.#request, hasMore ? segmentsMax : Math.ceil(segmentsMax * SPARED_SHARE));
    // First, so that a store that refuses removals does not fill with copies.
    for (const { merged, leftovers } of plan.unfinished) await this.#remove(await this.#heldBy(merged, leftovers));
    for (let at = 0; at < plan.groups.length; at += GROUPS_MAX) {
      const copied: StoredSegment[][] = [];
      for (const group of plan.groups.slice(at, at + GROUPS_MAX)) copied.push(await this.#copy(group));
      const removals = copied.map((parts) => this.#remove(parts));
      await Promise.allSettled(removals);
      await Promise.all(removals);
    }
    return {
      removedSegments: this.#removedSegments,
      problems: this.#problems,
      damagedIndex: this.#damagedIndex,
      next: plan.next ?? from,
      hasMore,
    };
  }

  async #list(from: Position): Promise<{ names: StoredSegment[]; hasMore: boolean }> {
    const { history, segmentsMax } = this.#request;
    const names: StoredSegment[] = [];
    let plain = 0;
    for await (const name of this.#archive.segments(history, from)) {
      names.push(name);
      if (!isMerged(name) && ++plain > (GROUPS_MAX + 1) * segmentsMax) return { names, hasMore: true };
      await this.#yieldTurn();
    }
    return { names, hasMore: false };
  }

  /** Merges the intact stretches of a group, and returns the segments that may now be removed. */
  async #copy(group: readonly StoredSegment[]): Promise<StoredSegment[]> {
    const stretches: SealedSegment[][] = [[]];
    const read = async (stored: StoredSegment) => ({ stored, part: await orObjectError(this.#readIntact(stored)) });
    for await (const { stored, part } of prefetched(group, read)) {
      // Another member merges here, or retention has come this far.
      if (part instanceof VanishedError) return [];
      if (part instanceof ObjectError) {
        this.#noteDamage(stored, part);
        stretches.push([]);
      } else stretches.at(-1)!.push(part);
      await this.#yieldTurn();
    }
    const copied: StoredSegment[] = [];
    for (const parts of stretches)
      if (parts.length > 1) copied.push(...(await this.#heldBy(await this.#put(parts.splice(0)), group)));
    return copied;
  }

  #noteDamage({ index }: StoredSegment, { message }: ObjectError): void {
    this.#problems.push(message);
    this.#damagedIndex = Math.max(this.#damagedIndex, index);
  }

  async #readIntact(stored: StoredSegment): Promise<SealedSegment> {
    const sealed = await this.#archive.read(stored);
    unsealSegments(stored, sealed);
    return { ...stored, sealed };
  }

  async #put(parts: readonly SealedSegment[]): Promise<StoredSegment> {
    const { history, writer } = this.#request;
    const last = parts.at(-1)!;
    const name = { ...last, afterIndex: parts[0]!.afterIndex, writer: mergedWriterId(last, writer) };
    const key = segmentKey(history, name);
    const sealed = sealMerged(key, parts);
    await this.#archive.store.put(key, sealed);
    return { ...name, key, bytes: sealed.length };
  }

  /** The candidates of which the store returns an intact copy within `merged`. */
  async #heldBy(merged: StoredSegment, candidates: readonly StoredSegment[]): Promise<StoredSegment[]> {
    const parts = await orObjectError(this.#archive.read(merged).then((bytes) => unsealSegments(merged, bytes)));
    if (parts instanceof ObjectError) {
      if (!(await this.#archive.hasExpired(this.#request.history, merged))) this.#noteDamage(merged, parts);
      return [];
    }
    const keys = new Set(parts.map(({ key }) => key));
    return candidates.filter(({ key }) => keys.has(key));
  }

  /** Newest first and one by one: earlier releases would take a hole among the parts for a time without writes. */
  async #remove(parts: readonly StoredSegment[]): Promise<void> {
    for (const { key } of parts.toReversed()) {
      await this.#archive.store.remove(key);
      this.#removedSegments++;
      await this.#yieldTurn();
    }
  }
}
