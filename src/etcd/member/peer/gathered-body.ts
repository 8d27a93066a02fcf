/** Collects a streamed response body into one buffer, up to a size limit. */
import { DialError, type DialResponse } from "./dialer.ts";

/**
 * Rejects with DialError on failure. If the body exceeds `bytesMax`, it also calls `stop`, which must abort the
 * request.
 */
export function gatheredBody(
  response: Pick<DialResponse, "stream">,
  bytesMax: number,
  stop: (reason: string) => void,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    response.stream(
      (chunk) => {
        bytes += chunk.length;
        if (bytes <= bytesMax) {
          chunks.push(chunk);
          return;
        }
        const reason = `response body exceeds ${bytesMax} bytes`;
        reject(new DialError(reason));
        stop(reason);
      },
      (error) => {
        if (error === undefined) resolve(Buffer.concat(chunks, bytes));
        else reject(error);
      },
    );
  });
}
