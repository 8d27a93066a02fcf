/** Reads standard input: all at once, line by line, or as a password without echo. */

import { readSync } from "node:fs";
import { passwordLine } from "../../../base/io/node/password-line.ts";
import { decodeSavedText, markedEncoding, SavedTextDecoder } from "../../../base/io/node/saved-text.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { writeError, writeOut } from "../../print/output.ts";

/** Blocks until stdin has data. Returns the number of bytes read, or 0 at end of input. */
function readSome(into: Uint8Array): number {
  for (;;) {
    try {
      return readSync(0, into, 0, into.length, null);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "EOF") return 0;
      if (code !== "EAGAIN") throw error;
      // Another process has made stdin non-blocking. Wait 10 ms and retry.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    }
  }
}

/** Reads stdin to its end. */
export function readAllStdin(): Uint8Array {
  const chunks: Uint8Array[] = [];
  for (;;) {
    const chunk = new Uint8Array(65536);
    const length = readSome(chunk);
    if (length === 0) return Buffer.concat(chunks);
    chunks.push(chunk.subarray(0, length));
  }
}

const BUFFER_BYTES = 4096;
/** How long to wait for the end of a pipe whose writer keeps it open until the command has responded. */
const END_WAIT_MS = 1000;

/** Reads stdin line by line. Its bytes stay as they are, unless a byte order mark says that they are UTF-16. */
export class StdinLines {
  #buffer: Uint8Array = new Uint8Array(BUFFER_BYTES);
  #start = 0;
  #end = 0;
  #hasRead = false;

  /** The next line without its newline; undefined at the end of stdin. */
  next(): string | undefined {
    const parts: Uint8Array[] = [];
    for (;;) {
      const unread = this.#buffer.subarray(this.#start, this.#end);
      const newline = unread.indexOf(10);
      parts.push(unread.slice(0, newline < 0 ? unread.length : newline));
      if (newline >= 0) {
        this.#start += newline + 1;
        return rawText(Buffer.concat(parts));
      }
      this.#fill();
      if (this.#end === 0) return rawText(Buffer.concat(parts)) || undefined;
    }
  }

  #fill(): void {
    this.#start = 0;
    this.#end = readSome(this.#buffer);
    if (!this.#hasRead && markedEncoding(this.#buffer) !== "utf-8") {
      const { text, fault } = decodeSavedText(Buffer.concat([this.#buffer.subarray(0, this.#end), readAllStdin()]));
      if (fault !== undefined) throw new CommandExit(ExitCode.InvalidInput, fault.reason, "save the input as UTF-8.");
      this.#buffer = new TextEncoder().encode(text);
      this.#end = this.#buffer.length;
    }
    this.#hasRead = true;
  }

  /** True if a file or a pipe has more than white space left. Consumes the rest of stdin. */
  async hasMoreText(): Promise<boolean> {
    const hasText = (bytes: Uint8Array): boolean => rawText(bytes).trim() !== "";
    if (hasText(this.#buffer.subarray(this.#start, this.#end))) return true;
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    const timer = setTimeout(resolve, END_WAIT_MS, false);
    process.stdin
      .on("data", (chunk: Uint8Array) => hasText(chunk) && resolve(true))
      .once("end", () => resolve(false))
      .once("error", reject);
    return await promise.finally(() => clearTimeout(timer));
  }
}

/**
 * Yields the lines of stdin without their newlines, as they arrive and without blocking the event loop. A last line
 * without a newline is dropped.
 */
export async function* streamLines(): AsyncGenerator<string> {
  let begun: Uint8Array[] = [];
  for await (const chunk of process.stdin as AsyncIterable<Uint8Array>) {
    let start = 0;
    for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10, start)) {
      yield rawText(Buffer.concat([...begun, chunk.subarray(start, end)]));
      begun = [];
      start = end + 1;
    }
    begun.push(chunk.subarray(start));
  }
}

const refusal = (reason: string): Error => new CommandExit(ExitCode.BadArgs, reason);

/** Remembers the encoding of piped stdin from one password to the next. */
const pipedDecoder = new SavedTextDecoder();

function* stdinBytes(): Generator<number, undefined> {
  const byte = new Uint8Array(1);
  while (readSome(byte) > 0) yield byte[0]!;
}

/** Reads a password, byte by byte so that nothing after its line is consumed. */
export function readPipedPassword(): string {
  return passwordLine(stdinBytes(), refusal, pipedDecoder);
}

/**
 * Reads one line from a terminal. Unlike the blocking reads in this file, it lets signal handlers run while it waits.
 */
async function readTerminalLine(): Promise<string> {
  const { ReadStream } = process.getBuiltinModule("node:tty");
  const chunks: Buffer[] = [];
  // Leaving the loop destroys the stream, but the terminal stays open.
  for await (const chunk of new ReadStream(0) as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    if (chunk.includes(10)) break;
  }
  return passwordLine(Buffer.concat(chunks).values(), refusal);
}

const TERMINATING_SIGNALS = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"] as const;

let writePrompt: (text: string) => void = writeOut;

/** Sends password prompts to stderr, for a command that writes binary data to stdout. */
export function promptOnStderr(): void {
  writePrompt = writeError;
}

/** Turns the terminal's echo off, shows the prompt and reads one line. On a signal, restores the echo and exits. */
export async function askPassword(prompt: string): Promise<string> {
  // Loaded lazily, because few commands prompt for a password.
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  const { isatty } = process.getBuiltinModule("node:tty");
  const setTerminal = (setting: string): void => {
    spawnSync("stty", [setting], { stdio: ["inherit", "ignore", "inherit"] });
  };
  const onSignal = (): void => {
    setTerminal("echo");
    process.exit(255);
  };
  const isTerminal = isatty(0);
  if (isTerminal) for (const signal of TERMINATING_SIGNALS) process.on(signal, onSignal);
  setTerminal("-echo");
  writePrompt(prompt);
  try {
    return isTerminal ? await readTerminalLine() : readPipedPassword();
  } finally {
    for (const signal of TERMINATING_SIGNALS) process.removeListener(signal, onSignal);
    setTerminal("echo");
    writePrompt("\n");
  }
}
