/** The operations that an archive needs from a directory or a bucket. Keys are relative to the archive's URL. */

export interface StoredObject {
  readonly key: string;
  readonly bytes: number;
}

/** In a store with versioning. */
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
  /** The sorted names of the folders directly in `folder`, which is empty or ends with a slash. */
  folders(folder: string): Promise<string[]>;
  /** All objects at any depth below `folder` whose keys sort after `after`, in key order. */
  list(folder: string, after?: string): AsyncIterable<StoredObject>;
  /** Returns fewer than `length` bytes only at the end of the object. */
  read(key: string, offset: number, length: number): Promise<Uint8Array>;
  /** Atomic and durable. A put that rejects may still have taken effect. */
  put(key: string, bytes: Uint8Array): Promise<void>;
  upload(key: string): Promise<Upload>;
  /** Succeeds if the object does not exist. */
  remove(key: string): Promise<void>;
  /** For stores, such as SeaweedFS, in which a folder outlasts its objects. Does nothing if one is left in it. */
  removeEmptyFolder?(folder: string): Promise<void>;
  close(): void;
}

/** Ends the name of a file that the directory store has not finished writing. */
export const PARTIAL_SUFFIX = ".partial";

/** Maps `items` in order, running ahead by at most 32 objects or 16 MiB to hide the store's latency. */
export async function* prefetched<Item extends { readonly bytes: number }, Result>(
  items: AsyncIterable<Item> | Iterable<Item>,
  fetch: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: { readonly bytes: number; readonly result: Promise<Result> }[] = [];
  let bytes = 0;
  for await (const item of items) {
    const result = fetch(item);
    // A failure is reported when its turn comes.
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
