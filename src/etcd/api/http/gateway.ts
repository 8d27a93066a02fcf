/**
 * The JSON gateway: POST /v3/... calls the same server's gRPC method in-process (grpc-gateway v2, as etcd sets it up in
 * server/embed/serve.go). Responses have the same JSON shape as etcd's: proto field names, 64-bit integers as strings,
 * unpopulated fields omitted, and errors as google.rpc.Status.
 *
 * A unary request is the first JSON value in the body, or an empty message if there is none. The rest of the body is
 * read and discarded. A bidirectional stream receives one message per JSON value until the body ends. As in etcd,
 * invalid JSON silently half-closes the stream.
 */
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { LongJobs } from "../../../base/io/long-jobs.ts";
import { Semaphore } from "../../../base/io/semaphore.ts";
import type { MessageCodec, MethodInfo } from "../../../base/proto/message-codec.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import { editDistance } from "../../../base/text/closest-names.ts";
import type { GrpcMethod, GrpcRouter } from "../../../wire/grpc/server-call.ts";
import { ClientGoneError, type HttpExchange, type HttpHandler } from "../../../wire/http/http-exchange.ts";
import type { TransportMetrics } from "../../../wire/server/transport-metrics.ts";
import type { Tracer } from "../../../wire/tracing/tracer.ts";
import { wireError } from "../grpc/call-gate.ts";
import { CANCELED, EXPIRED, GatewayCall, type GatewayFailure } from "./gateway-call.ts";
import { gatewayTimeoutMs } from "./gateway-metadata.ts";
import { GatewayResponse, refuse } from "./gateway-response.ts";
import { GATEWAY_ROUTES } from "./gateway-routes.ts";
import { type InputResult, JsonInput } from "./json-input.ts";

export interface GatewayOptions {
  readonly methods: GrpcRouter;
  readonly metrics: TransportMetrics;
  readonly tracer?: Tracer | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The maximum size of a request once it is encoded as protobuf: --max-request-bytes + 512 KiB. */
  readonly messageBytesMax: number;
}

/** The time limit for receiving a request body, except for client streams. A slower client is disconnected. */
const BODY_TIMEOUT_MS = 300_000;
/** JSON may be this many times as large as its protobuf message, because of base64, escapes and white space. */
const JSON_FACTOR = 4;
/** The maximum number of large requests that are converted from JSON concurrently. */
const CONVERSIONS_MAX = 2;
/** A longer unknown path gets no "Did you mean" suggestion. */
const PATH_LENGTH_MAX = 64;

/**
 * Returns the 404 message, which suggests a similar route.
 * DIVERGES: etcd says only "Not Found".
 */
function notFoundText(path: string): string {
  // Allow at most one edit. With two, /v3/kv/get would suggest /v3/kv/put.
  const isClose = (route: string): boolean => route !== path && editDistance(path.toLowerCase(), route) <= 1;
  const closest = path.length > PATH_LENGTH_MAX ? undefined : [...GATEWAY_ROUTES.keys()].find(isClose);
  return closest === undefined ? "Not Found" : `Not Found. Did you mean ${closest}?`;
}

/** Returns the handler for all paths under /v3/. */
export function gatewayHandler(options: GatewayOptions): HttpHandler {
  const { clock } = options;
  const inputs = {
    bytesMax: options.messageBytesMax * JSON_FACTOR,
    clock,
    jobs: new LongJobs(clock),
    conversions: new Semaphore({ activeMax: CONVERSIONS_MAX }),
  };
  return (exchange) => {
    const route = GATEWAY_ROUTES.get(exchange.path);
    const method = route === undefined ? undefined : options.methods.get(route.path);
    if (route === undefined || method === undefined) {
      refuse(exchange, { code: GrpcCode.NotFound, message: notFoundText(exchange.path) });
      return;
    }
    if (methodOf(exchange) !== "POST") {
      refuse(exchange, { code: GrpcCode.Unimplemented, message: "Method Not Allowed" });
      return;
    }
    const timeout = exchange.header("grpc-timeout") ?? "";
    const timeoutMs = timeout === "" ? undefined : gatewayTimeoutMs(timeout);
    if (timeout !== "" && timeoutMs === undefined) {
      refuse(exchange, { code: GrpcCode.InvalidArgument, message: `invalid grpc-timeout: ${timeout}` });
      return;
    }
    const announcedBytes = Number(exchange.header("content-length")) || 0;
    const body = { chunks: exchange.bodyStream(), announcedBytes, charge: exchange.charge, caller: exchange };
    const input = new JsonInput(body, route.request as MessageCodec<object>, inputs);
    // A timeout of zero counts as none, as in grpc-gateway.
    const deadlineMs = timeoutMs === undefined || timeoutMs === 0 ? undefined : clock.now() + timeoutMs;
    const request = new GatewayRequest(exchange, route, input, options, deadlineMs);
    void request.run(method).catch((error: unknown) => request.handleError(error));
  };
}

/** Returns the HTTP method. A form POST may override it with the X-HTTP-Method-Override header. */
function methodOf(exchange: HttpExchange): string {
  const override = exchange.header("x-http-method-override") ?? "";
  const isForm = exchange.header("content-type") === "application/x-www-form-urlencoded";
  return override !== "" && isForm && exchange.method === "POST" ? override.toUpperCase() : exchange.method;
}

