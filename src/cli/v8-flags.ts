/**
 * The flags of V8 that the server and the proxies change for their process. docs/internals/tuning.md has the reasons.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { garbageBytes, semiSpaceBytesMax } from "../server/config/memory-budget.ts";

/** Node 20's. Later versions have other flags, and complain of this one. */
const HAS_INTERRUPT_BUDGET = process.versions.v8.startsWith("11.3.");
/** Bytecode that a function runs between two looks at whether to optimize it. */
const USUAL_INTERRUPT_BUDGET = 67_584;
const USUAL_GROWTH_FACTOR = 2;

let growthFactor = USUAL_GROWTH_FACTOR;

/** Without a quick optimizing compiler, the many small functions of a request stay slow for thousands of calls. */
export function optimizeSooner(): void {
  if (HAS_INTERRUPT_BUDGET) setFlagsFromString(`--interrupt-budget=${USUAL_INTERRUPT_BUDGET / 2}`);
}

/**
 * V8 collects the whole heap when it, with the buffers outside of it, has grown by a share of what lived last time. Of
 * a small heap that is little: puts of 4 KiB had a collection every 200 ms. To be called anew as the heap grows.
 */
export function paceCollections(memoryBytes: number): void {
  const heapBytes = getHeapStatistics().used_heap_size;
  setFlagsFromString(`--heap-growing-percent=${Math.ceil((garbageBytes(memoryBytes, heapBytes) / heapBytes) * 100)}`);
}

/**
 * Under lasting load V8 doubles its young generation again and again, on Node 26 to 64 MiB. That limit is fixed when
 * Node starts, but the growth can be stopped. To be called regularly.
 */
export function limitYoungGeneration(): void {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  if (young === undefined) return;
  const semiSpaceBytes = young.space_used_size + young.space_available_size;
  const mayGrow = semiSpaceBytes * USUAL_GROWTH_FACTOR <= semiSpaceBytesMax(getHeapStatistics().used_heap_size);
  setGrowthFactor(mayGrow ? USUAL_GROWTH_FACTOR : 1);
}

function setGrowthFactor(factor: number): void {
  if (factor !== growthFactor) setFlagsFromString(`--semi-space-growth-factor=${factor}`);
  growthFactor = factor;
}

/** For the build: V8 takes only compiled code that was stored under the flags of a start (ADR 0041). */
export function restoreFlags(): void {
  if (HAS_INTERRUPT_BUDGET) setFlagsFromString(`--interrupt-budget=${USUAL_INTERRUPT_BUDGET}`);
  setFlagsFromString("--heap-growing-percent=0");
  setFlagsFromString(`--semi-space-growth-factor=${USUAL_GROWTH_FACTOR}`);
}
