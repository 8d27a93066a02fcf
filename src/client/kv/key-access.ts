/** The basic key operations that map to the server's RPCs, optionally under a namespace prefix. */
import { KVService } from "../../base/proto/generated/rpc.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import type { Lease } from "../lease/lease.ts";
import type { LeaseKeeper } from "../lease/lease-keeper.ts";
import { type ReplayOptions, replayEvents } from "../watch/watch-replay.ts";
import type { WatchStreams } from "../watch/watch-streams.ts";
import type { WatchOptions } from "../watch/watch-types.ts";
import { Watcher } from "../watch/watcher.ts";
import { copiedSelector, type KeyPrefix, type KeySelector } from "./key-range.ts";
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

/** The state that a client and all its namespaces share. */
export interface SharedParts {
  readonly caller: Caller;
  readonly watches: WatchStreams;
  readonly leases: LeaseKeeper;
  readonly streamSupport: StreamSupport;
}

/** Options for granting a lease. */
export interface LeaseOptions extends CallOptions {
  /** The lease ID. If 0n or absent, the server chooses one. */
  readonly id?: bigint | undefined;
}

/** Reads, writes, watches and leases. Locks, elections and software transactions are built on these. */
export class KeyAccess {
  readonly #parts: SharedParts;
  readonly #prefix: KeyPrefix;

  /** @internal */
  constructor(parts: SharedParts, prefix: KeyPrefix) {
    this.#parts = parts;
    this.#prefix = prefix;
  }

  /** Reads one key. Returns undefined if it does not exist. */
  async get(key: Bytes, options: RangeOptions & CallOptions = {}): Promise<KeyValue | undefined> {
    return (await this.range(key, options)).kvs[0];
  }

  /** Reads a range of keys in one response, sorted by key by default. For large ranges, use {@link entries}. */
  async range(selector: KeySelector, options: RangeOptions & CallOptions = {}): Promise<RangeResult> {
    const request = rangeRequest(this.#prefix, selector, options);
    return rangeResult(this.#prefix, await this.#parts.caller.unary(KVService.range, request, "read", options));
  }

  /** Counts the keys in a range. */
  async count(selector: KeySelector, options: RangeOptions & CallOptions = {}): Promise<number> {
    const request = { countOnly: true, ...rangeRequest(this.#prefix, selector, options) };
    return (await this.#parts.caller.unary(KVService.range, request, "read", options)).count;
  }

  /** Iterates over a range of any size, in key order and at a single revision. */
  entries(selector: KeySelector, options: EntriesOptions = {}): AsyncGenerator<KeyValue, void, void> {
    const { caller, streamSupport } = this.#parts;
    return rangeEntries(caller, this.#prefix, copiedSelector(selector), options, streamSupport);
  }

  /** Writes one key. If it rejects with kind `ConnectionLost`, the write may or may not have taken effect. */
  async put(key: Bytes, value: Bytes, options: PutOptions & CallOptions = {}): Promise<PutResult> {
    const request = putRequest(this.#prefix, key, value, options);
    return putResult(this.#prefix, await this.#parts.caller.unary(KVService.put, request, "write", options));
  }

  /** Deletes a key or a range. The result has the number of deleted keys. */
  async delete(selector: KeySelector, options: DeleteOptions & CallOptions = {}): Promise<DeleteResult> {
    const request = deleteRequest(this.#prefix, selector, options);
    return deleteResult(this.#prefix, await this.#parts.caller.unary(KVService.deleteRange, request, "write", options));
  }

  /** Starts building a transaction. `commit()` sends it. */
  txn(): Transaction {
    return new Transaction({ caller: this.#parts.caller, prefix: this.#prefix }, [], [], []);
  }

  /**
   * Watches a key or a range. The watcher is both an async iterator and an event emitter, and resumes automatically
   * when a connection breaks.
   */
  watch(selector: KeySelector, options: WatchOptions = {}): Watcher {
    const watcher = new Watcher(this.#parts.watches, this.#prefix, selector, options);
    if (!watcher.isEnded) this.#parts.watches.add(watcher);
    // The watch ended before the caller could add listeners, so emit the end again in the next turn. With a microtask,
    // a listener that restarts its watch would loop forever and hang the process.
    if (watcher.isEnded) this.#parts.caller.clock.nextTurn(() => watcher.notifyEnd());
    return watcher;
  }

  /** Grants a lease and keeps it alive until it is revoked or released, or the client is closed. */
  lease(ttlSeconds: number, options: LeaseOptions = {}): Promise<Lease> {
    return this.#parts.leases.grant(ttlSeconds, options.id ?? 0n, options);
  }

  /** Compacts the history before a revision. With `physical`, resolves only when the space is free for reuse. */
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

  /** @internal Returns the key with its namespace prefix, as the server stores it. */
  wholeKey(key: Bytes): Uint8Array {
    return this.#prefix.key(key);
  }

  /** @internal Waits before a retry. */
  pause(attempt: number): Promise<void> {
    return this.#parts.caller.pause(attempt);
  }
}
