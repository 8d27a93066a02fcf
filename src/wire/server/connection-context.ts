/** The shared state that a transport passes to each HTTP/2 connection that it accepts. */

import type { Interned } from "../../base/collections/interned.ts";
import type { Logger } from "../../base/io/logger.ts";
import type { TurnBudget } from "../../base/io/turn-budget.ts";
import type { Deadlines } from "../grpc/deadlines.ts";
import type { Inflater } from "../grpc/inflater.ts";
import type { ReplyMemory } from "../grpc/reply-memory.ts";
import type { GrpcRouter } from "../grpc/server-call.ts";
import type { HttpHandler } from "../http/http-exchange.ts";
import type { KeptHead } from "../http2/head-cache.ts";
import type { HeldPings } from "../http2/held-pings.ts";
import type { KeepaliveOptions } from "../http2/keepalive.ts";
import type { ClientMemory } from "../socket/client-memory.ts";
import type { Tracer } from "../tracing/tracer.ts";
import type { ClientShedder } from "./client-shedder.ts";
import type { RequestHead } from "./request-head.ts";
import type { RequestTurns } from "./request-turns.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

/** Returns the CORS response headers for a request with this `Origin` header. */
export type OriginHeaders = (origin: string) => Readonly<Record<string, string>>;

export interface ServerConnectionContext {
  readonly router: GrpcRouter | undefined;
  readonly http: HttpHandler | undefined;
  readonly originHeaders: OriginHeaders | undefined;
  readonly logger: Logger;
  readonly metrics: TransportMetrics;
  readonly tracer: Tracer | undefined;
  readonly shedder: ClientShedder | undefined;
  readonly deadlines: Deadlines;
  readonly heldPings: HeldPings;
  readonly heads: Interned<KeptHead<RequestHead>>;
  readonly makeHead: (fields: readonly string[]) => RequestHead;
  /** Cache of the HPACK encodings of recurring response headers and trailers. */
  readonly replyBlocks: Interned<Uint8Array>;
  /** Buffer pool for the chunks of large responses. */
  readonly replyMemory: ReplyMemory;
  readonly clientMemory: ClientMemory;
  /** Time budget per turn for resuming calls that waited for their client to read earlier responses. */
  readonly replyTurns: TurnBudget;
  /**
   * Schedulers for expensive requests (request-turns.ts). `largeTurns` takes the messages larger than one frame, so
   * that they do not delay those in `smallTurns`.
   */
  readonly largeTurns: RequestTurns;
  readonly smallTurns: RequestTurns;
  readonly inflater: Inflater;
  readonly keepalive: KeepaliveOptions;
  readonly allowsTlsPings: boolean;
  /** The frames that the server sends first on every connection. */
  readonly preface: Uint8Array;
  /** Names of services that have methods in the router. */
  readonly services: ReadonlySet<string>;
}
