/**
 * The input bytes or JSON are not a valid message, for example truncated, too long, wrongly nested or of the wrong JSON
 * type. This error always means bad input, never a bug in our code.
 */
export class ProtoError extends Error {
  override readonly name = "ProtoError";
}

/** Decodes `bytes[start, end)`. Returns undefined if the bytes are not a valid message. */
export function decodeIfValid<M>(
  codec: { decode(bytes: Uint8Array, start?: number, end?: number): M },
  bytes: Uint8Array,
  start?: number,
  end?: number,
): M | undefined {
  try {
    return codec.decode(bytes, start, end);
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}
