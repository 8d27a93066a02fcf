/**
 * Asynchronous stdout for commands whose work matters more than their output, such as `lease keep-alive`. `writeOut`
 * would block that work while a pipe is full or a terminal is paused. etcd's etcdctl prints such output in a separate
 * goroutine.
 */
import { write } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { concatBytes } from "../../base/bytes.ts";
import { rawBytes } from "../../base/text/raw-text.ts";
import { exitOnStdoutError, type Write } from "./output.ts";
import type { Printer } from "./printer.ts";

/**
 * Output beyond this many buffered bytes is dropped, as etcd's client drops keep-alive responses that are not consumed.
 */
const UNWRITTEN_BYTES_MAX = 1 << 20;
const FULL_PIPE_WAIT_MS = 10;

export class BackgroundOutput {
  readonly #waiting: Uint8Array[] = [];
  #unwrittenBytes = 0;
  #writing: Promise<void> | undefined;

  /** True if the buffer is full, and the caller should drop further output. */
  get isFull(): boolean {
    return this.#unwrittenBytes > UNWRITTEN_BYTES_MAX;
  }

  /** Queues data for writing. The caller must not modify the bytes afterwards. */
  readonly write: Write = (data) => {
    const bytes = typeof data === "string" ? rawBytes(data) : data;
    this.#waiting.push(bytes);
    this.#unwrittenBytes += bytes.length;
    this.#writing ??= this.#writeWaiting();
  };

  /** Resolves when all queued data is written. */
  async flush(): Promise<void> {
    await this.#writing;
  }

  async #writeWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      const bytes = concatBytes(this.#waiting.splice(0));
      await writeInThreadPool(bytes);
      this.#unwrittenBytes -= bytes.length;
    }
    this.#writing = undefined;
  }
}

/** Calls `print` and resolves when its output is written, without blocking the event loop. */
export async function printInBackground(printer: Printer, print: (printer: Printer) => void): Promise<void> {
  const output = new BackgroundOutput();
  print(printer.to(output.write));
  await output.flush();
}

async function writeInThreadPool(bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    try {
      at += (await promisify(write)(1, bytes.subarray(at))).bytesWritten;
    } catch (error) {
      const failure = error as NodeJS.ErrnoException;
      if (failure.code !== "EAGAIN") exitOnStdoutError(failure);
      await delay(FULL_PIPE_WAIT_MS);
    }
  }
}
