/**
 * A structured logger modelled on zap. Implementations: `cli/log` writes zap's JSON or console format, tests collect
 * the lines, and the simulation traces them.
 */
export interface Logger {
  /** Logs details that are only useful for debugging. */
  debug(message: string, fields?: LogFields): void;
  /** Logs an event of normal operation. */
  info(message: string, fields?: LogFields): void;
  /** Logs a condition that may need attention. */
  warn(message: string, fields?: LogFields): void;
  /** Logs a failure. */
  error(message: string, fields?: LogFields): void;
  /** A logger that adds these fields to each line. */
  with(fields: LogFields): Logger;
}

/**
 * The structured fields of a log line. A bigint prints as a decimal number. The caller formats durations as Go duration
 * strings.
 */
export type LogFields = Readonly<Record<string, LogValue>>;
/** What a field of a log line can hold. */
export type LogValue =
  string | number | bigint | boolean | null | undefined | readonly LogValue[] | { readonly [key: string]: LogValue };

const QUOTED_CHARACTERS_MAX = 1024;

/**
 * Truncates untrusted text for logging.
 * DIVERGES: etcd logs such text in full, so a gzipped request of 2 KB can produce a 12 MB log line.
 */
export function truncateForLog(text: string, charactersMax: number = QUOTED_CHARACTERS_MAX): string {
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}...` : text;
}

/**
 * Prepares a user name from a refused or failed request for logging. It may be a `NAME:PASSWORD` in the wrong place.
 * DIVERGES: etcd logs the whole name.
 */
export function userForLog(name: string): string {
  return truncateForLog(name.replace(/:.+/s, ":REDACTED"));
}

/** Applies {@link userForLog} to the fields `name` and `user`, in which requests name a user. */
export function withUserForLog<T extends object>(request: T): T {
  const isUser = (field: string): boolean => field === "name" || field === "user";
  return Object.fromEntries(
    Object.entries(request).map(([field, value]) => [field, isUser(field) ? userForLog(String(value)) : value]),
  ) as T;
}

/** A logger that discards all messages. */
export const SILENT_LOGGER: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  with: () => SILENT_LOGGER,
};

/** The settings of the flag `--log-rotation-config-json`. */
export interface LogRotationConfig {
  /** The file size that triggers a rotation. 0 means 100 MB. */
  readonly maxSizeMegabytes: number;
  /** Rotated files older than this are removed. 0 means no limit. */
  readonly maxAgeDays: number;
  readonly maxBackups: number;
  readonly localTime: boolean;
  readonly compress: boolean;
}
