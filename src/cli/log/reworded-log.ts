/**
 * A logger that rewrites flag names in advice to the form in which the member was configured: environment variables or
 * configuration keys. etcd's own messages stay unchanged, because people search for them.
 */
import { isAllFlags, reworded, type Wording } from "../../base/text/settings-form.ts";
import type { LogFields, LogValue } from "../../io/logger.ts";
import type { ServerLogger } from "./zap-logger.ts";

/** The log fields that are rewritten. Other fields hold data, which may be user data. */
const ADVICE_FIELDS = ["hint", "next-step", "reason", "cause", "error"];

const ETCD_TEXT = new RegExp(
  [
    "^scheme is .* while --",
    "TLS key/cert \\(--cert-file",
    "but missing from --initial-",
    "to match --initial-cluster=",
    "^cannot bind both --listen",
    "^detected disallowed custom content in v2store",
    "^--(heartbeat-interval|election-timeout|compact-hash-check-time)( must be >0|\\[)",
    "^--advertise-client-urls is required when",
    '^--[a-z-]+ .* must be ("host:port"|in the format)',
    "^both --discovery-token",
    "^--discovery-endpoints must not",
    "^--logger=capnslog",
    "^multiple discovery or bootstrap flags",
    "^v2 proxy is deprecated",
  ].join("|"),
);

export function logText(text: string, wording: Wording): string {
  return !/--|flag/.test(text) || ETCD_TEXT.test(text) ? text : reworded(text, wording);
}

/**
 * Wraps a logger. If the member uses a configuration file, each rewritten line also gets the file's path in the field
 * `config-file`.
 */
export function rewordedLogger(logger: ServerLogger, wording: Wording): ServerLogger {
  if (isAllFlags(wording.form)) return logger;
  const line = (level: "info" | "warn" | "error" | "fatal") => (message: string, fields?: LogFields) => {
    const text = logText(message, wording);
    const changed: Record<string, LogValue> = {};
    for (const name of ADVICE_FIELDS) {
      const value = fields?.[name];
      const advice = typeof value === "string" ? logText(value, wording) : value;
      if (advice !== value) changed[name] = advice;
    }
    if (text === message && Object.keys(changed).length === 0) logger[level](message, fields);
    else logger[level](text, { ...fields, ...changed, "config-file": wording.form.path || undefined });
  };
  return {
    debug: (message, fields) => logger.debug(message, fields),
    info: line("info"),
    warn: line("warn"),
    error: line("error"),
    fatal: line("fatal"),
    with: (fields) => rewordedLogger(logger.with(fields), wording),
    flushSync: () => logger.flushSync(),
    close: () => logger.close(),
  };
}
