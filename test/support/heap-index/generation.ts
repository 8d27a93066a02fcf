/**
 * The history of a key, as `key-entry.ts` stores it: closed generations, and arrays that alternate the main and sub
 * part of each revision.
 */

/**
 * When push() outgrows an array, V8 reserves space for 17 more numbers: too much for the few revisions that most keys
 * have.
 */
const COPIED_NUMBERS_MAX = 16;

/** A closed generation: main and sub of each revision in turn, the last one the tombstone. */
export class Generation {
  /** Main revision of the first put; 0 when it was compacted before a restart. */
  readonly created: number;
  /** Versions counted including the tombstone and those compacted away. */
  readonly version: number;
  readonly revisions: number[];

  constructor(created: number, version: number, revisions: number[]) {
    this.created = created;
    this.version = version;
    this.revisions = revisions;
  }

  /** Whether any part of the generation survives a compaction at the revision. */
  outlasts(atRevision: number): boolean {
    return tombstoneMain(this) >= atRevision;
  }
}

/** The older part of a very long generation. Instead of a tombstone, it ends with the first put of the next part. */
export class GenerationPart extends Generation {
  override outlasts(atRevision: number): boolean {
    return tombstoneMain(this) > atRevision;
  }
}

/** Appends a revision. Short arrays are copied to their exact length, longer ones grow in place. */
export function withRevision(revisions: number[], main: number, sub: number): number[] {
  const { length } = revisions;
  if (length >= COPIED_NUMBERS_MAX) {
    revisions.push(main, sub);
    return revisions;
  }
  // oxlint-disable-next-line unicorn/no-new-array -- room for exactly so many
  const all = new Array<number>(length + 2);
  for (let i = 0; i < length; i++) all[i] = revisions[i]!;
  all[length] = main;
  all[length + 1] = sub;
  return all;
}

/**
 * Removes the first `count` revisions in place. Copies for a million keys would all survive V8's scavenges, which then
 * take 30 ms each.
 */
export function dropFirst(revisions: number[], count: number): void {
  if (count <= 0) return;
  const length = revisions.length - 2 * count;
  for (let i = 0; i < length; i++) revisions[i] = revisions[i + 2 * count]!;
  revisions.length = length;
}

export function tombstoneMain(generation: Generation): number {
  return generation.revisions[generation.revisions.length - 2]!;
}

/**
 * Binary search for the first generation that passes; all later ones must pass too. Returns the array's length if none
 * does.
 */
export function firstOf(generations: readonly Generation[], passes: (generation: Generation) => boolean): number {
  let low = 0;
  let high = generations.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(generations[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Position of the newest (main, sub) pair with main at or below the revision, -1 when all are above. */
export function lastAtOrBefore(revisions: readonly number[], atRevision: number): number {
  let low = 0;
  let high = revisions.length / 2;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (revisions[2 * middle]! <= atRevision) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

export function hasRevision(revisions: readonly number[], main: number, sub: number): boolean {
  for (let i = lastAtOrBefore(revisions, main); i >= 0 && revisions[2 * i] === main; i--) {
    if (revisions[2 * i + 1] === sub) return true;
  }
  return false;
}
