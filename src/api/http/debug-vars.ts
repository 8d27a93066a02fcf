/**
 * /debug/vars in the form of Go's expvar: raft's status, the limit of descriptors, the command line, memory as Node
 * counts it, and what is held for clients.
 */
import { type JsonValue, stringifyBigJson } from "../../base/text/big-json.ts";
import { isMethod } from "../../net/transport/http/http-answer.ts";
import type { HttpRouter } from "./router.ts";

/** Name -> value at the time of the request. Names print sorted. */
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
