/** HTTP error responses in the format of Go's net/http. etcd's peers match some of their texts. */
import type { HttpExchange } from "./http-exchange.ts";

/** Responds with one line of plain text, like Go's http.Error. */
export function httpError(
  exchange: HttpExchange,
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  exchange.respond(
    status,
    { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff", ...headers },
    `${text}\n`,
  );
}

/** Returns true if the request uses `method`. Otherwise responds with 405 and returns false. */
export function isMethod(exchange: HttpExchange, method: string): boolean {
  if (exchange.method === method) return true;
  httpError(exchange, 405, "Method Not Allowed", { allow: method });
  return false;
}
