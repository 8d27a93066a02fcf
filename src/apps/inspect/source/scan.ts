/**
 * Read functions that work on any source. A source (source.ts) is a live cluster, a snapshot file, a stopped data
 * directory or a backup archive. A span is a range of keys.
 */
import { EtcdError } from "../../../client/errors.ts";
import { type KeySpan, keySpan } from "./key-span.ts";
import type { EntriesOptions, Entry, ReadOptions, Source } from "./source.ts";

export interface ScanOptions extends ReadOptions {
  /** Called periodically with the number of keys read so far. */
  readonly onProgress?: ((keys: number) => void) | undefined;
}

const PROGRESS_KEYS = 1000;

/** Returns a function to call once per key read. That function reports progress every `PROGRESS_KEYS` keys. */
export function progressCounter({ onProgress }: ScanOptions): () => void {
  let keys = 0;
  return () => {
    if (++keys % PROGRESS_KEYS === 0) onProgress?.(keys);
  };
}

/**
 * Yields the entries of several spans, and reports progress. Pass a revision to read all spans at the same revision.
 */
export async function* scan(
  source: Source,
  spans: readonly KeySpan[],
  options: ScanOptions & EntriesOptions,
): AsyncGenerator<Entry, undefined> {
  const count = progressCounter(options);
  for (const span of spans) {
    for await (const entry of source.entries(span, options)) {
      count();
      yield entry;
    }
  }
  return undefined;
}

export async function readKey(source: Source, key: Uint8Array, options: ReadOptions = {}): Promise<Entry | undefined> {
  for await (const entry of source.entries(keySpan(key), { ...options, limit: 1 })) return entry;
  return undefined;
}

/** Resolves to undefined if the read fails with this kind of error. */
export async function undefinedOnError<T>(kind: EtcdError["kind"], read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof EtcdError && error.kind === kind) return undefined;
    throw error;
  }
}
