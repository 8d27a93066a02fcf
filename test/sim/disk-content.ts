/**
 * The contents of one simulated file: the written bytes, and those that would survive a power loss. The file is sparse:
 * unwritten pages take no memory, so a preallocated WAL segment of 64 MB costs nothing.
 *
 * Durability is tracked per 512-byte sector. A sector that was written since its last sync has an undo copy of its
 * durable contents. A power loss decides at random for each such sector whether to restore that copy.
 *
 * Pages are copied on write, so an undo copy, a sync and a crashed file only refer to them.
 */
import type { SeededRandom } from "./random.ts";

export const SECTOR_BYTES = 512;
const PAGE_BYTES = 4096;
/** A torn sector is cut at a word boundary, because memory buses and disks move whole words. */
const WORD_BYTES = 8;
const ZERO_PAGE = new Uint8Array(PAGE_BYTES);

const pageOf = (sector: number): number => Math.floor((sector * SECTOR_BYTES) / PAGE_BYTES);

interface Dirty {
  /** A page in which the sector has its durable bytes; undefined: zeros. */
  platter: Uint8Array | undefined;
  /** Number of the last write to the sector. */
  write: number;
  /** A sync of the sector failed. The kernel marked it clean, so no later sync saves it. */
  forgotten: boolean;
}

/** What a sync that has begun will make durable. */
export interface SyncPoint {
  readonly write: number;
  readonly size: number;
  /** For each sector, its page at that moment. */
  readonly sectors: ReadonlyMap<number, Uint8Array | undefined>;
}

export class DiskContent {
  readonly #pages: Map<number, Uint8Array>;
  /** The pages that nothing else refers to, and that may change in place. */
  readonly #private: Set<number> = new Set();
  readonly #dirty: Map<number, Dirty>;
  #size: number;
  #durableSize: number;
  #reservedPages: number;
  #write: number;

  constructor() {
    this.#pages = new Map();
    this.#dirty = new Map();
    this.#size = 0;
    this.#durableSize = 0;
    this.#reservedPages = 0;
    this.#write = 0;
  }

  get size(): number {
    return this.#size;
  }

