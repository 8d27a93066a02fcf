/** Validates the logging settings, with etcd's error messages. Source of behaviour: etcd embed.Config setupLogging. */
import { goQuote, goQuoteRune } from "../../base/go/go-quote.ts";
import { closestNames } from "../../base/text/closest-names.ts";
import type { LoggingConfig, LogLevel, LogRotationConfig } from "../../etcd/member/config/config.ts";
import type { LogDraft } from "./config-draft.ts";
import { isMap } from "./document-decoder.ts";
import type { SettingWarning } from "./setting-warnings.ts";

export type LoggingResult =
  | { readonly kind: "ok"; readonly logging: LoggingConfig }
  | { readonly kind: "refused"; readonly reason: string }
  /** An error on which etcd panics. Only the exit status matches etcd's; the text differs. */
  | { readonly kind: "panic"; readonly text: string };

const DEFAULT_OUTPUT = "default";
const LEVELS: ReadonlyMap<string, LogLevel> = new Map([
  ["debug", "debug"],
  ["", "info"],
  ["info", "info"],
  ["warn", "warn"],
  ["warning", "warn"],
  ["error", "error"],
  ["dpanic", "dpanic"],
  ["panic", "panic"],
  ["fatal", "fatal"],
]);

/** Validates the logging settings. This runs first, because errors in the other settings are written to that log. */
export function validateLogging(log: LogDraft): LoggingResult {
  const refuse = (reason: string): LoggingResult => ({ kind: "refused", reason });
  if (log.logger === "capnslog") return refuse("--logger=capnslog is removed in v3.5");
  if (log.logger !== "zap") return refuse(`unknown logger option ${goQuote(log.logger)}`);
  const outputs = log.outputs.length === 0 ? [DEFAULT_OUTPUT] : log.outputs;
  if (outputs.length > 1 && outputs.includes(DEFAULT_OUTPUT))
    return refuse(`multi logoutput for ${goQuote(DEFAULT_OUTPUT)} is not supported yet`);
  let rotation: LogRotationConfig | undefined;
  if (log.rotates) {
    const files = outputs.filter((output) => ![DEFAULT_OUTPUT, "stderr", "stdout"].includes(output));
    if (files.length > 1 || (files.length === 0 && outputs.length === 1))
      return refuse(
        "with --enable-log-rotation, there must be exactly one file in --log-outputs, as in --log-outputs=stderr,etcd.log",
      );
    const parsed = parseRotation(log.rotationJson);
    if (!parsed.ok) return refuse(parsed.reason);
    rotation = parsed.rotation;
  }
  const level = LEVELS.get(log.level) ?? LEVELS.get(log.level.toLowerCase());
  if (level === undefined) return { kind: "panic", text: levelRefusal(log.level) };
  if (!["json", "console", ""].includes(log.format))
    return refuse(`unknown log format: ${log.format}, supported values json, console`);
  // There is no journald client. Output for systemd's journal goes to stderr, which systemd also collects.
  const named = outputs.map((output) =>
    output === DEFAULT_OUTPUT || output === "systemd/journal" ? "stderr" : output,
  );
  const merged = named.includes("/dev/null") ? ["/dev/null"] : [...new Set(named)].sort();
  const format = log.format === "console" ? "console" : "json";
  return { kind: "ok", logging: { level, format, outputs: merged, rotation } };
}

function levelRefusal(typed: string): string {
  const [closest] = closestNames(typed, [...LEVELS.keys()]);
  const hint = closest ? ` Did you mean ${closest}?` : "";
  return `invalid log-level: unrecognized level: ${goQuote(typed)}, expected one such as debug, info, warn or error.${hint}\n`;
}

/**
 * Warns about log rotation settings that are not valid JSON or have keys that etcd ignores. `name` is the option's name
 * as the user writes it.
 */
export function rotationWarnings({ rotates, rotationJson }: LogDraft, name: string): SettingWarning[] {
  if (!rotates) return [];
  let json: unknown;
  try {
    json = JSON.parse(rotationJson);
  } catch {
    const fault = /^\s*(\{|'|$)/.test(rotationJson) ? "with its keys in double quotes" : "not the path of a file";
    return [{ setting: name, message: `${name} takes the JSON itself, ${fault}: ${ROTATION_EXAMPLE}` }];
  }
  const known = Object.keys(ROTATION_KINDS);
  const unknown = Object.keys(isMap(json) ? json : {}).filter((key) => !known.includes(key.toLowerCase()));
  return unknown.map((key) => {
    const [closest] = closestNames(key.toLowerCase().replace(/[-_]/g, ""), known);
    const hint =
      closest === undefined
        ? "The keys are maxsize, maxage, maxbackups, localtime and compress"
        : `Did you mean ${closest}?`;
    return { setting: name, message: `${name}: the key ${goQuote(key)} has no effect. ${hint}` };
  });
}

const ROTATION_EXAMPLE = `'{"maxsize": 100, "maxbackups": 5}'`;
const ROTATION_KINDS: Readonly<Record<string, "int" | "bool" | "string">> = {
  filename: "string",
  maxsize: "int",
  maxage: "int",
  maxbackups: "int",
  localtime: "bool",
  compress: "bool",
};

function parseRotation(
  text: string,
): { readonly ok: true; readonly rotation: LogRotationConfig } | { readonly ok: false; readonly reason: string } {
  const refuse = (reason: string) => ({ ok: false, reason }) as const;
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return refuse(`improperly formatted log rotation config: ${syntaxReason(text)}`);
  }
  if (json === null) json = {};
  if (typeof json !== "object" || Array.isArray(json))
    return refuse(`invalid log rotation config: expected a JSON object such as {"maxsize": 100}`);
  const values: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(json as object)) {
    const name = key.toLowerCase();
    const kind = ROTATION_KINDS[name];
    if (kind === undefined || value === null) continue;
    const fits =
      kind === "int"
        ? Number.isSafeInteger(value)
        : kind === "bool"
          ? typeof value === "boolean"
          : typeof value === "string";
    if (!fits) {
      const expected = { int: "a whole number", bool: "true or false", string: "a string" }[kind];
      return refuse(`invalid log rotation config: ${name}: expected ${expected}, not ${JSON.stringify(value)}`);
    }
    values[name] = value;
  }
  return {
    ok: true,
    rotation: {
      maxSizeMegabytes: (values.maxsize as number | undefined) ?? 0,
      maxAgeDays: (values.maxage as number | undefined) ?? 0,
      maxBackups: (values.maxbackups as number | undefined) ?? 0,
      localTime: (values.localtime as boolean | undefined) ?? false,
      compress: (values.compress as boolean | undefined) ?? false,
    },
  };
}

/**
 * Returns Go's message for a JSON syntax error. Only two errors are recognized, which are easy to detect without a JSON
 * parser of our own.
 */
function syntaxReason(text: string): string {
  const trimmed = text.trimStart();
  if (trimmed === "") return "unexpected end of JSON input";
  if (!/^[[{"0-9tfn-]/.test(trimmed))
    return `invalid character ${goQuoteRune(trimmed[0]!)} looking for beginning of value`;
  if (/^\{\s*[^"}\s]/.test(trimmed)) {
    const character = /^\{\s*([^\s])/.exec(trimmed)![1]!;
    return `invalid character ${goQuoteRune(character)} looking for beginning of object key string`;
  }
  return "unexpected end of JSON input";
}
