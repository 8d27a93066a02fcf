/**
 * The operations for writing to a backup archive. Arguments and results are plain data, so that a member can run them
 * in a worker thread (`worker-writer.ts`), off its event loop.
 *
 * `recovery/backup/archive/catalog.ts` defines backup histories, bases and segments. The "recipients" are the public
 * keys that objects are encrypted to.
 */

import { assert } from "../../../base/assert.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { ROOT } from "../../../etcd/member/config/archive-url.ts";
import type { KeyValueHash } from "../../../etcd/state/mvcc/hash.ts";
import { SERVER_VERSION_TEXT } from "../../../etcd/state/version/server-version.ts";
import { Archive, orObjectError, type StoredSegment, VanishedError } from "../archive/archive.ts";
import { Coverage } from "../archive/coverage.ts";
import { type ArchiveEncrypter, throughStream } from "../archive/encryption.ts";
import {
  type BaseManifest,
  type Header,
  ObjectError,
  type SegmentHeader,
  seal,
  snapshotKey,
  withJsonLine,
} from "../archive/envelope.ts";
import { eraseLogins } from "../archive/login-entries.ts";
import {
  basePrefix,
  type HistoryKind,
  type Position,
  parseHistoryId,
  type SegmentName,
  segmentKey,
  shipperOf,
} from "../archive/object-names.ts";
import { type Note, noteFolder } from "../lineage/note.ts";
import { type Outline, readOutlines } from "../lineage/outline.ts";
import { withoutContents } from "../lineage/samples.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { BaseUpload, compress } from "./base-upload.ts";
import { MergePass, type MergeRequest, type MergeResult } from "./merging.ts";
import { type Expiry, expire, type RetentionWindow } from "./retention.ts";

export interface NewSegment extends Pick<SegmentHeader, "previousAnchor" | "minLeaseTtlSeconds" | "marks" | "runMs"> {
  readonly name: SegmentName;
  readonly hashes: readonly KeyValueHash[];
}

export interface NewBase extends Position {
  readonly writer: string;
  readonly databaseBytes: number;
}

export type BaseFacts = Pick<BaseManifest, "revision" | "anchor" | "etcdVersion" | "runMs" | "samples">;

/** Writes to one archive. The writer takes ownership of every byte array that is passed to it. */
export interface ArchiveWriter {
  /** Returns the IDs of this cluster's backup histories of one kind, oldest first. */
  histories(clusterId: bigint, kind: HistoryKind): Promise<string[]>;
  /**
   * Returns the outlines (first state, last state and notes) of all backup histories, oldest first. Returns none if
   * `unlessOnly` is the archive's only history.
   */
  outlines(unlessOnly?: string): Promise<Outline[]>;
  /** Stores a lineage note. `name` comes from `newNoteName()`. */
  putNote(history: string, name: string, note: Note): Promise<void>;
  /** Returns the last segment in key order. With `after`, returns undefined unless a segment sorts after that one. */
  newestSegment(history: string, after?: SegmentName): Promise<SegmentName | undefined>;
  newestBase(history: string): Promise<BaseManifest | undefined>;
  /** Returns the last gap that a lost object has left in the archived log after this base. */
  lastLoss(history: string, base: Position): Promise<{ index: number; problem: string } | undefined>;
  /**
   * Returns the `runMs` (how long the backup history has been written to) of the segment at this position, or else of
   * the newest base. 0 if neither records it.
   */
  runMsAt(history: string, position: Position): Promise<number>;
  /** True if the segment at this position or the newest base is encrypted. */
  isEncryptedAt(history: string, position: Position): Promise<boolean>;
  /**
   * True unless this base and all segments after it are known to be encrypted to exactly this writer's recipients.
   * False if the writer has no recipients.
   */
  hasOtherRecipients(history: string, base: BaseManifest): Promise<boolean>;
  putSegment(history: string, segment: NewSegment, entries: Uint8Array): Promise<void>;
  /** Starts uploading a base snapshot. Only one base can be in progress at a time. */
  beginBase(history: string, base: NewBase): Promise<void>;
  /** Appends the next chunk of the database file. The writer adds the snapshot's checksum itself. */
  appendBase(chunk: Uint8Array): Promise<void>;
  finishBase(facts: BaseFacts): Promise<BaseManifest>;
  /** Aborts the base that is in progress. Does nothing if there is none. */
  abortBase(): Promise<void>;
  expire(history: string, cutoffMs: number, window?: RetentionWindow): Promise<Expiry>;
  merge(request: MergeRequest): Promise<MergeResult>;
  close(): Promise<void>;
}

