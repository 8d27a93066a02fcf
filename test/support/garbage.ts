/** Runs V8's garbage collector on demand. */
import { getHeapSpaceStatistics, queryObjects, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const gc = runInNewContext("gc") as (options?: { type: "minor" }) => void;

/** Runs a full garbage collection. */
export function collectGarbage(): void {
  gc();
}

/** The bytes in use on the heap and in array buffers, after garbage collection. */
export function liveBytes(): number {
  collectGarbage();
  // By the second collection, the buffers that the first one found dead have been freed.
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** The number of live instances of a class. */
export function instancesOf(kind: { readonly prototype: object }): number {
  return queryObjects(kind as () => void, { format: "count" });
}

function oldBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === "old_space")!.space_used_size;
}

const ROUNDS = 20;

/**
 * The average bytes that a round promotes to V8's old generation. Existing objects are promoted first, as in a program
 * that has run for a while.
 */
export async function promotedBytes(round: () => unknown): Promise<number> {
  await round();
  gc();
  gc();
  let promoted = 0;
  for (let i = 0; i < ROUNDS; i++) {
    const before = oldBytes();
    await round();
    gc({ type: "minor" });
    // The old generation shrinks if a full collection ran meanwhile.
    promoted += Math.max(0, oldBytes() - before);
  }
  return promoted / ROUNDS;
}
