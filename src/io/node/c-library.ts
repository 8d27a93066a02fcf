/** Calls functions of the C library that Node does not expose, through the native add-on `ffi-rs`. Linux only. */
import { isSingleExecutable, packageRequire } from "../package-files.ts";

/** An `int`, a `long`, or a pointer to bytes, which the function may overwrite. */
export type CArgument = number | bigint | Buffer;

/** Calls a function that returns an `int`, or a `long` whose value fits one. It blocks the event loop. */
export type CallC = (name: string, ...args: CArgument[]) => { readonly value: number; readonly errnoCode: number };

/** The part of the add-on that we use. The single executable embeds it without its JavaScript wrapper. */
interface Ffi {
  readonly DataType: Readonly<Record<"I32" | "I64" | "U8Array", number>>;
  readonly FFITypeTag: { readonly Array: unknown };
  open(options: { library: string; path: string }): void;
  load(call: object): ReturnType<CallC>;
}

const LIBRARY = "etcd-ts-libc";

/**
 * The add-on for glibc, without the wrapper that chooses one. The wrapper does a blocking reverse DNS lookup for each
 * open socket, so a process that has clients must not load it.
 */
export const GLIBC_ADD_ON: string = `@yuuang/ffi-rs-linux-${process.arch}-gnu`;

/** Returns undefined if the add-on cannot be loaded. */
export function loadCLibrary(addOn = "ffi-rs"): CallC | undefined {
  if (process.platform !== "linux") return undefined;
  try {
    const ffi = packageRequire(import.meta.url)(isSingleExecutable() ? "ffi-rs" : addOn) as Ffi;
    // An empty path selects the symbols already loaded in this process, which works with both glibc and musl.
    ffi.open({ library: LIBRARY, path: "" });
    const { I32, I64, U8Array } = ffi.DataType;
    const typeOf = (arg: CArgument): unknown => {
      if (typeof arg === "object") return { ffiTypeTag: ffi.FFITypeTag.Array, type: U8Array, length: arg.length };
      return typeof arg === "number" ? I32 : I64;
    };
    return (funcName, ...args) =>
      ffi.load({
        library: LIBRARY,
        funcName,
        retType: I32,
        paramsType: args.map(typeOf),
        paramsValue: args.map((arg) => (typeof arg === "bigint" ? Number(arg) : arg)),
        errno: true,
        freeResultMemory: false,
      });
  } catch {
    return undefined;
  }
}
