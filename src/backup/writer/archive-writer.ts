/**
 * Everything that a writer does to an archive. Arguments and results are plain data, so that a member can call it in
 * a worker (`worker-writer.ts`), away from its event loop.
 */
import type { Encrypter } from "age-encryption";
import { assert } from "../../base/assert.ts";
import type { KeyValueHash } from "../../core/mvcc/hash.ts";
import { SERVER_VERSION_TEXT } from "../../core/version/server-version.ts";
import { Archive, orObjectError } from "../archive/archive.ts";
import {
  type BaseManifest,
  ObjectError,
  type SegmentHeader,
  seal,
  snapshotKey,
  withJsonLine,
} from "../archive/envelope.ts";
import {
  basePrefix,
  type HistoryKind,
  logFolder,
  type Position,
  parseHistoryId,
  parseSegmentKey,
  ROOT,
  type SegmentName,
  segmentKey,
} from "../archive/object-names.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { BaseUpload, compress } from "./base-upload.ts";
import { type Expiry, expire } from "./retention.ts";

export interface NewSegment extends Pick<SegmentHeader, "previousAnchor" | "minLeaseTtlSeconds" | "marks"> {
  readonly name: SegmentName;
  readonly hashes: readonly KeyValueHash[];
}

export interface NewBase extends Position {
  readonly writer: string;
  readonly databaseBytes: number;
}

/** The writer takes over the memory of every byte array that it is given. */
export interface ArchiveWriter {
  /** Oldest first. */
  histories(clusterId: bigint, kind: HistoryKind): Promise<string[]>;
  /** The last segment in key order; with `after`, only if it sorts after that one. */
  newestSegment(history: string, after?: SegmentName): Promise<SegmentName | undefined>;
  newestBase(history: string): Promise<BaseManifest | undefined>;
  putSegment(history: string, segment: NewSegment, entries: Uint8Array): Promise<void>;
  /** One base is written at a time. */
  beginBase(history: string, base: NewBase): Promise<void>;
  /** Takes the next chunk of the database file. The snapshot's checksum is added by the writer. */
  appendBase(chunk: Uint8Array): Promise<void>;
  finishBase(facts: Pick<BaseManifest, "revision" | "anchor" | "etcdVersion">): Promise<BaseManifest>;
  /** Does nothing unless a base is unfinished. */
  abortBase(): Promise<void>;
  expire(history: string, cutoffMs: number): Promise<Expiry>;
  close(): Promise<void>;
}

export class StoreWriter implements ArchiveWriter {
  readonly #store: ObjectStore;
  readonly #archive: Archive;
  readonly #encrypter: Encrypter | undefined;
  #base:
    | { readonly upload: BaseUpload; readonly known: Position & Pick<BaseManifest, "key" | "isEncrypted"> }
    | undefined;

  constructor(store: ObjectStore, encrypter?: Encrypter) {
    this.#store = store;
    this.#archive = new Archive(store);
    this.#encrypter = encrypter;
    this.#base = undefined;
  }

  async histories(clusterId: bigint, kind: HistoryKind): Promise<string[]> {
    return (await this.#store.folders(ROOT)).filter((id) => {
      const history = parseHistoryId(id);
      return history?.clusterId === clusterId.toString(16) && history.kind === kind;
    });
  }

  async newestSegment(history: string, after?: SegmentName): Promise<SegmentName | undefined> {
    const log = logFolder(history);
    if (after !== undefined) return await this.#lastIn(history, log, segmentKey(history, after));
    for (const outer of (await this.#store.folders(log)).reverse()) {
      for (const inner of (await this.#store.folders(`${log}${outer}/`)).reverse()) {
        const last = await this.#lastIn(history, `${log}${outer}/${inner}/`);
        if (last !== undefined) return last;
      }
    }
    return undefined;
  }

  async #lastIn(history: string, folder: string, after?: string): Promise<SegmentName | undefined> {
    let last: SegmentName | undefined;
    for await (const { key } of this.#store.list(folder, after)) last = parseSegmentKey(history, key) ?? last;
    return last;
  }

  async newestBase(history: string): Promise<BaseManifest | undefined> {
    const { files } = await this.#archive.baseFiles(history);
    for (const file of files.filter(({ key }) => key.endsWith(".manifest")).reverse()) {
      const base = await orObjectError(this.#archive.readManifest(file, files));
      if (!(base instanceof ObjectError)) return base;
    }
    return undefined;
  }

  async putSegment(history: string, { name, hashes, ...rest }: NewSegment, entries: Uint8Array): Promise<void> {
    const key = segmentKey(history, name);
    const header = { key, etcdVersion: SERVER_VERSION_TEXT, isEncrypted: this.#encrypter !== undefined, ...rest };
    const compressed = compress(withJsonLine({ hashes }, entries));
    await this.#store.put(key, seal(header, (await this.#encrypter?.encrypt(compressed)) ?? compressed));
  }

  async beginBase(history: string, base: NewBase): Promise<void> {
    const key = `${basePrefix(history, base)}-${base.writer}.manifest`;
    const known = { key, isEncrypted: this.#encrypter !== undefined, index: base.index, timeMs: base.timeMs };
    const upload = new BaseUpload(await this.#store.upload(snapshotKey(known)), base.databaseBytes, this.#encrypter);
    this.#base = { upload, known };
  }

  async appendBase(chunk: Uint8Array): Promise<void> {
    assert(this.#base !== undefined, "a base was begun");
    await this.#base.upload.append(chunk);
  }

  async finishBase(facts: Pick<BaseManifest, "revision" | "anchor" | "etcdVersion">): Promise<BaseManifest> {
    assert(this.#base !== undefined, "a base was begun");
    const manifest = { ...this.#base.known, ...facts, ...(await this.#base.upload.finish()) };
    this.#base = undefined;
    await this.#store.put(manifest.key, seal(manifest));
    return manifest;
  }

  async abortBase(): Promise<void> {
    const base = this.#base;
    this.#base = undefined;
    await base?.upload.abort();
  }

  expire(history: string, cutoffMs: number): Promise<Expiry> {
    return expire(this.#archive, history, cutoffMs);
  }

  close(): Promise<void> {
    this.#store.close();
    return Promise.resolve();
  }
}
