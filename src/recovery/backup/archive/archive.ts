/**
 * Lists, verifies and decodes the objects of a backup archive. A damaged object causes an ObjectError that names its
 * key.
 *
 * `catalog.ts` defines backup histories, bases, manifests and segments. A merged segment is one object that holds
 * several consecutive segments, its "parts".
 */

import { createHash } from "node:crypto";
import { pipeline, Readable } from "node:stream";
import { createGunzip, gunzipSync } from "node:zlib";
import type { Decrypter } from "age-encryption";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Entry } from "../../../etcd/raft/types.ts";
import type { KeyValueHash } from "../../../etcd/state/mvcc/hash.ts";
import { withoutChecksum } from "../../offline/replay/snapshot-checksum.ts";
import { type ObjectStore, PARTIAL_SUFFIX, prefetched, type StoredObject } from "../store/object-store.ts";
import { throughStream } from "./encryption.ts";
import { decodeEntries } from "./entries.ts";
import {
  type BaseManifest,
  type Header,
  ObjectError,
  requireKnownVersion,
  snapshotKey,
  splitJsonLine,
  unseal,
} from "./envelope.ts";
import { lastSegment } from "./last-segment.ts";
import { type Segment, type StoredSegment, unsealSegments } from "./merged-segment.ts";
import {
  baseFolder,
  comparePositions,
  logFolder,
  type Position,
  parseBaseKey,
  parseSegmentKey,
  type SegmentName,
  segmentKey,
  segmentPrefix,
} from "./object-names.ts";

/** Snapshots are downloaded in ranges of this size, so that a retry repeats at most this much. */
const RANGE_BYTES = 4 << 20;
const WRONG_KEY = "wrong key: none of the given identities decrypts it";

export type { Segment, StoredSegment };

export interface SegmentContents {
  readonly entries: readonly Entry[];
  /**
   * The key-value hashes (as in HashKV) of the compactions that the uploading member had finished since its previous
   * segment.
   */
  readonly hashes: readonly KeyValueHash[];
}

export interface BaseListing {
  /** The bases that have a valid manifest and a snapshot of the right size, oldest first. */
  readonly bases: BaseManifest[];
  readonly unusable: (Position & { readonly problem: string })[];
  /** Objects before this position are expired, even if they have not been removed yet. */
  readonly floor: Position;
}

export class Archive {
  readonly store: ObjectStore;
  readonly #decrypter: Decrypter | undefined;

  constructor(store: ObjectStore, decrypter?: Decrypter) {
    this.store = store;
    this.#decrypter = decrypter;
  }

  close(): void {
    this.store.close();
  }

  canDecode({ isEncrypted }: Pick<Header, "isEncrypted">): boolean {
    return !isEncrypted || this.#decrypter !== undefined;
  }

  /** Reads `bytes` bytes of an object from `offset`. Rejects with VanishedError if the object no longer exists. */
  async read({ key, bytes }: StoredObject, offset = 0): Promise<Uint8Array> {
    try {
      return await this.store.read(key, offset, bytes);
    } catch (error) {
      // Stores report a missing object in many ways, so check the listing. An unreadable object that is still listed
      // was not removed by merging or retention.
      if (await this.#isListed(key).catch(() => true)) throw error;
      throw new VanishedError(key, "missing since it was listed; it may have expired meanwhile");
    }
  }

  async #isListed(key: string): Promise<boolean> {
    for await (const object of this.store.list(key.slice(0, key.lastIndexOf("/") + 1), key.slice(0, -1)))
      if (object.key >= key) return object.key === key;
    return false;
  }

  /** True if retention has expired the objects at this position. */
  async hasExpired(history: string, position: Position): Promise<boolean> {
    return comparePositions(position, (await this.baseFiles(history)).floor) < 0;
  }

