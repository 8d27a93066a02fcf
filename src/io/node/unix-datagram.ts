/** Sends to a Unix datagram socket, which Node cannot do. It calls the C library through `ffi-rs`. Linux only. */
import { getSystemErrorName } from "node:util";
import { FileError } from "../file-system.ts";
import { packageRequire } from "../package-files.ts";

/**
 * Sends one datagram. `address` is a path, or `@` followed by an abstract socket name. Throws FileError, with EAGAIN if
 * the receiver's queue is full.
 */
export type SendDatagram = (address: string, message: Uint8Array) => void;

/**
 * The part of the `ffi-rs` native add-on that we use. The single executable embeds the add-on without its JavaScript
 * wrapper.
 */
interface Ffi {
  readonly DataType: Readonly<Record<"I32" | "I64" | "U8Array", number>>;
  readonly FFITypeTag: { readonly Array: unknown };
  open(options: { library: string; path: string }): void;
  load(call: object): { value: number; errnoCode: number };
}

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
/** The maximum length of a socket address: the size of `sun_path` in `sockaddr_un`. */
const ADDRESS_BYTES_MAX = 108;
const LIBRARY = "etcd-ts-libc";

/** Returns the send function, or undefined if the native add-on cannot be loaded. */
export function loadDatagramSender(): SendDatagram | undefined {
  if (process.platform !== "linux") return undefined;
  try {
    const ffi = packageRequire(import.meta.url)("ffi-rs") as Ffi;
    // An empty path selects the symbols already loaded in this process, which works with both glibc and musl.
    ffi.open({ library: LIBRARY, path: "" });
    return (address, message) => send(ffi, address, message);
  } catch {
    return undefined;
  }
}

function send(ffi: Ffi, address: string, message: Uint8Array): void {
  const { I32, I64, U8Array } = ffi.DataType;
  const buffer = ({ length }: Uint8Array): object => ({ ffiTypeTag: ffi.FFITypeTag.Array, type: U8Array, length });
  const call = (funcName: string, retType: number, paramsType: unknown[], paramsValue: unknown[]): number => {
    const signature = { library: LIBRARY, funcName, retType, paramsType, errno: true, freeResultMemory: false };
    const { value, errnoCode } = ffi.load({ ...signature, paramsValue });
    if (value < 0) throw new FileError(funcName, address, getSystemErrorName(-errnoCode));
    return value;
  };
  const target = socketAddress(address);
  const fd = call("socket", I32, [I32, I32, I32], [AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0]);
  try {
    call("connect", I32, [I32, buffer(target), I32], [fd, target, target.length]);
    call("write", I64, [I32, buffer(message), I64], [fd, Buffer.from(message), message.length]);
  } finally {
    call("close", I32, [I32], [fd]);
  }
}

/** Builds a `sockaddr_un` without padding, because trailing zeros would be part of an abstract socket name. */
function socketAddress(address: string): Buffer {
  const name = Buffer.from(address.replace(/^@/, "\0"));
  if (name.length > ADDRESS_BYTES_MAX) throw new FileError("connect", address, "ENAMETOOLONG");
  return Buffer.concat([new Uint8Array(Uint16Array.of(AF_UNIX).buffer), name]);
}
