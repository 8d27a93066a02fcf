/** Sends to a Unix datagram socket, which Node cannot do. It calls the C library through `ffi-rs`. Linux only. */
import { FileError } from "../file-system.ts";
import { type CArgument, callCSync } from "./c-library.ts";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
/** The maximum length of a socket address: the size of `sun_path` in `sockaddr_un`. */
const ADDRESS_BYTES_MAX = 108;

/**
 * Sends one datagram. `address` is a path, or `@` followed by an abstract socket name. Throws FileError, with EAGAIN if
 * the receiver's queue is full.
 */
export function sendDatagram(address: string, message: Uint8Array): void {
  const call = (funcName: string, ...args: CArgument[]): number => {
    const { value, code } = callCSync(funcName, ...args);
    if (code !== undefined) throw new FileError(funcName, address, code);
    return value;
  };
  const target = socketAddress(address);
  const fd = call("socket", AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  try {
    call("connect", fd, target, target.length);
    call("write", fd, Buffer.from(message), BigInt(message.length));
  } finally {
    call("close", fd);
  }
}

/** Builds a `sockaddr_un` without padding, because trailing zeros would be part of an abstract socket name. */
function socketAddress(address: string): Buffer {
  const name = Buffer.from(address.replace(/^@/, "\0"));
  if (name.length > ADDRESS_BYTES_MAX) throw new FileError("connect", address, "ENAMETOOLONG");
  return Buffer.concat([new Uint8Array(Uint16Array.of(AF_UNIX).buffer), name]);
}