  /** Lists the unexpired files in a backup history's base folder. Unrecognized keys are added to `foreign`. */
  async baseFiles(
    history: string,
    foreign?: string[],
  ): Promise<{ files: (StoredObject & Position)[]; floor: Position }> {
    const files: (StoredObject & Position)[] = [];
    for await (const object of this.store.list(baseFolder(history))) {
      const position = parseBaseKey(history, object.key);
      if (position !== undefined) files.push({ ...object, ...position });
      else if (!object.key.endsWith(PARTIAL_SUFFIX)) foreign?.push(object.key);
    }
    const floor = files.findLast(({ key }) => key.endsWith(".expired")) ?? { index: 0, timeMs: 0 };
    return { files: files.filter((file) => comparePositions(file, floor) >= 0), floor };
  }

  async bases(history: string, foreign?: string[]): Promise<BaseListing> {
    const { files, floor } = await this.baseFiles(history, foreign);
    const listing: BaseListing = { bases: [], unusable: [], floor };
    const manifests = files.filter(({ key }) => key.endsWith(".manifest"));
    const read = async (file: StoredObject & Position) => ({
      file,
      base: await orObjectError(this.readManifest(file, files)),
    });
    for await (const { file, base } of prefetched(manifests, read)) {
      if (base instanceof ObjectError) listing.unusable.push({ ...file, problem: base.message });
      else listing.bases.push(base);
    }
    return listing.unusable.length > 0 && (await this.hasExpired(history, floor)) ? await this.bases(history) : listing;
  }

  /** Reads a base's manifest, and checks that `files` contains its snapshot with the right size. */
  async readManifest({ key, bytes }: StoredObject, files: readonly StoredObject[]): Promise<BaseManifest> {
    const base = unseal(key, await this.read({ key, bytes })).header as BaseManifest;
    const wanted = snapshotKey(base);
    const size = files.find((file) => file.key === wanted)?.bytes;
    if (size === undefined) throw new ObjectError(wanted, "missing");
    if (size !== base.bytes)
      throw new ObjectError(
        wanted,
        `${size < base.bytes ? "truncated" : "foreign object"}: ${size} bytes instead of ${base.bytes}`,
      );
    return base;
  }

  /** Returns the first of these manifests that describes a usable base. */
  async firstGoodBase(
    manifests: readonly StoredObject[],
    files: readonly StoredObject[],
  ): Promise<BaseManifest | undefined> {
    for (const manifest of manifests) {
      const base = await orObjectError(this.readManifest(manifest, files));
      if (!(base instanceof ObjectError)) return base;
    }
    return undefined;
  }

  /** Returns the last segment in key order. With `after`, returns undefined unless a segment sorts after that one. */
  async newestSegment(history: string, after?: SegmentName): Promise<SegmentName | undefined> {
    const log = logFolder(history);
    if (after !== undefined)
      return await lastSegment(this.store, { history, folder: log, after: segmentKey(history, after) });
    for (const outer of (await this.store.folders(log)).reverse()) {
      for (const inner of (await this.store.folders(`${log}${outer}/`)).reverse()) {
        const last = await lastSegment(this.store, { history, folder: `${log}${outer}/${inner}/` });
        if (last !== undefined) return last;
      }
    }
    return undefined;
  }

  /**
   * Yields the segments that end at or after `from`, in order. Unrecognized keys are added to `foreign`. A listing is
   * not atomic, and can miss both a merged segment and its parts, so a gap is accepted only if a second listing shows
   * it too.
   */
  async *segments(history: string, from: Position, foreign?: string[]): AsyncGenerator<StoredSegment> {
    let last = from;
    const yieldedAtLast = new Set<string>();
    for (let isRepeat = false, mustList = true; mustList; isRepeat = true) {
      mustList = false;
      const unknownKeys: string[] = [];
      for await (const segment of this.#listSegments(history, last, unknownKeys)) {
        if (yieldedAtLast.has(segment.key)) continue;
        mustList = !isRepeat && segment.afterIndex > (last.index || segment.startIndex);
        if (mustList) break;
        isRepeat = false;
        if (comparePositions(segment, last) > 0) yieldedAtLast.clear();
        yieldedAtLast.add(segment.key);
        last = segment;
        yield segment;
      }
      const known = new Set(foreign);
      for (const key of unknownKeys) if (!known.has(key)) foreign?.push(key);
    }
  }

