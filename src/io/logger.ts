/**
 * Structured log in zap's shape. Implementations: `cli/log` (zap JSON or console lines), tests (collect), simulation
 * (trace).
 */
export interface Logger {
  /** What only helps to find mistakes. */
  debug(message: string, fields?: LogFields): void;
  /** What happens in normal work. */
  info(message: string, fields?: LogFields): void;
  /** What should be looked at. */
  warn(message: string, fields?: LogFields): void;
  /** What went wrong. */
  error(message: string, fields?: LogFields): void;
  /** A logger that adds these fields to each line. */
  with(fields: LogFields): Logger;
}

/** bigint values print as decimal numbers; durations are given as text in Go's form by the caller. */
export type LogFields = Readonly<Record<string, LogValue>>;
/** What a field of a log line can hold. */
export type LogValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | readonly LogValue[]
  | { readonly [key: string]: LogValue };

const QUOTED_CHARACTERS_MAX = 1024;

/**
 * For a text whose length a stranger chooses. DIVERGES: etcd logs it whole, and a request of 2 KB in gzip makes a line
 * of 12 MB.
 */
export function shortened(text: string, charactersMax: number = QUOTED_CHARACTERS_MAX): string {
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}...` : text;
}

/** Drops everything. */
export const SILENT_LOGGER: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  with: () => SILENT_LOGGER,
};

/** The flag `--log-rotation-config-json`. */
export interface LogRotationConfig {
  /** 0: 100 MB. */
  readonly maxSizeMegabytes: number;
  /** 0: no limit. */
  readonly maxAgeDays: number;
  readonly maxBackups: number;
  readonly localTime: boolean;
  readonly compress: boolean;
}
