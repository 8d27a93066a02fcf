/**
 * Node's real global object. Jest runs a test and its imports in a VM context with different globals: their timers may
 * be fake from the start, and their `process` returns Jest's versions of the built-in modules.
 */
import { runInThisContext } from "node:vm";

export const realGlobal: typeof globalThis = runInThisContext("globalThis") as typeof globalThis;
