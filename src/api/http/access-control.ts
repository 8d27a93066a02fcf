/**
 * What every HTTP request to a client listener passes first (etcd server/embed/serve.go, accessController): old paths
 * are rewritten, hosts that are not listed are refused on plaintext (DNS rebinding, CVE-2018-5702), answers get CORS
 * headers, and OPTIONS is answered.
 *
 * DIVERGES: while authentication is on, etcd refuses certificates with a common name at the gateway. Here they are
 * treated like those without: the name never counts there (`gateway-call.ts`), so the client is anonymous until it logs
 * in.
 */
import { splitHostPort } from "../../base/go/go-address.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { type Logger, shortened } from "../../io/logger.ts";
import { httpError } from "../../net/transport/http/http-answer.ts";
import type { HttpHandler } from "../../net/transport/http/http-exchange.ts";
import type { ConnectionInfo } from "../../net/transport/socket/connection-info.ts";

export interface AccessRules {
  /** Origins; none or "*" allows all. */
  readonly cors: readonly string[];
  /** Host names without ports; none or "*" allows all. */
  readonly hostWhitelist: readonly string[];
}

/** What a decision needs of a request. */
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

  /** The handler behind these rules. */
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

  /** Undefined when the request may go on. `path` is the rewritten one. */
  refusal(request: AccessRequest): AccessRefusal | undefined {
    if (request.connection.tls !== undefined) return undefined;
    const host = hostName(request.header("host") ?? "");
    if (this.#hosts === undefined || this.#hosts.has(host)) return undefined;
    this.#logger.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host: shortened(host) });
    return { status: 421, text: unknownHostText(host) };
  }

  /** CORS: which pages may read the answer. */
  readonly originHeaders = (origin: string): Readonly<Record<string, string>> => {
    if (this.#origins !== undefined && !this.#origins.has(origin)) return {};
    return {
      "access-control-allow-headers": "accept, content-type, authorization",
      "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
      "access-control-allow-origin": this.#origins === undefined ? "*" : origin,
    };
  };
}

/** Undefined: everything is allowed. */
function setOf(names: readonly string[]): ReadonlySet<string> | undefined {
  return names.length === 0 || names.includes("*") ? undefined : new Set(names);
}

/** The gateway's path of etcd 3.3. */
export function rewritten(path: string): string {
  return path.startsWith("/v3beta/") ? `/v3/${path.slice("/v3beta/".length)}` : path;
}

function hostName(host: string): string {
  const split = splitHostPort(host);
  return split.ok ? split.host : host;
}

/** The advice of etcd, whose wording operators search for. */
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
