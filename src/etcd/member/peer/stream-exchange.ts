/**
 * The client side of a Raft stream: a GET request on a dedicated connection, whose response lasts while both members
 * run. Thousands of messages per second arrive this way, so reads bypass both the socket's stream and node:http, and go
 * directly to our HTTP/1.1 parser, `ResponseReader` (ADR 0007).
 */
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Clock } from "../../../base/io/clock.ts";
import { type ResponseHead, ResponseReader } from "../../../wire/http/format/response-reader.ts";
import { withHostLookup } from "../../../wire/socket/host-lookup.ts";
import { type DialTls, useSecondOpinion } from "../../../wire/socket/second-opinion.ts";
import type { InputBuffer } from "../../../wire/socket/socket-input.ts";
import { limitConnecting } from "./connect-limits.ts";
import { dialFailure } from "./dial-failure.ts";
import { DialError, type Dialed, type DialResponse } from "./dialer.ts";
import { gatheredBody } from "./gathered-body.ts";

/**
 * The local address to dial from. With a local address, Node tries only a host's first address, so the lookup must be
 * restricted to the same family.
 */
export interface DialSource {
  readonly localAddress: string;
  readonly family: number;
}

export interface StreamTarget {
  readonly host: string;
  readonly port: number;
  readonly source?: DialSource | undefined;
  readonly tls?: DialTls | undefined;
  /** The serialized HTTP request: request line and headers. */
  readonly head: string;
  /** Called after the name lookup, the TCP connection and the TLS handshake. */
  readonly onStep?: (() => void) | undefined;
}

export interface StreamExchangeParts {
  readonly clock: Clock;
  readonly input: InputBuffer;
  /** The timeout for the TCP connection. */
  readonly dialTimeoutMs: number;
}

export class StreamExchange implements Dialed, DialResponse {
  readonly response: Promise<DialResponse>;
  readonly #socket: Socket;
  readonly #reader: ResponseReader;
  #head: ResponseHead | undefined;
  #reason: string | undefined;
  #failure: Error | undefined;
  /** Body chunks that arrived before `stream()` was called. */
  #early: Uint8Array[] = [];
  #onChunk: ((chunk: Uint8Array) => void) | undefined;
  #onEnd: ((error: DialError | undefined) => void) | undefined;

  constructor(target: StreamTarget, { clock, input, dialTimeoutMs }: StreamExchangeParts) {
    const { promise, resolve, reject } = Promise.withResolvers<DialResponse>();
    this.response = promise;
    // Avoid an unhandled rejection: a caller that aborts might not await the response.
    this.response.catch(ignore);
    this.#reader = new ResponseReader({
      head: (head) => {
        this.#head = head;
        resolve(this);
      },
      bodyChunk: (bytes) => {
        if (this.#onChunk === undefined) this.#early.push(bytes);
        else this.#onChunk(bytes);
      },
    });
    const { host, tls, head, onStep } = target;
    const socket = openSocket(target);
    this.#socket = socket;
    limitConnecting(socket, host, { clock, dialTimeoutMs }, { onTimeout: (reason) => this.abort(reason), onStep });
    socket.once(tls === undefined ? "connect" : "secureConnect", () => {
      input.attach(socket, (chunk) => this.#receive(chunk));
      socket.write(head, "latin1");
    });
    socket.on("error", (error) => {
      this.#failure = error;
    });
    socket.on("close", () => {
      if (this.#head !== undefined) this.#onEnd?.(this.#outcome());
      else if (tls !== undefined && this.#reason === undefined) reject(dialFailure(this.#failure ?? hangUp(), true));
      else reject(this.#error("the connection ended without a response"));
    });
  }

  get status(): number {
    return this.#head!.status;
  }

  header(name: string): string | undefined {
    return this.#head!.fields.get(name);
  }

  body(bytesMax: number): Promise<Uint8Array> {
    return gatheredBody(this, bytesMax, (reason) => this.abort(reason));
  }

  stream(onChunk: (chunk: Uint8Array) => void, onEnd: (error: DialError | undefined) => void): void {
    this.#onChunk = onChunk;
    this.#onEnd = onEnd;
    const early = this.#early;
    this.#early = [];
    for (const chunk of early) onChunk(chunk);
    if (this.#socket.closed) onEnd(this.#outcome());
  }

  abort(reason: string): void {
    this.#reason ??= reason;
    this.#socket.destroy();
  }

  #receive(chunk: Uint8Array): void {
    if (this.#socket.destroyed) return;
    const fault = this.#reader.push(chunk);
    if (fault !== undefined) this.abort(fault);
    else if (this.#reader.isComplete) this.#socket.destroy();
  }

  /** The error for an incomplete body, or undefined if it was complete. Valid once the connection has closed. */
  #outcome(): DialError | undefined {
    const isWhole = this.#reader.isComplete || (this.#reader.endsWithConnection && this.#failure === undefined);
    return isWhole && this.#reason === undefined ? undefined : this.#error("the connection was lost");
  }

  #error(otherwise: string): DialError {
    return new DialError(this.#reason ?? this.#failure?.message ?? otherwise, { cause: this.#failure });
  }
}

function openSocket({ host, port, source, tls }: StreamTarget): Socket {
  const socket = withHostLookup((byName) => {
    const address = { host, port, ...byName, ...source };
    return tls === undefined ? connect(address) : connectTls({ ...tls, ...address });
  });
  useSecondOpinion(socket, tls?.secondOpinion);
  return socket.setNoDelay(true);
}

/** The error that node:http reports when a peer closes without a response. */
function hangUp(): Error {
  return Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
}

function ignore(): void {
  // Deliberately empty: a caller that awaits the `response` promise still sees the error.
}
