/** Reads that are the same for every source. */
import { EtcdError } from "../../client/errors.ts";
import { type KeySpan, keySpan } from "./key-span.ts";
import type { EntriesOptions, Entry, ReadOptions, Source } from "./source.ts";

export interface ScanOptions extends ReadOptions {
  /** Called now and then with the number of keys read so far. */
  readonly onProgress?: ((keys: number) => void) | undefined;
}

const PROGRESS_KEYS = 1000;

/** A function to call for each key that was read. */
export function progressCounter({ onProgress }: ScanOptions): () => void {
  let keys = 0;
  return () => {
    if (++keys % PROGRESS_KEYS === 0) onProgress?.(keys);
  };
}

/** The entries of several spans, with progress. Give a revision to read them all at the same one. */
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
export async function unless<T>(kind: EtcdError["kind"], read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof EtcdError && error.kind === kind) return undefined;
    throw error;
  }
}
