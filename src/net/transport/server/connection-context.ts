/** What a transport hands to each HTTP/2 connection that it accepts. */

import type { Interned } from "../../../base/collections/interned.ts";
import type { Logger } from "../../../io/logger.ts";
import type { TurnBudget } from "../../../io/turn-budget.ts";
import type { Tracer } from "../../tracing/tracer.ts";
import type { Deadlines } from "../grpc/deadlines.ts";
import type { Inflater } from "../grpc/inflater.ts";
import type { ReplyMemory } from "../grpc/reply-memory.ts";
import type { GrpcRouter } from "../grpc/server-call.ts";
import type { HttpHandler } from "../http/http-exchange.ts";
import type { KeptHead } from "../http2/head-cache.ts";
import type { HeldPings } from "../http2/held-pings.ts";
import type { KeepaliveOptions } from "../http2/keepalive.ts";
import type { ClientMemory } from "../socket/client-memory.ts";
import type { RequestHead } from "./request-head.ts";
import type { RequestTurns } from "./request-turns.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

/** What a page of this origin is told about who may read the answer. */
export type OriginHeaders = (origin: string) => Readonly<Record<string, string>>;

/** What all connections of a transport share. */
export interface ServerConnectionContext {
  readonly router: GrpcRouter | undefined;
  readonly http: HttpHandler | undefined;
  readonly originHeaders: OriginHeaders | undefined;
  readonly logger: Logger;
  readonly metrics: TransportMetrics;
  readonly tracer: Tracer | undefined;
  readonly deadlines: Deadlines;
  readonly heldPings: HeldPings;
  readonly heads: Interned<KeptHead<RequestHead>>;
  readonly makeHead: (fields: readonly string[]) => RequestHead;
  /** Of the recurring header lists of replies. */
  readonly replyBlocks: Interned<Uint8Array>;
  /** For the parts of big replies. */
  readonly replyMemory: ReplyMemory;
  readonly clientMemory: ClientMemory;
  /** For calls that have waited until their client took other replies. */
  readonly replyTurns: TurnBudget;
  /** For messages of more than a frame, and for other requests that take turns: those do not wait behind them. */
  readonly largeTurns: RequestTurns;
  readonly smallTurns: RequestTurns;
  readonly inflater: Inflater;
  readonly keepalive: KeepaliveOptions;
  readonly allowsTlsPings: boolean;
  /** What the server sends first on every connection. */
  readonly preface: Uint8Array;
  /** Names of services that have methods in the router. */
  readonly services: ReadonlySet<string>;
}
