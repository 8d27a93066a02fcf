/**
 * Receives a large request body without node:http, which allocates a new buffer for each read. This way a database of
 * 150 MB costs a third of the CPU time.
 *
 * It applies only to a connection's first request, with all headers in the first read and a chunked body. That is how
 * members send their database. All other requests go to node:http. The connection closes after the response.
 */
import { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { latin1Bytes } from "../../base/bytes.ts";
import type { Clock } from "../../base/io/clock.ts";
import { closeWithin } from "../socket/lingering-close.ts";
import { InputBuffer } from "../socket/socket-input.ts";
import { ResponseReader } from "./format/response-reader.ts";
import { ClientGoneError } from "./http-exchange.ts";

export interface Upload {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The request body. Each chunk is valid only until the next is requested. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** How long the client has to read the response and close the connection. */
const CLOSE_TIMEOUT_MS = 5000;
/** The size of each of the two body buffers. Reading pauses when the buffer being filled is half full. */
const MEMORY_BYTES = 1 << 20;
/**
 * After its first line, a request has the same syntax as a response. This line replaces the request line, so that our
 * response parser (`ResponseReader`) can parse the request.
 */
const STATUS_LINE = latin1Bytes("HTTP/1.1 200 OK");

/**
 * Takes over a connection whose first bytes start an upload to `path`. Otherwise returns undefined and leaves the
 * socket untouched.
 */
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
  return { request, response, chunks: body };
}

/** A double-buffered body: incoming bytes fill one buffer while the consumer uses the other. */
class UploadBody implements AsyncIterable<Uint8Array> {
  readonly #socket: Socket;
  readonly #reader: ResponseReader;
  #gathered: Uint8Array = new Uint8Array(MEMORY_BYTES);
  #gatheredBytes = 0;
  #lent: Uint8Array = new Uint8Array(MEMORY_BYTES);
  #fault: string | undefined;
  #isDiscarded = false;
  #wake: (() => void) | undefined;

  constructor(socket: Socket, onHead: (fields: ReadonlyMap<string, string>) => void) {
    this.#socket = socket;
    this.#reader = new ResponseReader({
      head: ({ fields }) => onHead(fields),
      bodyChunk: (bytes) => this.#gather(bytes),
    });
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
      // Grow the buffer, because more bytes may arrive after `pause()`.
      const larger = new Uint8Array(end * 2);
      larger.set(this.#gathered);
      this.#gathered = larger;
    }
    this.#gathered.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes = end;
    if (end >= MEMORY_BYTES / 2) this.#socket.pause();
  }

  /** Reads and discards the rest of the body. */
  discard(): void {
    this.#isDiscarded = true;
    this.#socket.resume();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      if (this.#gatheredBytes > 0) {
        const chunk = this.#gathered.subarray(0, this.#gatheredBytes);
        [this.#gathered, this.#lent] = [this.#lent, this.#gathered];
        this.#gatheredBytes = 0;
        if (this.#socket.isPaused()) this.#socket.resume();
        yield chunk;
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
