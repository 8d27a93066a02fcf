/**
 * Caches decoded request headers by their HPACK bytes. A client sends the same few bytes for every call of a method,
 * and equal bytes decode to equal headers while the dynamic table is unchanged. Blocks that change the table are never
 * cached. Entries are shared between connections, because clients of the same kind send the same bytes.
 */
import type { Interned } from "../../base/collections/interned.ts";
import { type HpackDecoder, HpackResult } from "./format/hpack-decoder.ts";

const ENTRIES = 8;
/** Longer blocks are not cached, because they contain literals that rarely recur. */
const BLOCK_BYTES_MAX = 512;

export interface KeptHead<Head> {
  readonly generation: number;
  readonly block: Uint8Array;
  readonly fields: readonly string[];
  readonly head: Head;
  readonly isShared: boolean;
}

/** The reasons why a header block cannot be decoded. */
type Refusal = typeof HpackResult.Malformed | typeof HpackResult.ListTooLarge;

export class HeadCache<Head> {
  readonly #shared: Interned<KeptHead<Head>>;
  readonly #make: (fields: readonly string[]) => Head;
  readonly #entries: KeptHead<Head>[] = [];
  #next = 0;

  constructor(shared: Interned<KeptHead<Head>>, make: (fields: readonly string[]) => Head) {
    this.#shared = shared;
    this.#make = make;
  }

  /** Returns the parsed headers of the block from `start` to `end`. Decodes the block only on a cache miss. */
  read(decoder: HpackDecoder, bytes: Uint8Array, start: number, end: number, listBytesMax: number): Head | Refusal {
    const generation = decoder.generation;
    const known = this.find(generation, bytes, start, end);
    if (known !== undefined) return known;
    const fields: string[] = [];
    const result = decoder.decode(bytes, start, end, listBytesMax, fields);
    if (result !== HpackResult.Ok) return result;
    return decoder.generation === generation
      ? this.keep(generation, bytes.slice(start, end), fields)
      : this.#make(fields);
  }

  find(generation: number, bytes: Uint8Array, start: number, end: number): Head | undefined {
    const entries = this.#entries;
    const length = end - start;
    for (let k = 0; k < entries.length; k++) {
      const entry = entries[k]!;
      const block = entry.block;
      if (entry.generation !== generation || block.length !== length) continue;
      let i = 0;
      while (i < length && block[i] === bytes[start + i]) i++;
      if (i === length) return (entry.isShared ? entry : this.#share(k)).head;
    }
    return undefined;
  }

  /**
   * Parses and caches a block that decoded to `fields` without changing the dynamic table, whose version is
   * `generation`.
   */
  keep(generation: number, block: Uint8Array, fields: readonly string[]): Head {
    const head = this.#make(fields);
    if (block.length > BLOCK_BYTES_MAX) return head;
    const entry = { generation, block, fields, head, isShared: false };
    if (this.#entries.length < ENTRIES) this.#entries.push(entry);
    else this.#entries[this.#next] = entry;
    this.#next = (this.#next + 1) % ENTRIES;
    return head;
  }

  /**
   * Shares an entry with other connections. This happens only on the first cache hit: if each call has a different
   * grpc-timeout, building the key for every block would add a sixth to the cost of a put.
   */
  #share(at: number): KeptHead<Head> {
    const entry = this.#entries[at]!;
    const key = JSON.stringify([entry.generation, ...entry.block, ...entry.fields]);
    const shared = this.#shared.get(key, () => ({ ...entry, isShared: true }));
    this.#entries[at] = shared;
    return shared;
  }
}
