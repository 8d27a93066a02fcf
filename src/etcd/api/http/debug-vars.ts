/**
 * Serves /debug/vars in the format of Go's expvar: the Raft status, the file descriptor limit, the command line, Node's
 * memory statistics and the memory held for clients.
 */
import { type JsonValue, stringifyBigJson } from "../../../base/text/big-json.ts";
import { isMethod } from "../../../wire/http/http-error.ts";
import type { HttpRouter } from "./router.ts";

/** Maps each variable's name to a function that returns its current value. The output is sorted by name. */
export type DebugVariables = Readonly<Record<string, () => JsonValue>>;

export function installDebugVars(router: HttpRouter, variables: DebugVariables): void {
  router.on("/debug/vars", (exchange) => {
    if (!isMethod(exchange, "GET")) return;
    const lines = Object.keys(variables)
      .sort()
      .map((name) => `${JSON.stringify(name)}: ${stringifyBigJson(variables[name]!())}`);
    exchange.respond(200, { "content-type": "application/json; charset=utf-8" }, `{\n${lines.join(",\n")}\n}\n`);
  });
}