export class StoreWriter implements ArchiveWriter {
  readonly #store: ObjectStore;
  readonly #archive: Archive;
  readonly #encrypter: ArchiveEncrypter | undefined;
  readonly #yieldTurn: () => Promise<void>;
  /** The writer ID of the last segment that this object stored, unless it has since seen another writer's segment. */
  #soleWriter: string | undefined;
  #base:
    | { readonly upload: BaseUpload; readonly known: Position & Pick<BaseManifest, "key" | "isEncrypted"> }
    | undefined;

  constructor(
    store: ObjectStore,
    encrypter?: ArchiveEncrypter,
    yieldTurn: () => Promise<void> = () => Promise.resolve(),
  ) {
    this.#store = store;
    this.#archive = new Archive(store);
    this.#encrypter = encrypter;
    this.#yieldTurn = yieldTurn;
  }

  async histories(clusterId: bigint, kind: HistoryKind): Promise<string[]> {
    return (await this.#store.folders(ROOT)).filter((id) => {
      const history = parseHistoryId(id);
      return history?.clusterId === clusterId.toString(16) && history.kind === kind;
    });
  }

  async outlines(unlessOnly?: string): Promise<Outline[]> {
    if (unlessOnly !== undefined && (await this.#store.folders(ROOT)).every((id) => id === unlessOnly)) return [];
    return await readOutlines(this.#archive);
  }

  async putNote(history: string, name: string, note: Note): Promise<void> {
    const key = noteFolder(history) + name;
    await this.#store.put(key, seal({ key, etcdVersion: SERVER_VERSION_TEXT, isEncrypted: false, ...note }));
  }

  async newestSegment(history: string, after?: SegmentName): Promise<SegmentName | undefined> {
    const newest = await this.#archive.newestSegment(history, after);
    if (newest !== undefined && newest.writer !== this.#soleWriter) this.#soleWriter = undefined;
    return newest;
  }

  async newestBase(history: string): Promise<BaseManifest | undefined> {
    const { files } = await this.#archive.baseFiles(history);
    return await this.#archive.firstGoodBase(files.filter(({ key }) => key.endsWith(".manifest")).reverse(), files);
  }

  async lastLoss(history: string, base: Position): Promise<{ index: number; problem: string } | undefined> {
    const coverage = new Coverage();
    for await (const segment of this.#archive.segments(history, base)) {
      coverage.add(segment);
      await this.#yieldTurn();
    }
    if (coverage.losses([base], base.index).length === 0) return undefined;
    // Check again with the current bases: another member may have added a base and applied retention meanwhile.
    const { bases, floor } = await this.#archive.bases(history);
    const firstIndex = Math.max(base.index, floor.index);
    return coverage.losses(bases, firstIndex).findLast(({ index }) => index > firstIndex);
  }

  async runMsAt(history: string, position: Position): Promise<number> {
    return (await this.#headerAt(history, position))?.runMs ?? (await this.newestBase(history))?.runMs ?? 0;
  }

  async isEncryptedAt(history: string, position: Position): Promise<boolean> {
    const headers = await Promise.all([this.#headerAt(history, position), this.newestBase(history)]);
    return headers.some((header) => header?.isEncrypted === true);
  }

  async hasOtherRecipients(history: string, base: BaseManifest): Promise<boolean> {
    const own = this.#encrypter?.recipientsDigest;
    if (own === undefined) return false;
    if (base.recipientsDigest !== own) return true;
    // A process never changes its recipients, so it is enough to check one segment per uploading process: the smallest.
    // Empty segments are skipped, because replay does not read them.
    const samples = new Map<string, StoredSegment>();
    for await (const segment of this.#archive.segments(history, base)) {
      await this.#yieldTurn();
      const shipper = shipperOf(segment);
      if (segment.index <= Math.max(base.index, segment.afterIndex) || base.key.endsWith(`-${shipper}.manifest`))
        continue;
      if (segment.bytes <= (samples.get(shipper)?.bytes ?? segment.bytes)) samples.set(shipper, segment);
    }
    for (const sample of samples.values()) {
      const segments = await orObjectError(this.#archive.readSegments(sample));
      if (segments instanceof VanishedError) return await this.hasOtherRecipients(history, base);
      // A damaged segment also counts as having other recipients: its recipients are unknown, and the damage calls for
      // a new base anyway.
      if (segments instanceof ObjectError || segments.some(({ header }) => header.recipientsDigest !== own))
        return true;
    }
    return false;
  }

  get #encryption(): Pick<Header, "isEncrypted" | "recipientsDigest"> {
    if (this.#encrypter === undefined) return { isEncrypted: false };
    return { isEncrypted: true, recipientsDigest: this.#encrypter.recipientsDigest };
  }

  /** Rejects if this writer has no recipients and the archive is encrypted, so that an omission exposes no data. */
  async #requireSameProtection(): Promise<void> {
    if (this.#encrypter !== undefined) return;
    for (const history of await this.#store.folders(ROOT)) {
      const { files } = await this.#archive.baseFiles(history);
      // A segment can be encrypted before the first base is.
      const newest = await this.#archive.newestSegment(history);
      if (
        files.some(({ key }) => key.endsWith(".age")) ||
        (newest && (await this.#headerAt(history, newest))?.isEncrypted)
      )
        throw new ToolError(
          "the archive is encrypted, and gets no plaintext: set --backup-recipient (for a backup job, --recipient), " +
            "or back up to another URL",
        );
    }
  }

  async #headerAt(history: string, position: Position): Promise<SegmentHeader | undefined> {
    for await (const stored of this.#archive.segments(history, position)) {
      const segments = await orObjectError(this.#archive.readSegments(stored));
      return segments instanceof ObjectError ? undefined : segments.at(-1)?.header;
    }
    return undefined;
  }

  async putSegment(history: string, { name, hashes, ...rest }: NewSegment, entries: Uint8Array): Promise<void> {
    // The check takes several requests, so it is repeated only after another writer has been at work.
    if (name.writer !== this.#soleWriter) await this.#requireSameProtection();
    this.#soleWriter = name.writer;
    eraseLogins(entries);
    const key = segmentKey(history, name);
    const header = { key, etcdVersion: SERVER_VERSION_TEXT, ...this.#encryption, ...rest };
    const compressed = compress(withJsonLine({ hashes }, entries));
    const age = this.#encrypter;
    const payload = age === undefined ? compressed : await throughStream(compressed, (input) => age.encrypt(input));
    await this.#store.put(key, seal(header, payload));
  }

  async beginBase(history: string, base: NewBase): Promise<void> {
    await this.#requireSameProtection();
    const key = `${basePrefix(history, base)}-${base.writer}.manifest`;
    const known = { key, ...this.#encryption, index: base.index, timeMs: base.timeMs };
    const upload = new BaseUpload(await this.#store.upload(snapshotKey(known)), base.databaseBytes, this.#encrypter);
    this.#base = { upload, known };
  }

  async appendBase(chunk: Uint8Array): Promise<void> {
    assert(this.#base !== undefined, "a base was begun");
    await this.#base.upload.append(chunk);
  }

  async finishBase(facts: BaseFacts): Promise<BaseManifest> {
    assert(this.#base !== undefined, "a base was begun");
    const samples = facts.samples && this.#encrypter !== undefined ? withoutContents(facts.samples) : facts.samples;
    const manifest = {
      ...this.#base.known,
      ...facts,
      ...(samples && { samples }),
      ...(await this.#base.upload.finish()),
    };
    this.#base = undefined;
    await this.#store.put(manifest.key, seal(manifest));
    return manifest;
  }

  async abortBase(): Promise<void> {
    const base = this.#base;
    this.#base = undefined;
    await base?.upload.abort();
  }

  expire(history: string, cutoffMs: number, window?: RetentionWindow): Promise<Expiry> {
    return expire(this.#archive, history, cutoffMs, window);
  }

  merge(request: MergeRequest): Promise<MergeResult> {
    return new MergePass(this.#archive, request, this.#yieldTurn).run();
  }

  close(): Promise<void> {
    this.#store.close();
    return Promise.resolve();
  }
}
