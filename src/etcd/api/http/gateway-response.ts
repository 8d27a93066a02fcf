/** Writes the result of a JSON gateway call to its HTTP response, as fast as the client reads. */

import { totalLength, utf8 } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { type Clock, yieldTurn } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { MessageCodec, MethodInfo } from "../../../base/proto/message-codec.ts";
import { ClientGoneError, type HttpExchange } from "../../../wire/http/http-exchange.ts";
import { ArrivingMessage } from "./arriving-message.ts";
import type { GatewayCall, GatewayFailure, GatewayReceiver } from "./gateway-call.ts";
import { failureJson, httpStatusOf, resultLineChunks, streamLine } from "./gateway-output.ts";
import { jsonChunks, wholeJson } from "./json-chunks.ts";

const JSON_TYPE = "application/json";
/** The writer yields to the event loop after this many bytes. A fast client would otherwise never make it yield. */
const WRITTEN_BYTES_PER_TURN = 512 * 1024;
/**
 * The factor by which a JSON chunk counts against the clients' memory budget. A chunk always contains whole values,
 * however large, and is in memory three times: as protobuf, as a string and as UTF-8 bytes.
 */
const CHUNK_COPIES = 3;
/** The HTTP headers of a successful response, as grpc-gateway derives them from the gRPC metadata. */
const SUCCESS_HEADERS: Readonly<Record<string, string>> = {
  "content-type": JSON_TYPE,
  "grpc-metadata-content-type": "application/grpc",
};

/** Sends the error as a complete HTTP response. */
export function refuse(exchange: HttpExchange, failure: GatewayFailure): void {
  const headers: Record<string, string> = { "content-type": JSON_TYPE };
  if (failure.code === GrpcCode.Unauthenticated) headers["www-authenticate"] = failure.message;
  exchange.respond(httpStatusOf(failure.code), headers, failureJson(failure));
}

export class GatewayResponse implements GatewayReceiver {
  readonly #call: GatewayCall;
  readonly #exchange: HttpExchange;
  readonly #route: MethodInfo;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** True once the HTTP status and headers have been sent. */
  #started = false;
  /** The encoded response of a unary call. */
  #unaryResponse: readonly Uint8Array[] = [];
  /**
   * The number of stream messages that are queued or being written asynchronously. These are large messages, and any
   * messages that arrived after one.
   */
  #unwritten = 0;
  #lastWritten = Promise.resolve();

  constructor(call: GatewayCall, exchange: HttpExchange, route: MethodInfo, options: { clock: Clock; logger: Logger }) {
    this.#call = call;
    this.#exchange = exchange;
    this.#route = route;
    this.#clock = options.clock;
    this.#logger = options.logger;
  }

  message(parts: readonly Uint8Array[]): number {
    if (!this.#route.serverStreaming) {
      this.#unaryResponse = parts;
      return totalLength(parts);
    }
    const codec = this.#route.response as MessageCodec<object>;
    this.#start();
    const json = this.#unwritten > 0 ? undefined : wholeJson(codec, parts);
    if (json === undefined) {
      const message = ArrivingMessage.of(parts);
      const unshare = this.#unwritten > 0 ? this.#call.share(parts) : undefined;
      this.#unwritten++;
      this.#lastWritten = this.#lastWritten.then(() => {
        unshare?.();
        return this.#writeLarge(codec, message);
      });
      return message.length;
    }
    const line = streamLine("result", json);
    this.#write(line);
    return line.length;
  }

  /**
   * Converts and writes a large stream message over several turns, but as one HTTP chunk: some clients (etcd3gw) treat
   * each HTTP chunk as one message.
   */
  async #writeLarge(codec: MessageCodec<object>, message: ArrivingMessage): Promise<void> {
    try {
      const chunks: Uint8Array[] = [];
      for await (const chunk of resultLineChunks(codec, message, this.#clock)) {
        if (this.#exchange.cancelled) throw new ClientGoneError("the client went away");
        chunks.push(chunk);
      }
      await this.#writeChunk(chunks);
    } catch (error) {
      this.#onWriteError(error);
    }
    this.#unwritten--;
    this.#call.taken(message.length);
  }

  async #writeChunk(chunks: Uint8Array[]): Promise<void> {
    this.#exchange.beginChunk?.(totalLength(chunks));
    let turnBytes = 0;
    for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift()) {
      await this.#exchange.write(chunk);
      turnBytes += chunk.length;
      if (turnBytes < WRITTEN_BYTES_PER_TURN) continue;
      turnBytes = 0;
      await yieldTurn(this.#clock);
    }
  }

  /**
   * True if a unary response may be streamed. HTTP/1.0 has no chunked encoding, so its clients could not tell a
   * truncated response from a complete one.
   */
  get canStreamResponse(): boolean {
    return !this.#route.serverStreaming && this.#exchange.httpVersion !== "1.0";
  }

  /**
   * Streams a large unary response.
   * DIVERGES: etcd builds the whole response before it sends the headers. Here a call that fails later truncates its
   * response (ADR 0005).
   */
  streamResponse(message: ArrivingMessage): void {
    this.#respondInChunks(message).catch((error: unknown) => this.#onWriteError(error));
  }

  end(failure: GatewayFailure | undefined): void {
    if (!this.#route.serverStreaming) {
      if (this.#started) return;
      if (failure !== undefined) refuse(this.#exchange, failure);
      else void this.#respond(this.#unaryResponse).catch((error: unknown) => this.#onWriteError(error));
      return;
    }
    if (this.#unwritten > 0) {
      void this.#lastWritten.then(() => this.end(failure));
      return;
    }
    if (failure !== undefined) {
      if (!this.#started) {
        this.#started = true;
        this.#exchange.start(httpStatusOf(failure.code), { "content-type": JSON_TYPE });
      }
      this.#write(streamLine("error", failureJson(failure)));
    } else if (!this.#started) {
      this.#started = true;
      this.#exchange.start(200, {});
    }
    this.#exchange.end();
  }

  #start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#exchange.start(200, SUCCESS_HEADERS);
  }

  #write(line: Uint8Array): void {
    const call = this.#call;
    this.#exchange.write(line).then(
      () => call.taken(line.length),
      () => call.cancel(),
    );
  }

  async #respond(parts: readonly Uint8Array[]): Promise<void> {
    const json = wholeJson(this.#route.response as MessageCodec<object>, parts);
    // Yield, so that other pending requests are read first and the responses are written together. This gives 1.1 to
    // 1.6 times the read throughput (bench/beside-floods.ts).
    await yieldTurn(this.#clock);
    if (json === undefined) await this.#respondInChunks(ArrivingMessage.of(parts));
    else this.#exchange.respond(200, SUCCESS_HEADERS, json);
  }

  async #respondInChunks(message: ArrivingMessage): Promise<void> {
    const codec = this.#route.response as MessageCodec<object>;
    this.#start();
    for await (const text of jsonChunks(codec, message, this.#clock)) {
      this.#exchange.charge.set("json", CHUNK_COPIES * text.length);
      await this.#exchange.write(utf8(text));
    }
    this.#exchange.end();
  }

  /** Cancels the call after a failed write. The error is logged unless the client simply disconnected. */
  #onWriteError(error: unknown): void {
    this.#call.cancel();
    if (error instanceof ClientGoneError || this.#exchange.cancelled) return;
    this.#logger.error("gateway response failed", { path: this.#exchange.path, error: reasonOf(error) });
    this.#exchange.abort();
  }
}
