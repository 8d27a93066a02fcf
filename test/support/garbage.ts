/** Runs V8's garbage collector on demand. */
import { getHeapSpaceStatistics, queryObjects, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const gc = runInNewContext("gc") as (options?: { type: "minor" }) => void;

/** Of the whole heap. */
export function collectGarbage(): void {
  gc();
}

/** Of the heap and of array buffers, without garbage. */
export function liveBytes(): number {
  collectGarbage();
  // Buffers that the first one found are given back by now.
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** How many objects of a class are no garbage. */
export function instancesOf(kind: { readonly prototype: object }): number {
  return queryObjects(kind as () => void, { format: "count" });
}

function oldBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === "old_space")!.space_used_size;
}

const ROUNDS = 20;

/**
 * Bytes that a round leaves in V8's old generation, on average. What exists before is made old first, as in a program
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
    // Less than before: the whole heap was collected.
    promoted += Math.max(0, oldBytes() - before);
  }
  return promoted / ROUNDS;
}
