/** What the server does with the keys below a prefix, or with all of them. */
import { KVService } from "../../proto/generated/rpc.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import type { Lease } from "../lease/lease.ts";
import type { LeaseKeeper } from "../lease/lease-keeper.ts";
import { type ReplayOptions, replayEvents } from "../watch/watch-replay.ts";
import type { WatchStreams } from "../watch/watch-streams.ts";
import type { WatchOptions } from "../watch/watch-types.ts";
import { Watcher } from "../watch/watcher.ts";
import { type KeyPrefix, type KeySelector, keptSelector } from "./key-range.ts";
import { type Bytes, type Header, headerOf, type KeyValue } from "./key-value.ts";
import {
  type DeleteOptions,
  type DeleteResult,
  deleteRequest,
  deleteResult,
  type PutOptions,
  type PutResult,
  putRequest,
  putResult,
  type RangeOptions,
  type RangeResult,
  rangeRequest,
  rangeResult,
} from "./operation.ts";
import { type EntriesOptions, rangeEntries, type StreamSupport } from "./range-iteration.ts";
import { Transaction } from "./transaction.ts";

/** What all key spaces of a client share. */
export interface SharedParts {
  readonly caller: Caller;
  readonly watches: WatchStreams;
  readonly leases: LeaseKeeper;
  readonly streamSupport: StreamSupport;
}

/** How a lease is granted. */
export interface LeaseOptions extends CallOptions {
  /** 0n or absent: the server chooses. */
  readonly id?: bigint | undefined;
}

/** Reads, writes, watches and leases: what locks, elections and software transactions are made of. */
export class KeyAccess {
  readonly #parts: SharedParts;
  readonly #prefix: KeyPrefix;

  /** @internal */
  constructor(parts: SharedParts, prefix: KeyPrefix) {
    this.#parts = parts;
    this.#prefix = prefix;
  }

  /** One key; undefined when it does not exist. */
  async get(key: Bytes, options: RangeOptions & CallOptions = {}): Promise<KeyValue | undefined> {
    return (await this.range(key, options)).kvs[0];
  }

  /** The keys of a range in one answer, sorted by key unless asked otherwise. For many keys see {@link entries}. */
  async range(selector: KeySelector, options: RangeOptions & CallOptions = {}): Promise<RangeResult> {
    const request = rangeRequest(this.#prefix, selector, options);
    return rangeResult(this.#prefix, await this.#parts.caller.unary(KVService.range, request, "read", options));
  }

  /** How many keys there are. */
  async count(selector: KeySelector, options: RangeOptions & CallOptions = {}): Promise<number> {
    const request = { countOnly: true, ...rangeRequest(this.#prefix, selector, options) };
    return (await this.#parts.caller.unary(KVService.range, request, "read", options)).count;
  }

  /** All keys of a range in order of their names, as of one revision, however many there are. */
  entries(selector: KeySelector, options: EntriesOptions = {}): AsyncGenerator<KeyValue, void, void> {
    const { caller, streamSupport } = this.#parts;
    return rangeEntries(caller, this.#prefix, keptSelector(selector), options, streamSupport);
  }

  /** Writes one key. Rejects with kind ConnectionLost when the write may have taken effect or not. */
  async put(key: Bytes, value: Bytes, options: PutOptions & CallOptions = {}): Promise<PutResult> {
    const request = putRequest(this.#prefix, key, value, options);
    return putResult(this.#prefix, await this.#parts.caller.unary(KVService.put, request, "write", options));
  }

  /** Deletes a key or a range; gives how many there were. */
  async delete(selector: KeySelector, options: DeleteOptions & CallOptions = {}): Promise<DeleteResult> {
    const request = deleteRequest(this.#prefix, selector, options);
    return deleteResult(this.#prefix, await this.#parts.caller.unary(KVService.deleteRange, request, "write", options));
  }

  /** Begins a transaction; `commit()` sends it. */
  txn(): Transaction {
    return new Transaction({ caller: this.#parts.caller, prefix: this.#prefix }, [], [], []);
  }

  /** Watches keys: an async iterator and an event emitter. Resumes by itself when a connection breaks. */
  watch(selector: KeySelector, options: WatchOptions = {}): Watcher {
    const watcher = new Watcher(this.#parts.watches, this.#prefix, selector, options);
    if (!watcher.isEnded) this.#parts.watches.add(watcher);
    // Nobody could listen yet. Not as a microtask: a listener that begins its watch anew would hang the process.
    if (watcher.isEnded) this.#parts.caller.clock.nextTurn(() => watcher.tellEnd());
    return watcher;
  }

  /** Grants a lease and keeps it alive until it is revoked or released, or the client closed. */
  lease(ttlSeconds: number, options: LeaseOptions = {}): Promise<Lease> {
    return this.#parts.leases.grant(ttlSeconds, options.id ?? 0n, options);
  }

  /** Forgets what happened before a revision. With `physical` it resolves when the space is free for reuse. */
  async compact(
    revision: number,
    options: CallOptions & { readonly physical?: boolean | undefined } = {},
  ): Promise<Header> {
    const request = { revision, physical: options.physical };
    return headerOf(await this.#parts.caller.unary(KVService.compact, request, "write", options));
  }

  /** @internal Visits the events since the last compaction, and resolves to the revision of that compaction. */
  replay(selector: KeySelector, options: ReplayOptions): Promise<number> {
    return replayEvents(this.#parts.caller, this.#prefix, selector, options);
  }

  /** @internal A key as the server knows it. */
  wholeKey(key: Bytes): Uint8Array {
    return this.#prefix.key(key);
  }

  /** @internal Waits before a repetition. */
  pause(attempt: number): Promise<void> {
    return this.#parts.caller.pause(attempt);
  }
}
