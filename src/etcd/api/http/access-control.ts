/**
 * The checks that every HTTP request to a client listener passes first (etcd server/embed/serve.go, accessController).
 * Legacy paths are rewritten. On plaintext connections, hosts outside the whitelist are rejected (DNS rebinding,
 * CVE-2018-5702). Responses get CORS headers, and OPTIONS requests are handled here.
 *
 * DIVERGES: on every listener, a web page gets in only from the server's own origin or one that --cors names. etcd
 * admits all origins by default, and executes the request of any other origin, too (SECURITY.md).
 *
 * DIVERGES: while authentication is on, etcd's gateway rejects client certificates that have a common name. This
 * gateway ignores the common name (`gateway-call.ts`), so the client is anonymous until it logs in.
 */
import { isIp, splitHostPort } from "../../../base/go/go-address.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { type GoUrl, isLocal } from "../../../base/go/go-url.ts";
import { type Logger, truncateForLog } from "../../../base/io/logger.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpHandler } from "../../../wire/http/http-exchange.ts";
import type { ConnectionInfo } from "../../../wire/socket/connection-info.ts";

export interface AccessRules {
  /** The allowed CORS origins. "*" allows all. Absent in a program without --cors. */
  readonly cors?: readonly string[];
  /** The allowed host names, without ports. An empty list or "*" allows all. */
  readonly hostWhitelist: readonly string[];
  /** The server's own names, at which a browser may open its pages. */
  readonly advertiseClientUrls?: readonly GoUrl[];
  readonly advertisePeerUrls?: readonly GoUrl[];
  readonly listenClientUrls?: readonly GoUrl[];
  readonly listenClientHttpUrls?: readonly GoUrl[];
  readonly listenPeerUrls?: readonly GoUrl[];
  readonly listenMetricsUrls?: readonly GoUrl[];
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
  readonly #originRefusal: AccessRefusal;
  readonly #ownNames: ReadonlySet<string>;
  readonly #ownOrigins: ReadonlySet<string>;

  constructor(rules: AccessRules, logger: Logger) {
    this.#logger = logger;
    this.#hosts = setOf(rules.hostWhitelist);
    this.#origins = rules.cors?.includes("*") === true ? undefined : new Set(rules.cors?.flatMap(originForms));
    const text = rules.cors
      ? "the request's Origin is not in --cors"
      : "this server admits no other Origin than its own";
    this.#originRefusal = { status: 403, text };
    const advertised = [...(rules.advertiseClientUrls ?? []), ...(rules.advertisePeerUrls ?? [])];
    const names = ["localhost", ...rules.hostWhitelist, ...advertised.map(({ hostname }) => hostname)];
    this.#ownNames = new Set(names.map((name) => name.toLowerCase()));
    const listening = [
      rules.listenClientUrls,
      rules.listenClientHttpUrls,
      rules.listenPeerUrls,
      rules.listenMetricsUrls,
    ];
    const own = [...advertised, ...listening.flatMap((urls) => urls ?? [])];
    this.#ownOrigins = new Set(own.flatMap(({ scheme, host }) => webUrl(`${scheme}://${host}`)?.origin ?? []));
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

  /** Like {@link guard} for a listener without the gateway: it only keeps out web pages. */
  guardPages(next: HttpHandler, isBrowser: (request: AccessRequest) => boolean = looksLikeBrowser): HttpHandler {
    return (exchange) => {
      const refusal = this.#pageRefusal(exchange, isBrowser);
      if (refusal === undefined) next(exchange);
      else httpError(exchange, refusal.status, refusal.text);
    };
  }

  /**
   * A GET request to a peer port can return data, so the test for a browser must be one that no script can evade. Every
   * browser sends Accept-Language, a script cannot remove it, and no member sends it.
   */
  guardPeers(next: HttpHandler): HttpHandler {
    return this.guardPages(next, (request) => request.header("accept-language") !== undefined);
  }

  /** Returns why the request is rejected, or undefined to admit it. `request.path` must already be rewritten. */
  refusal(request: AccessRequest): AccessRefusal | undefined {
    const host = hostName(request.header("host") ?? "");
    const isListed = request.connection.tls !== undefined || this.#hosts === undefined || this.#hosts.has(host);
    return isListed ? this.#pageRefusal(request, looksLikeBrowser) : this.#unknownHost(host);
  }

  /**
   * A browser sends Origin with every WebSocket and POST, also to the page's own origin, which DNS rebinding can point
   * at this server. Only a GET to the page's own origin lacks it, and then Host has the page's name.
   */
  #pageRefusal(request: AccessRequest, isBrowser: (request: AccessRequest) => boolean): AccessRefusal | undefined {
    if (this.#origins === undefined) return undefined;
    const origin = request.header("origin");
    if (origin !== undefined)
      return this.#origins.has(origin) || this.#isOwn(origin, request.connection) ? undefined : this.#originRefusal;
    if (request.connection.tls !== undefined || !isBrowser(request)) return undefined;
    const authority = request.header("host") ?? "";
    const host = hostName(authority);
    const isKnown = isIp(host) || this.#ownNames.has(host) || this.#origins.has(`http://${authority}`);
    return isKnown ? undefined : this.#unknownHost(host);
  }

  /**
   * Many WebSocket libraries send the URL that they dial as Origin. No foreign page is served from there. The address
   * that accepted the connection stands for a listen URL such as 0.0.0.0. Host proves nothing: a page can rebind it.
   */
  #isOwn(origin: string, { localAddress, tls }: ConnectionInfo): boolean {
    const claimed = webUrl(origin)?.origin;
    if (claimed === undefined) return false;
    if (this.#ownOrigins.has(claimed)) return true;
    const local = webUrl(`${tls === undefined ? "http" : "https"}://${localAddress}`);
    if (local === undefined) return false;
    if (claimed === local.origin) return true;
    local.hostname = "localhost";
    return claimed === local.origin && isLocal({ scheme: "http", hostname: hostName(localAddress) });
  }

  #unknownHost(host: string): AccessRefusal {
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

/** Browsers send an origin in lower case, and without its scheme's default port. WebSocket libraries may keep both. */
function originForms(origin: string): string[] {
  return [origin, origin.toLowerCase().replace(/^(http:.*):80$|^(https:.*):443$/, "$1$2")];
}

/** Parses an http or https URL. ws and wss count as those. */
function webUrl(text: string): URL | undefined {
  const url = URL.parse(text.replace(/^ws/i, "http"));
  return url?.protocol.startsWith("http") === true && url.origin !== "null" ? url : undefined;
}

/** Some programs send a browser's User-Agent, and others Accept-Language, but hardly any both. */
function looksLikeBrowser(request: AccessRequest): boolean {
  if (request.header("sec-fetch-site") !== undefined) return true;
  return (
    request.header("accept-language") !== undefined && request.header("user-agent")?.startsWith("Mozilla/") === true
  );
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
