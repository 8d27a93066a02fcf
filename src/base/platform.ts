/**
 * Native functions of Node, typed here because the pure layers are checked without platform types. Undefined elsewhere:
 * callers then have a slower way.
 */
const platform = globalThis as unknown as {
  readonly btoa: (text: string) => string;
  readonly process?: { readonly platform: string };
  Buffer?: {
    allocUnsafeSlow(size: number): { readonly buffer: ArrayBuffer };
    from(text: string, encoding: "base64"): Uint8Array;
    readonly compare: BytesOrder;
    readonly prototype: {
      readonly latin1Slice?: TextOfBytes;
      readonly latin1Write?: TextWrite;
      readonly base64Slice?: TextOfBytes;
    };
  };
};

type BytesOrder = (a: Uint8Array, b: Uint8Array) => number;

/** A text of the bytes of `this` from `start` to `end`. */
type TextOfBytes = (this: Uint8Array, start: number, end: number) => string;

type TextWrite = (this: Uint8Array, text: string, at: number, length: number) => number;

/**
 * An array buffer with whatever the memory held before: the caller writes every byte of it that it gives on. To fill a
 * megabyte with zeros first takes a tenth of the time in which a list of that size is answered.
 */
export function unfilledBuffer(size: number): ArrayBuffer {
  return platform.Buffer?.allocUnsafeSlow(size).buffer ?? new ArrayBuffer(size);
}

/** memcmp, and then the lengths. */
export const nativeCompare: BytesOrder | undefined = platform.Buffer?.compare;

/** With one character per byte. */
export const latin1Slice: TextOfBytes | undefined = platform.Buffer?.prototype.latin1Slice;

/** The inverse of {@link latin1Slice}. */
export const latin1Write: TextWrite | undefined = platform.Buffer?.prototype.latin1Write;

/** The standard alphabet, with padding. */
export const base64Slice: TextOfBytes | undefined = platform.Buffer?.prototype.base64Slice;

/** The same of a text with one character per byte, a good deal slower. */
export const btoa: (text: string) => string = platform.btoa;

/** The bytes of a text in base64. It checks nothing: what does not belong there is passed over. */
export function lenientBase64Bytes(text: string): Uint8Array | undefined {
  const bytes = platform.Buffer?.from(text, "base64");
  return bytes && new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function isWindows(): boolean {
  return platform.process?.platform === "win32";
}
