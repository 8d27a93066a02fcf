/**
 * A large body past node:http, which puts each read into fresh memory: received so, a database of 150 MB costs a third
 * of the CPU time.
 *
 * Only the first request of a connection, with its whole head in the first bytes and a body in chunks: that is how
 * members send their database. All others are node:http's. The connection ends with the response.
 */
import { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { latin1Bytes } from "../../../base/bytes.ts";
import { ResponseReader } from "../../../codec/http1/response-reader.ts";
import type { Clock } from "../../../io/clock.ts";
import { closeWithin } from "../socket/lingering-close.ts";
import { InputBuffer } from "../socket/socket-input.ts";
import { ClientGoneError } from "./http-exchange.ts";

export interface Upload {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The body; a piece is good until the next one is asked for. */
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Time for the client to take the response and close, milliseconds. */
const CLOSE_TIMEOUT_MS = 5000;
/** What is gathered while the piece before is in use: the client waits when half of it is full. */
const MEMORY_BYTES = 1 << 20;
/** Behind the first line a request reads as a response does. */
const STATUS_LINE = latin1Bytes("HTTP/1.1 200 OK");

/** Undefined when these first bytes of a connection are no upload to that path: then nothing has happened to it. */
export function takeUpload(socket: Socket, first: Uint8Array, path: string, clock: Clock): Upload | undefined {
  const requestLine = `POST ${path} HTTP/1.1`;
  const bytes = Buffer.from(first.buffer, first.byteOffset, first.length);
  const head = bytes.toString("latin1", 0, bytes.indexOf("\r\n\r\n") + 2);
  if (!head.startsWith(`${requestLine}\r\n`)) return undefined;
  if (!/\r\ntransfer-encoding: *chunked\r\n/i.test(head) || /\r\nexpect:/i.test(head)) return undefined;
  const request = new IncomingMessage(socket);
  Object.assign(request, { method: "POST", url: path, httpVersion: "1.1", httpVersionMajor: 1, httpVersionMinor: 1 });
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  const body = new UploadBody(socket, (fields) => {
    request.headers = Object.fromEntries(fields);
  });
  body.push(STATUS_LINE);
  body.push(first.subarray(requestLine.length));
  response.on("finish", () => {
    body.discard();
    socket.end();
    closeWithin(socket, CLOSE_TIMEOUT_MS, clock);
  });
  return { request, response, pieces: body };
}

/** What arrives is gathered in one piece of memory while the other one is in use. */
class UploadBody implements AsyncIterable<Uint8Array> {
  readonly #socket: Socket;
  readonly #reader: ResponseReader;
  #gathered: Uint8Array;
  #gatheredBytes: number;
  #lent: Uint8Array;
  #fault: string | undefined;
  #isDiscarded: boolean;
  #wake: (() => void) | undefined;

  constructor(socket: Socket, onHead: (fields: ReadonlyMap<string, string>) => void) {
    this.#socket = socket;
    this.#reader = new ResponseReader({ head: ({ fields }) => onHead(fields), piece: (bytes) => this.#gather(bytes) });
    this.#gathered = new Uint8Array(MEMORY_BYTES);
    this.#gatheredBytes = 0;
    this.#lent = new Uint8Array(MEMORY_BYTES);
    this.#fault = undefined;
    this.#isDiscarded = false;
    this.#wake = undefined;
    new InputBuffer().lend(socket, (length, buffer) => this.push(buffer.subarray(0, length)));
    socket.on("close", () => this.#wake?.());
  }

  push(bytes: Uint8Array): void {
    if (this.#isDiscarded) return;
    this.#fault ??= this.#reader.push(bytes);
    this.#wake?.();
  }

  #gather(bytes: Uint8Array): void {
    const end = this.#gatheredBytes + bytes.length;
    if (end > this.#gathered.length) {
      // A pause takes effect a little later.
      const larger = new Uint8Array(end * 2);
      larger.set(this.#gathered);
      this.#gathered = larger;
    }
    this.#gathered.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes = end;
    if (end >= MEMORY_BYTES / 2) this.#socket.pause();
  }

  /** Whatever else comes is read and forgotten. */
  discard(): void {
    this.#isDiscarded = true;
    this.#socket.resume();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      if (this.#gatheredBytes > 0) {
        const piece = this.#gathered.subarray(0, this.#gatheredBytes);
        [this.#gathered, this.#lent] = [this.#lent, this.#gathered];
        this.#gatheredBytes = 0;
        if (this.#socket.isPaused()) this.#socket.resume();
        yield piece;
      } else if (this.#reader.isComplete) return;
      else if (this.#fault !== undefined) throw new ClientGoneError(this.#fault);
      else if (this.#socket.destroyed) throw new ClientGoneError("the client went away");
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}
