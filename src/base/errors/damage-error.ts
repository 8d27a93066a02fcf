/** A file holds other bytes than were written to it. The storage layer throws subclasses; callers decide by field. */

export type DamagedPart = "database" | "wal";

export interface ByteRange {
  readonly position: number;
  readonly length: number;
}

export interface DamagePlace {
  readonly part: DamagedPart;
  readonly path: string;
  /** Byte offset in the file. Negative if the damage has no single place. */
  readonly offset: number;
  readonly reason: string;
  /** Set if no byte is known to be wrong, but the disk could not read these. That may pass. */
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

/** The damage that an error goes back to, through its causes. */
export function damageOf(error: unknown): DamageError | undefined {
  if (error instanceof DamageError) return error;
  return error instanceof Error ? damageOf(error.cause) : undefined;
}