class GatewayRequest {
  readonly #exchange: HttpExchange;
  readonly #route: MethodInfo;
  readonly #options: GatewayOptions;
  readonly #input: JsonInput;
  /** The call's deadline. The time spent receiving the body counts towards it. */
  readonly #deadlineMs: number | undefined;
  #call: GatewayCall | undefined;

  constructor(
    exchange: HttpExchange,
    route: MethodInfo,
    input: JsonInput,
    options: GatewayOptions,
    deadlineMs: number | undefined,
  ) {
    this.#exchange = exchange;
    this.#route = route;
    this.#options = options;
    this.#deadlineMs = deadlineMs;
    this.#input = input;
  }

  async run(method: GrpcMethod): Promise<void> {
    if (this.#route.clientStreaming && method.kind === "stream") {
      const call = this.#begin();
      if (call === undefined) return await this.#input.discard();
      method.open(call);
      while (await this.#feed(call));
    } else await this.#serveFirst(method);
    // Drain the body even if it was rejected, because the connection's next request comes after it.
    await this.#input.discard();
  }

  /**
   * Serves the first JSON value of the body as the request. Draining the rest of the body may take long, so the
   * message, the call and its response are not retained afterwards: they no longer count against the clients' memory
   * budget.
   */
  async #serveFirst(method: GrpcMethod): Promise<void> {
    const timer = this.#options.clock.setTimer(BODY_TIMEOUT_MS, () => this.#exchange.abort());
    let input: InputResult;
    try {
      input = await this.#input.next();
    } finally {
      timer.cancel();
    }
    const message = this.#messageOf(input);
    if (message !== undefined) this.#serve(method, message);
    this.#call = undefined;
  }

  #serve(method: GrpcMethod, message: Uint8Array): void {
    const call = this.#begin();
    if (call === undefined) return;
    if (method.kind === "unary") {
      call.handle(method, message);
    } else {
      method.open(call);
      call.deliver(message);
      call.halfClose();
    }
  }

  /**
   * Creates the call. If the deadline has passed or the client has disconnected, sends an error and returns undefined.
   */
  #begin(): GatewayCall | undefined {
    const { metrics, clock, tracer } = this.#options;
    const exchange = this.#exchange;
    if (this.#deadlineMs !== undefined && clock.now() >= this.#deadlineMs) {
      refuse(exchange, EXPIRED);
      return undefined;
    }
    const call = new GatewayCall({
      method: this.#route.path,
      connection: exchange.connection,
      charge: exchange.charge,
      header: (name) => exchange.header(name),
      receiverOf: (made) => new GatewayResponse(made, exchange, this.#route, this.#options),
      metrics,
      clock,
      deadlineMs: this.#deadlineMs,
      tracer,
    });
    this.#call = call;
    const onCancel = (): void => {
      if (call.finished) return;
      call.cancel();
      // A client that has only half-closed its connection can still receive this error.
      refuse(exchange, CANCELED);
    };
    setCallbacks(exchange, { onCancel });
    if (!exchange.cancelled) return call;
    // Cancel the call. A closed WebSocket looks like an empty body, which would otherwise run as an empty request.
    onCancel();
    return undefined;
  }

  /**
   * Passes the body's next JSON value to the call. Returns false once the body ends or is invalid. The loop is in the
   * caller, because a loop here would retain each message until the next one arrives.
   */
  async #feed(call: GatewayCall): Promise<boolean> {
    const input = await this.#input.next();
    if (input.kind === "message" && input.bytes.length <= this.#options.messageBytesMax) {
      call.deliver(input.bytes);
      await call.receiving();
      return true;
    }
    if (input.kind === "error")
      this.#options.logger.debug("the gateway could not decode a request", { error: input.reason });
    if (input.kind === "end" || input.kind === "error") call.halfClose();
    else call.refuse(this.#oversized(input));
    return false;
  }

  /** Returns the encoded request. If the body is invalid or too large, sends an error and returns undefined. */
  #messageOf(input: InputResult): Uint8Array | undefined {
    if (input.kind === "end") return new Uint8Array(0);
    if (input.kind === "message" && input.bytes.length <= this.#options.messageBytesMax) return input.bytes;
    if (input.kind === "error") refuse(this.#exchange, { code: GrpcCode.InvalidArgument, message: input.reason });
    else refuse(this.#exchange, this.#oversized(input));
    return undefined;
  }

  #oversized(input: InputResult): GatewayFailure {
    const max = this.#options.messageBytesMax;
    const bytes = input.kind === "message" ? input.bytes.length : max * JSON_FACTOR;
    return {
      code: GrpcCode.ResourceExhausted,
      message: `grpc: received message larger than max (${bytes} vs. ${max})`,
    };
  }

  /** Handles an exception from a method, or from reading the body. */
  handleError(error: unknown): void {
    if (error instanceof ClientGoneError) {
      this.#call?.cancel();
      return;
    }
    const failure = wireError(error);
    this.#options.logger.error("gateway request failed", { path: this.#exchange.path, error: failure.message });
    if (this.#call === undefined) refuse(this.#exchange, failure);
    else this.#call.refuse(failure);
  }
}
