/** Bounded inflation of raw DEFLATE data (RFC 1951), for `base/kubernetes-frame.ts`. */
import { inflateRawSync } from "node:zlib";

/** What zlib returns with the option `info`. `bytesWritten` counts the input that it consumed. */
interface Inflated {
  readonly buffer: Buffer;
  readonly engine: { readonly bytesWritten: number };
}

/**
 * Inflates `stream`. Returns undefined if it is invalid, has trailing bytes, or would exceed `bytesMax`, at which
 * inflation stops.
 */
export function inflateBounded(stream: Uint8Array, bytesMax: number): Uint8Array | undefined {
  try {
    const { buffer, engine } = inflateRawSync(stream, { maxOutputLength: bytesMax, info: true }) as unknown as Inflated;
    return engine.bytesWritten === stream.length ? buffer : undefined;
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (["Z_DATA_ERROR", "Z_BUF_ERROR", "ERR_BUFFER_TOO_LARGE"].includes(code)) return undefined;
    throw error;
  }
}
