/** The V8 flags that the server and the proxies set at run time. docs/internals/tuning.md has the reasons. */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { garbageBytes, semiSpaceBytesMax } from "../etcd/member/config/memory-budget.ts";

const DEFAULT_GROWTH_FACTOR = 2;
/** V8's optimizing compilers, except those that Node's command line turns off. */
const COMPILERS: readonly string[] = ["turbofan", "maglev"].filter(
  (name) => !process.execArgv.includes(`--no-${name}`),
);

let growthFactor = DEFAULT_GROWTH_FACTOR;

/**
 * Stops or resumes the optimization of functions. Code that is already optimized stays in use, and a function that
 * became hot during the pause is optimized after it.
 */
export function pauseOptimizer(isPaused: boolean): void {
  for (const name of COMPILERS) setFlagsFromString(isPaused ? `--no-${name}` : `--${name}`);
}

/**
 * Makes full garbage collections less frequent on a small heap. V8 starts one when the heap, including external
 * buffers, has grown by a percentage of what survived the last one. For a small heap that is very little: 4 KiB puts
 * caused a collection every 200 ms. Call this again as the heap grows.
 */
export function paceCollections(memoryBytes: number): void {
  const heapBytes = getHeapStatistics().used_heap_size;
  setFlagsFromString(`--heap-growing-percent=${Math.ceil((garbageBytes(memoryBytes, heapBytes) / heapBytes) * 100)}`);
}

/**
 * Caps the growth of V8's young generation. Under sustained load V8 keeps doubling it, up to 64 MiB. That
 * maximum is fixed when Node starts, but the growth factor can be set to 1. Call this regularly.
 */
export function limitYoungGeneration(scavengesPerSecond: number): void {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  if (young === undefined) return;
  const semiSpaceBytes = young.space_used_size + young.space_available_size;
  const heap = { usedBytes: getHeapStatistics().used_heap_size, bytesPerSecond: scavengesPerSecond * semiSpaceBytes };
  const mayGrow = semiSpaceBytes * DEFAULT_GROWTH_FACTOR <= semiSpaceBytesMax(heap);
  setGrowthFactor(mayGrow ? DEFAULT_GROWTH_FACTOR : 1);
}

function setGrowthFactor(factor: number): void {
  if (factor !== growthFactor) setFlagsFromString(`--semi-space-growth-factor=${factor}`);
  growthFactor = factor;
}

/** Otherwise each scavenge empties the pools of `SpareMemory`, whose buffers then wait for a full collection. */
export function keepWeakPools(): void {
  setFlagsFromString("--no-handle-weak-ref-weakly-in-minor-gc");
}

/**
 * Resets the flags to V8's defaults, before the build stores V8's code cache. V8 accepts cached code only if it was
 * stored under the same flags that a starting process has (ADR 0041).
 */
export function restoreFlags(): void {
  setFlagsFromString("--heap-growing-percent=0");
  setFlagsFromString("--handle-weak-ref-weakly-in-minor-gc");
  setFlagsFromString(`--semi-space-growth-factor=${DEFAULT_GROWTH_FACTOR}`);
}
