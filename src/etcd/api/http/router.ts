/**
 * Routes a listener's plain HTTP requests to handlers, by exact path or by prefix. Unknown and non-canonical paths get
 * the same responses as from Go's ServeMux.
 */
import { percentEncoder } from "../../../base/text/percent-encoding.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange, HttpHandler } from "../../../wire/http/http-exchange.ts";

const escapePath = percentEncoder(/[-$&+,./:;=@\w~!'()*]/);

export class HttpRouter {
  readonly #exact = new Map<string, HttpHandler>();
  readonly #prefixes: { readonly prefix: string; readonly handler: HttpHandler }[] = [];

  /** A path that ends in "/" matches everything below it; the longest match wins. */
  on(path: string, handler: HttpHandler): void {
    if (path.endsWith("/") && path !== "/") {
      this.#prefixes.push({ prefix: path, handler });
      this.#prefixes.sort((a, b) => b.prefix.length - a.prefix.length);
    } else this.#exact.set(path, handler);
  }

  readonly handle: HttpHandler = (exchange) => {
    const { path } = exchange;
    const clean = cleanPath(path);
    if (clean !== path && exchange.method !== "CONNECT") {
      redirect(exchange, clean);
      return;
    }
    const handler = this.#exact.get(path) ?? this.#prefixes.find((p) => path.startsWith(p.prefix))?.handler;
    if (handler !== undefined) handler(exchange);
    else if (this.#prefixes.some((p) => p.prefix === `${path}/`)) redirect(exchange, `${path}/`);
    else httpError(exchange, 404, "404 page not found");
  };
}

/** Returns the canonical path, with empty, "." and ".." segments resolved. A trailing slash is kept. */
function cleanPath(path: string): string {
  if (path === "" || path === "*") return path === "" ? "/" : path;
  if (!path.includes("//") && !path.includes("/.") && path.startsWith("/")) return path;
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  const clean = `/${parts.join("/")}`;
  return path.endsWith("/") && clean !== "/" ? `${clean}/` : clean;
}

function redirect(exchange: HttpExchange, path: string): void {
  const escaped = escapePath(path);
  const location = exchange.query === "" ? escaped : `${escaped}?${exchange.query}`;
  const body =
    exchange.method === "GET" || exchange.method === "HEAD"
      ? `<a href="${escapeHtml(location)}">Temporary Redirect</a>.\n\n`
      : "";
  const headers: Record<string, string> = { location };
  if (body !== "") headers["content-type"] = "text/html; charset=utf-8";
  exchange.respond(307, headers, body);
}

function escapeHtml(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll('"', "&#34;")
    .replaceAll("'", "&#39;");
}
