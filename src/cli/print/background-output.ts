/**
 * Stdout of a command whose work matters more than its reports: it must not stand still when a pipe is full or a
 * terminal is paused, as it would in `writeOut`. etcdctl prints such reports in a goroutine beside the work.
 */
import { write } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { concatBytes } from "../../base/bytes.ts";
import { rawBytes } from "../../base/text/raw-text.ts";
import { endForUnwritableOut, type Write } from "./output.ts";
import type { Printer } from "./printer.ts";

/** Reports beyond these are left out, as those of a lease are by etcd's client. */
const UNWRITTEN_BYTES_MAX = 1 << 20;
const FULL_PIPE_WAIT_MS = 10;

export class BackgroundOutput {
  readonly #waiting: Uint8Array[] = [];
  #unwrittenBytes = 0;
  #writing: Promise<void> | undefined;

  /** Further reports should be left out. */
  get isFull(): boolean {
    return this.#unwrittenBytes > UNWRITTEN_BYTES_MAX;
  }

  /** Bytes must not be changed afterwards. */
  readonly write: Write = (data) => {
    const bytes = typeof data === "string" ? rawBytes(data) : data;
    this.#waiting.push(bytes);
    this.#unwrittenBytes += bytes.length;
    this.#writing ??= this.#writeWaiting();
  };

  /** Resolves when all that was taken is written. */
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

/** Prints, and lets other work go on until it is written. */
export async function printInBackground(printer: Printer, print: (printer: Printer) => void): Promise<void> {
  const output = new BackgroundOutput();
  print(printer.to(output.write));
  await output.flush();
}

async function writeInThreadPool(bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length; ) {
    try {
      at += (await promisify(write)(1, bytes.subarray(at))).bytesWritten;
    } catch (error) {
      const failure = error as NodeJS.ErrnoException;
      if (failure.code !== "EAGAIN") endForUnwritableOut(failure);
      await delay(FULL_PIPE_WAIT_MS);
    }
  }
}
