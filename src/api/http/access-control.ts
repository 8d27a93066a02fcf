/**
 * The checks that every HTTP request to a client listener passes first (etcd server/embed/serve.go, accessController).
 * Legacy paths are rewritten. On plaintext connections, hosts outside the whitelist are rejected (DNS rebinding,
 * CVE-2018-5702). Responses get CORS headers, and OPTIONS requests are handled here.
 *
 * DIVERGES: while authentication is on, etcd's gateway rejects client certificates that have a common name. This
 * gateway ignores the common name (`gateway-call.ts`), so the client is anonymous until it logs in.
 */
import { splitHostPort } from "../../base/go/go-address.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { type Logger, truncateForLog } from "../../io/logger.ts";
import { httpError } from "../../net/transport/http/http-error.ts";
import type { HttpHandler } from "../../net/transport/http/http-exchange.ts";
import type { ConnectionInfo } from "../../net/transport/socket/connection-info.ts";

export interface AccessRules {
  /** The allowed CORS origins. An empty list or "*" allows all. */
  readonly cors: readonly string[];
  /** The allowed host names, without ports. An empty list or "*" allows all. */
  readonly hostWhitelist: readonly string[];
}

/** The parts of a request that the access checks read. */
export interface AccessRequest {
  readonly path: string;
  readonly connection: ConnectionInfo;
  header(name: string): string | undefined;
}

export interface AccessRefusal {
  readonly status: number;
  readonly text: string;
}

export class AccessControl {
  readonly #logger: Logger;
  readonly #hosts: ReadonlySet<string> | undefined;
  readonly #origins: ReadonlySet<string> | undefined;

  constructor(rules: AccessRules, logger: Logger) {
    this.#logger = logger;
    this.#hosts = setOf(rules.hostWhitelist);
    this.#origins = setOf(rules.cors);
  }

  /** Wraps `next` in a handler that applies the access rules first. */
  guard(next: HttpHandler): HttpHandler {
    return (exchange) => {
      exchange.path = rewritten(exchange.path);
      const refusal = this.refusal(exchange);
      if (refusal !== undefined) {
        httpError(exchange, refusal.status, refusal.text);
        return;
      }
      exchange.commonHeaders = this.originHeaders(exchange.header("origin") ?? "");
      if (exchange.method === "OPTIONS") exchange.respond(200, {}, "");
      else next(exchange);
    };
  }

  /** Returns why the request is rejected, or undefined to admit it. `request.path` must already be rewritten. */
  refusal(request: AccessRequest): AccessRefusal | undefined {
    if (request.connection.tls !== undefined) return undefined;
    const host = hostName(request.header("host") ?? "");
    if (this.#hosts === undefined || this.#hosts.has(host)) return undefined;
    this.#logger.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host: truncateForLog(host) });
    return { status: 421, text: unknownHostText(host) };
  }

  /** Returns the CORS headers for a request from this origin, or none if the origin is not allowed. */
  readonly originHeaders = (origin: string): Readonly<Record<string, string>> => {
    if (this.#origins !== undefined && !this.#origins.has(origin)) return {};
    return {
      "access-control-allow-headers": "accept, content-type, authorization",
      "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
      "access-control-allow-origin": this.#origins === undefined ? "*" : origin,
    };
  };
}

/** Returns the allowed names as a set, or undefined if all names are allowed. */
function setOf(names: readonly string[]): ReadonlySet<string> | undefined {
  return names.length === 0 || names.includes("*") ? undefined : new Set(names);
}

/** Rewrites etcd 3.3's gateway prefix /v3beta/ to /v3/. */
export function rewritten(path: string): string {
  return path.startsWith("/v3beta/") ? `/v3/${path.slice("/v3beta/".length)}` : path;
}

function hostName(host: string): string {
  const split = splitHostPort(host);
  return split.ok ? split.host : host;
}

/** Returns etcd's exact message for an unknown host, because operators search for its wording. */
function unknownHostText(host: string): string {
  return `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${goQuote(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`;
}
