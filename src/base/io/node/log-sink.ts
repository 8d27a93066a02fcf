/**
 * Destinations for log lines. A write never blocks: lines are buffered, and written by the thread pool at the end of
 * the turn.
 */
import { close, fstatSync, open, openSync, write, writeSync } from "node:fs";
import { promisify } from "node:util";
import { codeOf } from "./file-error.ts";
import { trackLogFile } from "./log-reopening.ts";
import { touchForService } from "./service-owner.ts";

export interface LogSink {
  /** Queues one line for writing. */
  write(line: string): void;
  /** Writes the queued lines synchronously. Use it only on exit or crash. */
  flushSync(): void;
  /** True while the thread pool has lines, which `flushSync` could overtake. */
  isWriting?(): boolean;
  /** Resolves when all lines are written and the file is closed (standard streams stay open). */
  close(): Promise<void>;
}

/** The maximum number of buffered characters. Beyond it, as with a slow reader, lines are dropped and counted. */
const PENDING_MAX = 4 << 20;
const RETRY_MS = 5;
const FILE_MODE = 0o666;
/** How long `flushSync` waits for a write that is in flight in the thread pool. */
export const IN_FLIGHT_WAIT_MS = 20;

/** A sink that appends to an open descriptor: stdout, stderr, or a file that we opened. */
export class DescriptorSink implements LogSink {
  #descriptor: number;
  /** Earlier descriptors, to close once no write is in flight. */
  readonly #replaced: number[] = [];
  readonly #owned: boolean;
  #pending = "";
  #inFlight: Buffer | undefined;
  #dropped = 0;
  #scheduled = false;
  #closed: (() => void) | undefined;

  constructor(descriptor: number, owned: boolean) {
    this.#descriptor = descriptor;
    this.#owned = owned;
  }

  write(line: string): void {
    if (this.#pending.length > PENDING_MAX) {
      this.#dropped++;
      return;
    }
    this.#pending += line;
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#flush());
  }

  /** Later writes go to `descriptor`, which the sink then owns. */
  switchTo(descriptor: number): void {
    this.#replaced.push(this.#descriptor);
    this.#descriptor = descriptor;
    if (this.#inFlight === undefined) this.#closeReplaced();
  }

  #closeReplaced(): void {
    for (const descriptor of this.#replaced.splice(0)) close(descriptor, () => undefined);
  }

  isWriting(): boolean {
    return this.#inFlight !== undefined;
  }

  flushSync(): void {
    if (this.#inFlight !== undefined) pause(IN_FLIGHT_WAIT_MS);
    const bytes = Buffer.from(this.#take());
    let at = 0;
    for (let tries = 0; at < bytes.length && tries < 400;) {
      try {
        at += writeSync(this.#descriptor, bytes, at);
      } catch (error) {
        if (codeOf(error) !== "EAGAIN") return; // The output is broken, and there is nowhere to report that.
        tries++;
        pause(RETRY_MS);
      }
    }
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#closed = () => {
        if (this.#owned) close(this.#descriptor, () => resolve());
        else resolve();
      };
      if (!this.#scheduled) this.#finish();
    });
  }

  #take(): string {
    let text = this.#pending;
    this.#pending = "";
    if (this.#dropped > 0) {
      text += `${JSON.stringify({ level: "warn", msg: "dropped log lines: their reader is too slow", count: this.#dropped })}\n`;
      this.#dropped = 0;
    }
    return text;
  }

  #flush(): void {
    const text = this.#take();
    if (text === "") {
      this.#scheduled = false;
      this.#finish();
      return;
    }
    this.#inFlight = Buffer.from(text);
    this.#writeFrom(this.#descriptor, 0);
  }

  #writeFrom(descriptor: number, at: number): void {
    const bytes = this.#inFlight!;
    write(descriptor, bytes, at, bytes.length - at, null, (error, written) => {
      if (error && codeOf(error) === "EAGAIN") {
        setTimeout(() => this.#writeFrom(descriptor, at), RETRY_MS);
        return;
      }
      // Other errors (the reader is gone, the disk is full) drop the lines: a server must not stop because of its log.
      if (!error && at + written < bytes.length) {
        this.#writeFrom(descriptor, at + written);
        return;
      }
      this.#inFlight = undefined;
      this.#closeReplaced();
      this.#flush();
    });
  }

  #finish(): void {
    const closed = this.#closed;
    this.#closed = undefined;
    closed?.();
  }
}

/**
 * Returns a sink that appends to a file, creating it if needed. Throws the system error if the file cannot be opened.
 */
export function fileSink(path: string): LogSink {
  touchForService(path, FILE_MODE);
  const descriptor = openSync(path, "a", FILE_MODE);
  const sink = new DescriptorSink(descriptor, true);
  // Never reopen a pipe or a device: they are not rotated, and opening one may block.
  if (!fstatSync(descriptor).isFile()) return sink;
  let isClosed = false;
  const untrack = trackLogFile(async () => {
    touchForService(path, FILE_MODE);
    const reopened = await promisify(open)(path, "a", FILE_MODE);
    if (isClosed) await promisify(close)(reopened);
    else sink.switchTo(reopened);
  });
  return {
    write: (line) => sink.write(line),
    flushSync: () => sink.flushSync(),
    isWriting: () => sink.isWriting(),
    close: () => {
      isClosed = true;
      untrack();
      return sink.close();
    },
  };
}

/** Blocks the thread for `ms`. Use it only while exiting. */
export function pause(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
