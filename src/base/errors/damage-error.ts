/**
 * The error for a corrupt file, whose contents differ from what was written. The storage layer throws subclasses of it,
 * and callers inspect its fields.
 */

export type DamagedPart = "database" | "wal";

export interface ByteRange {
  readonly position: number;
  readonly length: number;
}

export interface DamagePlace {
  readonly part: DamagedPart;
  readonly path: string;
  /** The byte offset in the file. Negative if the damage has no single location. */
  readonly offset: number;
  readonly reason: string;
  /** Set if the disk failed to read this range, but no byte is known to be wrong. Such a failure may be transient. */
  readonly failedRead?: ByteRange | undefined;
}

export class DamageError extends Error implements DamagePlace {
  override readonly name: string = "DamageError";
  readonly part: DamagedPart;
  readonly path: string;
  readonly offset: number;
  readonly reason: string;
  readonly failedRead: ByteRange | undefined;

  constructor(message: string, place: DamagePlace) {
    super(message);
    this.part = place.part;
    this.path = place.path;
    this.offset = place.offset;
    this.reason = place.reason;
    this.failedRead = place.failedRead;
  }
}

/** Returns the DamageError in an error's chain of causes, if there is one. */
export function damageOf(error: unknown): DamageError | undefined {
  if (error instanceof DamageError) return error;
  return error instanceof Error ? damageOf(error.cause) : undefined;
}

/** Removes the names of damaged database entries, such as a user's, from a text for a page that needs no login. */
export function withoutEntryNames(text: string): string {
  return text.replace(/entry "(?:[^"\\]|\\.)*" cannot be read[^;]*/g, "an entry cannot be read");
}
