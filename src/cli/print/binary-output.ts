/**
 * Writes snapshots to stdout. Writes are asynchronous, so that keepalives and signal handlers run while the reader is
 * slow.
 */
import { createReadStream, writev } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { ToolError } from "../../base/errors/tool-error.ts";
import { fileErrorText } from "../../base/io/node/file-error.ts";

export const TERMINAL_OUTPUT_ERROR = "a snapshot is not written to a terminal: redirect stdout, or give a file name";

/** Writes chunks to stdout. The write may be partial; check `bytesWritten`. */
export async function writeStdout(chunks: readonly Uint8Array[]): Promise<{ bytesWritten: number }> {
  try {
    return await promisify(writev)(1, chunks);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
    return await delay(1, { bytesWritten: 0 });
  }
}

/** Copies a file to stdout. Rejects with ToolError unless the whole file was written. */
export async function copyToStdout(path: string): Promise<void> {
  try {
    const chunks: AsyncIterable<Uint8Array> = createReadStream(path, { highWaterMark: 1 << 20 });
    for await (const chunk of chunks)
      for (let at = 0; at < chunk.length;) at += (await writeStdout([chunk.subarray(at)])).bytesWritten;
  } catch (error) {
    throw new ToolError(`cannot copy the snapshot to stdout: ${fileErrorText(error)}`);
  }
}
