/** Captures log output in tests. */
import type { LogFields, Logger } from "../../src/base/io/logger.ts";
import type { LogSink } from "../../src/base/io/node/log-sink.ts";

/** A log sink that collects JSON log lines without their time and caller, as in the golden files. */
export class CollectedLog implements LogSink {
  readonly lines: Record<string, unknown>[] = [];
  write(line: string): void {
    const { ts: _ts, caller: _caller, ...rest } = JSON.parse(line) as Record<string, unknown>;
    this.lines.push(rest);
  }
  flushSync(): void {}
  async close(): Promise<void> {}
}

/** A logger that passes the messages of all levels to `record`. Fields added by `with()` are dropped. */
export function recordingLogger(record: (message: string, fields?: LogFields) => void): Logger {
  const logger: Logger = { debug: record, info: record, warn: record, error: record, with: () => logger };
  return logger;
}
