/**
 * gRPC calls over plain HTTP/2 that expose a server's whole response: headers, message bytes, trailers and resets.
 * Requests can have any bytes and headers, so that calls which no client library would send can be compared too.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";

export interface GrpcAnswer {
  /** The response's headers, followed by its trailers. A response without messages has only trailers. */
  readonly headers: Readonly<Record<string, string>>;
  readonly trailers: Readonly<Record<string, string>>;
  readonly messages: readonly Uint8Array[];
  /** The HTTP/2 error code with which the server reset the stream; 0 if it ended normally. */
  readonly reset: number;
}

export type Headers = Readonly<Record<string, string>>;

const USUAL: Headers = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };

/** Prepends gRPC's five-byte message prefix. */
export function enveloped(message: Uint8Array, flag: number = 0): Buffer {
  const bytes = Buffer.alloc(5 + message.length);
  bytes[0] = flag;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, 5);
  return bytes;
}

export class GrpcWire {
  readonly #origin: string;
  #session: ClientHttp2Session | undefined;

  constructor(endpoint: string) {
    this.#origin = `http://${endpoint}`;
  }

  #connected(): ClientHttp2Session {
    if (this.#session !== undefined && !this.#session.closed && !this.#session.destroyed) return this.#session;
    const session = connect(this.#origin, { settings: { initialWindowSize: 1 << 24 } });
    session.on("error", () => undefined);
    session.on("connect", () => session.setLocalWindowSize(1 << 24));
    this.#session = session;
    return session;
  }

  /** Opens a call whose client side stays open. An empty header value removes the default header. */
  open(path: string, headers: Headers = {}): GrpcStream {
    const all = Object.entries({ ...USUAL, ":path": path, ...headers }).filter(([, value]) => value !== "");
    return new GrpcStream(this.#connected().request(Object.fromEntries(all), { endStream: false }));
  }

  /** Sends the body, half-closes the stream and waits for its end. Cancels the call after `patienceMs`. */
  async call(path: string, body: Uint8Array, patienceMs: number, headers: Headers = {}): Promise<GrpcAnswer> {
    const stream = this.open(path, headers);
    stream.finish(body);
    const timer = setTimeout(() => stream.cancel(), patienceMs);
    const answer = await stream.ended;
    clearTimeout(timer);
    return answer;
  }

  close(): void {
    this.#session?.destroy();
  }
}

export class GrpcStream {
  /** Messages so far; grows until {@link ended}. */
  readonly messages: Uint8Array[] = [];
  readonly ended: Promise<GrpcAnswer>;
  readonly #stream: ClientHttp2Stream;
  #rest: Buffer = Buffer.alloc(0);

  constructor(stream: ClientHttp2Stream) {
    this.#stream = stream;
    let headers: Headers = {};
    let trailers: Headers = {};
    stream.on("response", (fields) => {
      headers = asTexts(fields);
    });
    stream.on("trailers", (fields) => {
      trailers = asTexts(fields);
    });
    stream.on("data", (piece: Buffer) => this.#take(piece));
    stream.on("error", () => undefined);
    this.ended = new Promise((resolve) => {
      stream.on("close", () => resolve({ headers, trailers, messages: this.messages, reset: stream.rstCode ?? 0 }));
    });
  }

  #take(piece: Buffer): void {
    this.#rest = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    while (this.#rest.length >= 5) {
      const end = 5 + this.#rest.readUInt32BE(1);
      if (this.#rest.length < end) return;
      this.messages.push(Uint8Array.from(this.#rest.subarray(5, end)));
      this.#rest = this.#rest.subarray(end);
    }
  }

  send(message: Uint8Array): void {
    this.#stream.write(enveloped(message));
  }

  finish(body?: Uint8Array): void {
    if (body === undefined) this.#stream.end();
    else this.#stream.end(body);
  }

  cancel(): void {
    this.#stream.close(8);
  }
}

function asTexts(fields: object): Headers {
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([name]) => name !== "date")
      .map(([name, value]) => [name, String(value)]),
  );
}
