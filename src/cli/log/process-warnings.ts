/**
 * Sends warnings from Node and from libraries to the logger. Node would print them as plain text between the structured
 * log lines.
 */
import type { ServerLogger } from "./zap-logger.ts";

/**
 * Replaces Node's warning listener. Honours --no-warnings, NODE_NO_WARNINGS and --disable-warning, as that listener
 * does.
 */
export function logProcessWarnings(logger: Pick<ServerLogger, "warn">): void {
  const printer = process.listeners("warning").find(({ name }) => name === "onWarning");
  if (printer === undefined) return;
  const options = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ");
  const disabled = [...options.matchAll(/--disable-warning[= ]+"?([^\s"]+)/g)].map((match) => match[1]);
  // A user who passes one of these options wants Node's own output.
  if (/--(redirect-warnings|trace-warnings|trace-deprecation)/.test(options)) return;
  process.off("warning", printer);
  process.on("warning", ({ name, message, code, detail }: Error & { code?: string; detail?: string }) => {
    if (disabled.includes(name) || disabled.includes(code)) return;
    logger.warn("Node.js warning", { type: name, code, warning: message, detail });
  });
}
