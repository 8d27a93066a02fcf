/**
 * An index of where a WAL's entries are on disk, without their data. Records are added in file order and reduced to the
 * Raft log that they describe: an entry replaces those at and after its index (Raft paper, figure 7), and a snapshot
 * that does not match the log discards the whole log. Entries are tracked in runs, called spans.
 *
 *   records:  1..40 (term 1)   41..60 (term 2)   51..70 (term 3)   snapshot 70 (term 3)   snapshot 900   901..950
 *   the log after the third:   1..40, 41..50, 51..70               unchanged              empty          901..950
 *
 * Invariant: the spans of the log are consecutive. A snapshot that is older than all indexed entries cannot be compared
 * with them. If that snapshot came from a leader, the entries count as the log until the next entry replaces them.
 */

/** A span is loaded with one read and fills one append message. Only a single-entry span exceeds this size. */
const SPAN_BYTES_MAX = 1 << 20;
/** Decoding this many entries blocks the event loop for about a millisecond. */
const SPAN_ENTRIES_MAX = 4096;

/** Consecutive entries of one term in one segment. Records of other types may lie between them. */
export interface Span {
  readonly path: string;
  /** The file offset of the first entry's record. `crc` is the running CRC before that record. */
  readonly offset: number;
  readonly crc: number;
  readonly term: number;
  readonly firstIndex: number;
  lastIndex: number;
  /** The last entry's record ends at or before this offset. */
  end: number;
}

/** The location of an entry's record. The fields mean the same as in {@link Span}. */
export type RecordPlace = Pick<Span, "path" | "offset" | "crc" | "end">;

interface EntryId {
  readonly index: number;
  readonly term: number;
}

interface SnapshotRecord extends EntryId {
  readonly path: string;
}

export class LogIndex {
  /** All spans and snapshot records in write order, including entries that were later replaced. */
  #written: (Span | SnapshotRecord)[] = [];
  /** The last span of `#written`, if the next entry may extend it. */
  #open: Span | undefined;
  #spans: Span[] = [];
  /** For each span, the total size of all earlier spans. */
  #bytesBefore: number[] = [];
  /** The snapshot that precedes the first entry of the log. */
  #base: EntryId | undefined;
  #isCut = false;

  /** The spans of the Raft log, oldest first. */
  get spans(): readonly Readonly<Span>[] {
    return this.#spans;
  }

  /** True if a snapshot or a gap separates the log from earlier records, so that older segments cannot extend it. */
  get isCut(): boolean {
    return this.#isCut;
  }

  noteEntry({ index, term }: EntryId, { path, offset, crc, end }: RecordPlace): void {
    const open = this.#open;
    const continues = open !== undefined && index === open.lastIndex + 1 && term === open.term && path === open.path;
    if (continues && end - open.offset <= SPAN_BYTES_MAX && index - open.firstIndex < SPAN_ENTRIES_MAX) {
      open.lastIndex = index;
      open.end = end;
      return;
    }
    this.#open = { path, offset, crc, term, firstIndex: index, lastIndex: index, end };
    this.#note(this.#open);
  }

  noteSnapshot({ index, term }: EntryId, path: string): void {
    this.#open = undefined;
    this.#note({ path, index, term });
  }

  /** Adds the records of `older`, which must directly precede the records in this index. */
  prepend(older: LogIndex): void {
    this.#rebuild([...older.#written, ...this.#written]);
  }

  /** Drops the records of this segment and of all older ones. Segment names sort by age. */
  forgetThrough(path: string): void {
    this.#rebuild(this.#written.filter((record) => record.path > path));
  }

  spanOf(index: number): Readonly<Span> | undefined {
    return this.#spans[this.#positionOf(index)];
  }

  /** The term of the entry at `index - 1`. Undefined unless that term is known and `index` is in the log. */
  termBefore(index: number): number | undefined {
    if (this.spanOf(index) === undefined) return undefined;
    return this.spanOf(index - 1)?.term ?? (this.#base?.index === index - 1 ? this.#base.term : undefined);
  }

  /**
   * The total size of the span that contains this entry and of all later spans. Undefined if the entry is not indexed.
   */
  bytesFrom(index: number): number | undefined {
    const before = this.#bytesBefore[this.#positionOf(index)];
    return before === undefined ? undefined : this.#bytes - before;
  }

  /** The highest index up to `index` whose term is at most `term`, or is not known. */
  lastIndexUpToTerm(index: number, term: number): number {
    let last = index;
    for (let at = this.#positionOf(index); at >= 0 && this.#spans[at]!.term > term; at--)
      last = this.#spans[at]!.firstIndex - 1;
    return last;
  }

  get #bytes(): number {
    const last = this.#spans.at(-1);
    return last === undefined ? 0 : this.#bytesBefore.at(-1)! + last.end - last.offset;
  }

  /** The position in `#spans` of the span that contains the entry, or -1. */
  #positionOf(index: number): number {
    let low = 0;
    let high = this.#spans.length - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const { firstIndex, lastIndex } = this.#spans[middle]!;
      if (index < firstIndex) high = middle - 1;
      else if (index > lastIndex) low = middle + 1;
      else return middle;
    }
    return -1;
  }

  #rebuild(records: readonly (Span | SnapshotRecord)[]): void {
    this.#written = [];
    this.#spans = [];
    this.#bytesBefore = [];
    this.#base = undefined;
    this.#isCut = false;
    for (const record of records) this.#note(record);
    if (this.#open !== records.at(-1)) this.#open = undefined;
  }

  #note(record: Span | SnapshotRecord): void {
    this.#written.push(record);
    const last = this.#spans.at(-1);
    if ("index" in record) {
      // A snapshot that the member took itself either matches its log or is older than the indexed entries.
      const isOwn = last === undefined || record.index < this.#spans[0]!.firstIndex;
      if (!isOwn && this.spanOf(record.index)?.term !== record.term) this.#cut();
      if (this.#spans.length === 0 && record.index >= (this.#base?.index ?? 0)) this.#base = record;
      return;
    }
    if (last !== undefined && record.firstIndex > last.lastIndex + 1) this.#cut();
    else this.#truncateFrom(record.firstIndex);
    this.#bytesBefore.push(this.#bytes);
    this.#spans.push(record);
  }

  #cut(): void {
    this.#truncateFrom(0);
    this.#isCut = true;
  }

  #truncateFrom(index: number): void {
    const spans = this.#spans;
    while (spans.length > 0 && spans.at(-1)!.firstIndex >= index) spans.pop();
    this.#bytesBefore.length = spans.length;
    const last = spans.at(-1);
    if (last !== undefined && last.lastIndex >= index) spans[spans.length - 1] = { ...last, lastIndex: index - 1 };
  }
}
