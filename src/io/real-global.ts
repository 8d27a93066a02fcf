/**
 * The globals that Node itself has made. Jest runs a test, and what it requires, in a context with others: their timers
 * may be fake from the beginning, and the modules that their `process` gives are Jest's.
 */
import { runInThisContext } from "node:vm";

export const realGlobal: typeof globalThis = runInThisContext("globalThis") as typeof globalThis;
