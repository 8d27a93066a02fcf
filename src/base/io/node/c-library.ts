/** Calls functions of the C library that Node does not expose, through the native add-on of `ffi-rs`. */
import { reasonOf } from "../../errors/failure-reason.ts";
import { isSingleExecutable, packageRequire } from "../package-files.ts";
import { errnoName } from "./file-error.ts";

/** An `int`, a 64-bit integer, or a pointer to bytes, which the function may overwrite. */
export type CArgument = number | bigint | Buffer;

/** What a function returned: an `int`, or a `long` whose value fits one. */
export interface CResult {
  readonly value: number;
  /** The errno name, if the value is negative. */
  readonly code: string | undefined;
}

/** The part of the add-on that we use. */
interface Ffi {
  readonly DataType: Readonly<Record<"I32" | "I64" | "U8Array", number>>;
  readonly FFITypeTag: { readonly Array: unknown };
  open(options: { library: string; path: string }): void;
  load(call: object): unknown;
}

const LIBRARY = "etcd-ts-libc";
const TARGET = `${process.platform}-${process.arch}`;

let loaded: Ffi | undefined;

/** Calls a function on this thread. Throws if the add-on cannot be loaded or the function does not exist. */
export function callCSync(name: string, ...args: CArgument[]): CResult {
  return resultOf(call(name, args, false));
}

/** Like {@link callCSync}, but in the thread pool. The caller must keep the buffers alive until the call returns. */
export async function callC(name: string, ...args: CArgument[]): Promise<CResult> {
  return resultOf(await call(name, args, true));
}

function call(funcName: string, args: readonly CArgument[], runInNewThread: boolean): unknown {
  if (loaded === undefined) {
    loaded = loadAddOn();
    // An empty path selects the symbols already loaded in this process, which works with every C library.
    loaded.open({ library: LIBRARY, path: "" });
  }
  const { I32, I64, U8Array } = loaded.DataType;
  const ffiTypeTag = loaded.FFITypeTag.Array;
  const typeOf = (arg: CArgument): unknown => {
    if (typeof arg === "object") return { ffiTypeTag, type: U8Array, length: arg.length };
    return typeof arg === "number" ? I32 : I64;
  };
  return loaded.load({
    library: LIBRARY,
    funcName,
    retType: I32,
    paramsType: args.map(typeOf),
    paramsValue: args.map((arg) => (typeof arg === "bigint" ? Number(arg) : arg)),
    errno: true,
    runInNewThread,
    freeResultMemory: false,
  });
}

function resultOf(returned: unknown): CResult {
  const { value, errnoCode } = returned as { value: number; errnoCode: number };
  return { value, code: value < 0 ? errnoName(errnoCode) : undefined };
}

/**
 * Loads the add-on without the wrapper of `ffi-rs`. To tell glibc from musl, the wrapper takes a process report, which
 * costs 10 ms of CPU and does a blocking reverse DNS lookup for each open socket.
 */
function loadAddOn(): Ffi {
  const require = packageRequire(import.meta.url);
  // The executable embeds the add-on in place of the wrapper.
  if (isSingleExecutable()) return require("ffi-rs") as Ffi;
  let failure: unknown;
  for (const abi of TARGET.startsWith("linux") ? ["-gnu", "-musl", "-gnueabihf"] : [""]) {
    try {
      const besideWrapper = packageRequire((require as NodeJS.Require).resolve("ffi-rs")) as NodeJS.Require;
      const path = besideWrapper.resolve(`@yuuang/ffi-rs-${TARGET}${abi}`);
      const addOn = require(path) as Ffi;
      // Keep it loaded. Node unloads an add-on with the last worker thread that uses it, and this one then crashes.
      addOn.open({ library: `${LIBRARY}-add-on`, path });
      return addOn;
    } catch (error) {
      failure ??= error;
    }
  }
  const reason = reasonOf(failure).split("\n")[0];
  throw new Error(`cannot load the add-on of the package ffi-rs for ${TARGET}: ${reason}`, { cause: failure });
}
