/**
 * Bytes or JSON that are not a message: truncated, overlong, wrongly nested, a wrong JSON type. Never a bug of ours.
 */
export class ProtoError extends Error {
  override readonly name = "ProtoError";
}

/** The message in bytes[start, end); undefined when there is none. */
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