  /** Space on the disk: reserved pages and those written beyond them. */
  get allocatedBytes(): number {
    let pages = this.#reservedPages;
    for (const page of this.#pages.keys()) if (page >= this.#reservedPages) pages++;
    return pages * PAGE_BYTES;
  }

  /** The additional space, beyond {@link allocatedBytes}, that writing this range would take. */
  newBytes(position: number, length: number): number {
    let pages = 0;
    for (let page = Math.floor(position / PAGE_BYTES); page * PAGE_BYTES < position + length; page++)
      if (page >= this.#reservedPages && !this.#pages.has(page)) pages++;
    return pages * PAGE_BYTES;
  }

  read(into: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(into.length, this.#size - position));
    for (let done = 0; done < length;) {
      const at = position + done;
      const inPage = at % PAGE_BYTES;
      const n = Math.min(PAGE_BYTES - inPage, length - done);
      const page = this.#pages.get(Math.floor(at / PAGE_BYTES));
      if (page === undefined) into.fill(0, done, done + n);
      else into.set(page.subarray(inPage, inPage + n), done);
      done += n;
    }
    return length;
  }

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return;
    this.#write++;
    const end = position + bytes.length;
    for (let sector = Math.floor(position / SECTOR_BYTES); sector * SECTOR_BYTES < end; sector++) this.#soil(sector);
    for (let done = 0; done < bytes.length;) {
      const at = position + done;
      const inPage = at % PAGE_BYTES;
      const n = Math.min(PAGE_BYTES - inPage, bytes.length - done);
      this.#page(Math.floor(at / PAGE_BYTES)).set(bytes.subarray(done, done + n), inPage);
      done += n;
    }
    this.#size = Math.max(this.#size, end);
  }

  truncate(size: number): void {
    if (size < this.#size) {
      const last = Math.floor(size / PAGE_BYTES);
      for (const page of this.#pages.keys()) {
        if (page < last) continue;
        for (let sector = 0; sector < PAGE_BYTES / SECTOR_BYTES; sector++) {
          const number = (page * PAGE_BYTES) / SECTOR_BYTES + sector;
          if ((number + 1) * SECTOR_BYTES > size) this.#soil(number);
        }
        if (page > last || size % PAGE_BYTES === 0) this.#pages.delete(page);
        else this.#page(page).fill(0, size % PAGE_BYTES);
      }
      this.#reservedPages = Math.min(this.#reservedPages, Math.ceil(size / PAGE_BYTES));
    }
    this.#write++;
    this.#size = size;
  }

  reserve(size: number): void {
    this.#reservedPages = Math.max(this.#reservedPages, Math.ceil(size / PAGE_BYTES));
    this.#size = Math.max(this.#size, size);
  }

  /** Begins a sync of the whole file, or of the sectors that overlap a range. */
  beginSync(position: number = 0, length: number = Number.POSITIVE_INFINITY): SyncPoint {
    const sectors = new Map<number, Uint8Array | undefined>();
    for (const [sector, { forgotten }] of this.#dirty) {
      const at = sector * SECTOR_BYTES;
      if (!forgotten && at + SECTOR_BYTES > position && at < position + length)
        sectors.set(sector, this.#sharePage(sector));
    }
    return { write: this.#write, size: this.#size, sectors };
  }

  endSync(point: SyncPoint): void {
    for (const [sector, bytes] of point.sectors) {
      const dirty = this.#dirty.get(sector);
      if (dirty === undefined || dirty.forgotten) continue;
      if (dirty.write <= point.write) this.#dirty.delete(sector);
      else dirty.platter = bytes;
    }
    this.#durableSize = point.size;
  }

  /** Fails a sync: each dirty sector may or may not have reached the disk, and the kernel marks all of them clean. */
  failSync(point: SyncPoint): void {
    for (const sector of point.sectors.keys()) {
      const dirty = this.#dirty.get(sector);
      if (dirty !== undefined) dirty.forgotten = true;
    }
  }

  /** Inverts a bit of the file at rest, on the platter and in memory. */
  flipBit(position: number, bit: number): void {
    const mask = 1 << bit;
    this.#page(Math.floor(position / PAGE_BYTES))[position % PAGE_BYTES]! ^= mask;
    const dirty = this.#dirty.get(Math.floor(position / SECTOR_BYTES));
    if (dirty?.platter === undefined) return;
    dirty.platter = dirty.platter.slice();
    dirty.platter[position % PAGE_BYTES]! ^= mask;
  }

  /**
   * The contents that the next process finds. Without power loss, all writes are visible, but none has become durable.
   */
  afterCrash(
    random: SeededRandom,
    options: { readonly powerLoss: boolean; readonly tornSectors: boolean },
  ): DiskContent {
    const after = new DiskContent();
    for (const [page, bytes] of this.#pages) after.#pages.set(page, bytes);
    this.#private.clear();
    after.#size = this.#size;
    after.#reservedPages = this.#reservedPages;
    if (!options.powerLoss) {
      for (const [sector, dirty] of this.#dirty) after.#dirty.set(sector, { ...dirty });
      after.#durableSize = this.#durableSize;
      after.#write = this.#write;
      return after;
    }
    for (const [sector, { platter }] of this.#dirty) {
      const fate = random.integer(options.tornSectors ? 3 : 2);
      if (fate === 0) continue;
      const cut = fate === 2 ? WORD_BYTES * (1 + random.integer(SECTOR_BYTES / WORD_BYTES - 1)) : 0;
      const at = (sector * SECTOR_BYTES) % PAGE_BYTES;
      after.#page(pageOf(sector)).set((platter ?? ZERO_PAGE).subarray(at + cut, at + SECTOR_BYTES), at + cut);
    }
    // The length is as uncertain as the data: it is the old one, the new one, or, if the file grew in steps, one in
    // between.
    if (this.#size !== this.#durableSize) {
      const low = Math.min(this.#size, this.#durableSize);
      const high = Math.max(this.#size, this.#durableSize);
      const sizes = [this.#size, this.#durableSize, low + random.integer(high - low + 1)];
      const size = sizes[random.integer(3)]!;
      if (size < after.#size) after.truncate(size);
      after.#size = size;
    }
    after.#dirty.clear();
    after.#durableSize = after.#size;
    return after;
  }

  #soil(sector: number): void {
    const dirty = this.#dirty.get(sector);
    if (dirty === undefined) {
      this.#dirty.set(sector, {
        platter: this.#sharePage(sector),
        write: this.#write,
        forgotten: false,
      });
    } else {
      dirty.write = this.#write;
      // A write after a failed sync makes the sector dirty again, while its durable contents are unknown.
      dirty.forgotten = false;
    }
  }

  /** The page, for a change. */
  #page(page: number): Uint8Array {
    let bytes = this.#pages.get(page);
    if (bytes === undefined || !this.#private.has(page)) {
      bytes = bytes?.slice() ?? new Uint8Array(PAGE_BYTES);
      this.#pages.set(page, bytes);
      this.#private.add(page);
    }
    return bytes;
  }

  /** The page of a sector as it is now. Later writes do not change it. */
  #sharePage(sector: number): Uint8Array | undefined {
    this.#private.delete(pageOf(sector));
    return this.#pages.get(pageOf(sector));
  }
}