  async *#listSegments(history: string, from: Position, foreign?: string[]): AsyncGenerator<StoredSegment> {
    for await (const object of this.store.list(logFolder(history), segmentPrefix(history, from))) {
      const name = parseSegmentKey(history, object.key);
      if (name !== undefined) yield { ...name, ...object };
      else if (!object.key.endsWith(PARTIAL_SUFFIX)) foreign?.push(object.key);
    }
  }

  /**
   * Downloads a segment object. Returns its parts if it is merged, and otherwise the one segment. Each result has the
   * key of the downloaded object.
   */
  async readSegments(stored: StoredSegment): Promise<Segment[]> {
    const segments = unsealSegments(stored, await this.read(stored));
    for (const { header } of segments) requireKnownVersion({ ...header, key: stored.key });
    return segments.map((segment) => ({ ...segment, key: stored.key }));
  }

  async decodeSegment({ key, header, payload, afterIndex }: Segment): Promise<SegmentContents> {
    const compressed = header.isEncrypted
      ? await this.#decrypt(key, (age) => throughStream(payload, (input) => age.decrypt(input)))
      : payload;
    const [checks, rest] = splitJsonLine(gunzipSync(compressed));
    return { ...(checks as Pick<SegmentContents, "hashes">), entries: decodeEntries(rest, afterIndex) };
  }

  /** Downloads a base and verifies its checksum. Needs no private key. */
  async checkBase(base: BaseManifest, onBytes?: (read: number) => void): Promise<void> {
    for await (const _chunk of this.#storedChunks(base, onBytes));
  }

  /** Yields the database file of a base. The data is verified only once the iteration has finished without an error. */
  async *readBase(base: BaseManifest, onBytes?: (read: number) => void): AsyncGenerator<Uint8Array> {
    requireKnownVersion(base);
    const key = snapshotKey(base);
    if (!this.canDecode(base)) throw needsIdentity(key);
    const stored = Readable.from(this.#storedChunks(base, onBytes), { objectMode: false });
    try {
      const compressed = base.isEncrypted
        ? await this.#decrypt(key, (age) => age.decrypt(ReadableStream.from(stored)))
        : stored;
      // The callback can ignore errors, because `pipeline` also passes them to the reader of the last stream.
      yield* withoutChecksum(pipeline(compressed, createGunzip({ chunkSize: 1 << 20 }), () => undefined));
    } catch (error) {
      // age and gzip fail on damage before the checksum is reached, and cannot distinguish it from a wrong key. The
      // checksum can.
      await this.checkBase(base);
      throw error instanceof ObjectError ? error : new ObjectError(key, reasonOf(error));
    } finally {
      stored.destroy();
    }
  }

  async *#storedChunks(base: BaseManifest, onBytes?: (read: number) => void): AsyncGenerator<Uint8Array> {
    const key = snapshotKey(base);
    const ranges = [];
    for (let at = 0; at < base.bytes; at += RANGE_BYTES)
      ranges.push({ at, bytes: Math.min(RANGE_BYTES, base.bytes - at) });
    const hash = createHash("sha256");
    let read = 0;
    for await (const chunk of prefetched(ranges, ({ at, bytes }) => this.read({ key, bytes }, at))) {
      hash.update(chunk);
      read += chunk.length;
      onBytes?.(read);
      yield chunk;
    }
    if (hash.digest("hex") !== base.sha256) throw new ObjectError(key, "checksum mismatch");
  }

  async #decrypt<T>(key: string, decrypt: (age: Decrypter) => Promise<T>): Promise<T> {
    if (this.#decrypter === undefined) throw needsIdentity(key);
    try {
      return await decrypt(this.#decrypter);
    } catch {
      throw new KeyError(key, WRONG_KEY);
    }
  }
}

/** An object was listed but no longer exists, as after merging or retention. */
export class VanishedError extends ObjectError {}

/** An object may be intact, but the private key that decrypts it was not provided. */
export class KeyError extends ObjectError {}

/**
 * Resolves to an ObjectError instead of rejecting with it. Other errors, such as failures of the store, still reject.
 */
export async function orObjectError<T>(reading: Promise<T>): Promise<T | ObjectError> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof ObjectError) return error;
    throw error;
  }
}

function needsIdentity(key: string): KeyError {
  return new KeyError(key, "encrypted: give the file with the private key (--identity)");
}
