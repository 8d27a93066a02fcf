/**
 * The interface to the storage of a backup archive: a directory, an S3 bucket or an Azure container. Keys are relative
 * to the archive's URL.
 */

export interface StoredObject {
  readonly key: string;
  readonly bytes: number;
}

/** One version of an object, in a store with versioning. */
export interface ObjectVersion {
  readonly key: string;
  readonly versionId: string;
}

/** An object that is written in parts and becomes visible only when it is complete. */
export interface Upload {
  /** All parts but the last must have the same size, at least 5 MiB. */
  addPart(bytes: Uint8Array): Promise<void>;
  complete(): Promise<void>;
  abort(): Promise<void>;
}

/** Every method rejects with a ToolError that names the object and contains no credentials. */
export interface ObjectStore {
  /** Returns the sorted names of the direct subfolders of `folder`. `folder` must be "" or end with a slash. */
  folders(folder: string): Promise<string[]>;
  /** Yields, in key order, all objects at any depth below `folder` whose keys sort after `after`. */
  list(folder: string, after?: string): AsyncIterable<StoredObject>;
  /** Reads a byte range. Returns fewer than `length` bytes only at the end of the object. */
  read(key: string, offset: number, length: number): Promise<Uint8Array>;
  /** Writes an object atomically and durably. A put that rejects may still have taken effect. */
  put(key: string, bytes: Uint8Array): Promise<void>;
  upload(key: string): Promise<Upload>;
  /** Removes an object. Also succeeds if the object does not exist. */
  remove(key: string): Promise<void>;
  /**
   * Removes a folder, in stores such as SeaweedFS that keep a folder after its objects are deleted. Does nothing if the
   * folder still contains an object.
   */
  removeEmptyFolder?(folder: string): Promise<void>;
  close(): void;
}

/** The suffix of a file that the directory store has not finished writing. */
export const PARTIAL_SUFFIX = ".partial";

/** Yields `fetch(item)` for each item in order, prefetching up to 32 objects or 16 MiB to hide the store's latency. */
export async function* prefetched<Item extends { readonly bytes: number }, Result>(
  items: AsyncIterable<Item> | Iterable<Item>,
  fetch: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: { readonly bytes: number; readonly result: Promise<Result> }[] = [];
  let bytes = 0;
  for await (const item of items) {
    const result = fetch(item);
    // Avoid an unhandled rejection. The error is thrown when this result is due to be yielded.
    result.catch(() => undefined);
    running.push({ bytes: item.bytes, result });
    bytes += item.bytes;
    while (running.length >= 32 || bytes >= 16 << 20) {
      const oldest = running.shift()!;
      bytes -= oldest.bytes;
      yield await oldest.result;
    }
  }
  for (const { result } of running) yield await result;
}
