/**
 * Node's native functions, declared here because the pure layers are compiled without Node's types. The console's page
 * loads this file in a browser, where it can use only the two that may be undefined.
 */
const platform = globalThis as unknown as {
  readonly process: { readonly platform: string; getBuiltinModule(name: "node:crypto"): Crypto };
  readonly Buffer: {
    allocUnsafeSlow(size: number): { readonly buffer: ArrayBuffer };
    from(text: string, encoding: "base64"): Uint8Array;
    readonly compare: BytesOrder;
    readonly prototype: {
      readonly latin1Slice: TextOfBytes;
      readonly latin1Write: TextWrite;
      readonly base64Slice: TextOfBytes;
    };
  };
};

interface Crypto {
  hash(algorithm: "sha1", message: Uint8Array, encoding: "hex"): string;
}

type BytesOrder = (a: Uint8Array, b: Uint8Array) => number;

/** A Buffer method that converts the bytes of `this` in [start, end) to a string. */
type TextOfBytes = (this: Uint8Array, start: number, end: number) => string;

type TextWrite = (this: Uint8Array, text: string, at: number, length: number) => number;

/**
 * Allocates an uninitialized ArrayBuffer. The caller must overwrite every byte that it exposes. Zeroing a megabyte
 * would take a tenth of the time needed to serve a range response of that size.
 */
export function uninitializedBuffer(size: number): ArrayBuffer {
  return platform.Buffer.allocUnsafeSlow(size).buffer;
}

/** Buffer.compare: compares the bytes with memcmp, and then the lengths. */
export const nativeCompare: BytesOrder | undefined = platform.Buffer?.compare;

/** Converts bytes to a string with one character per byte. */
export const latin1Slice: TextOfBytes | undefined = platform.Buffer?.prototype.latin1Slice;

/** The inverse of {@link latin1Slice}. */
export const latin1Write: TextWrite = platform.Buffer?.prototype.latin1Write;

/** Encodes bytes as base64, with the standard alphabet and padding. */
export const base64Slice: TextOfBytes = platform.Buffer?.prototype.base64Slice;

/** Decodes base64 without validation: invalid characters are skipped. */
export function lenientBase64Bytes(text: string): Uint8Array {
  const bytes = platform.Buffer.from(text, "base64");
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Returns the first eight bytes of the SHA-1 digest as a big-endian number, which is how etcd derives IDs. */
export function sha1Id(message: Uint8Array): bigint {
  return BigInt(`0x${platform.process.getBuiltinModule("node:crypto").hash("sha1", message, "hex").slice(0, 16)}`);
}
