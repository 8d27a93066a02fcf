/**
 * Merges small archive segments (objects with a run of Raft entries) into larger objects. A "group" is the segments
 * that become the "parts" of one merged segment. A segment is removed only after it has been read back from a merged
 * segment, and merging never removes a merged segment. So neither a crash nor another member that merges at the same
 * time can lose an entry.
 */
import { type Archive, orObjectError, VanishedError } from "../archive/archive.ts";
import { ObjectError } from "../archive/envelope.ts";
import { type SealedSegment, type StoredSegment, sealMerged, unsealSegments } from "../archive/merged-segment.ts";
import { isMerged, mergedWriterId, type Position, segmentKey } from "../archive/object-names.ts";
import { prefetched } from "../store/object-store.ts";
import { type MergeLimits, planMerges } from "./merge-plan.ts";

/**
 * The number of groups that are merged before their parts are removed, which bounds one pass over a long unmerged log.
 * The parts of these groups are removed concurrently.
 */
const GROUPS_MAX = 8;
/**
 * The newest segments are not merged, because members poll them and most restores read them. Their number is this
 * fraction of `segmentsMax`.
 */
const SPARED_SHARE = 0.2;

export interface MergeRequest extends MergeLimits {
  readonly history: string;
  /** The ID of the merging process, from `newWriterId()`. */
  readonly writer: string;
  /** The `next` position of the previous pass. Undefined starts at the beginning. */
  readonly from?: Position | undefined;
}

export interface MergeResult {
  readonly removedSegments: number;
  /** The error messages of damaged objects. Those objects are left unchanged. */
  readonly problems: readonly string[];
  /** The highest Raft index in any damaged object, or 0. */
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

  /** `yieldTurn` yields to the event loop, so that uploads can run between the operations of a synchronous store. */
  constructor(archive: Archive, request: MergeRequest, yieldTurn: () => Promise<void>) {
    this.#archive = archive;
    this.#request = request;
    this.#yieldTurn = yieldTurn;
  }

  /** Runs one pass. Rejects if the store fails; repeating the request then finishes the work. */
  async run(): Promise<MergeResult> {
    const { history, segmentsMax } = this.#request;
    const from = this.#request.from ?? (await this.#archive.baseFiles(history)).floor;
    const { names, hasMore } = await this.#list(from);
    // If the listing was cut off, leave more segments unmerged: the last ones may be parts of a merged segment that was
    // not listed.
    const plan = planMerges(names, this.#request, hasMore ? segmentsMax : Math.ceil(segmentsMax * SPARED_SHARE));
    // First remove the parts that an earlier merge left behind, so that a store that rejects deletions does not fill up
    // with merged copies.
    for (const { merged, leftovers } of plan.unfinished)
      await this.#remove(await this.#verifiedParts(merged, leftovers));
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

  /** Merges each run of intact segments in a group, and returns the segments that are now safe to remove. */
  async #copy(group: readonly StoredSegment[]): Promise<StoredSegment[]> {
    const stretches: SealedSegment[][] = [[]];
    const read = async (stored: StoredSegment) => ({ stored, part: await orObjectError(this.#readIntact(stored)) });
    for await (const { stored, part } of prefetched(group, read)) {
      // Skip the group: another member is merging it, or retention has expired it.
      if (part instanceof VanishedError) return [];
      if (part instanceof ObjectError) {
        this.#noteDamage(stored, part);
        stretches.push([]);
      } else stretches.at(-1)!.push(part);
      await this.#yieldTurn();
    }
    const copied: StoredSegment[] = [];
    for (const parts of stretches)
      if (parts.length > 1) copied.push(...(await this.#verifiedParts(await this.#put(parts.splice(0)), group)));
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

  /** Reads `merged` back from the store, and returns the candidates of which it contains an intact copy. */
  async #verifiedParts(merged: StoredSegment, candidates: readonly StoredSegment[]): Promise<StoredSegment[]> {
    const parts = await orObjectError(this.#archive.read(merged).then((bytes) => unsealSegments(merged, bytes)));
    if (parts instanceof ObjectError) {
      if (!(await this.#archive.hasExpired(this.#request.history, merged))) this.#noteDamage(merged, parts);
      return [];
    }
    const keys = new Set(parts.map(({ key }) => key));
    return candidates.filter(({ key }) => keys.has(key));
  }

  /**
   * Removes the parts one by one, newest first. The parts are listed before the merged segment, so any other order
   * would show readers a gap, and each gap makes them list the archive again.
   */
  async #remove(parts: readonly StoredSegment[]): Promise<void> {
    for (const { key } of parts.toReversed()) {
      await this.#archive.store.remove(key);
      this.#removedSegments++;
      await this.#yieldTurn();
    }
  }
}
