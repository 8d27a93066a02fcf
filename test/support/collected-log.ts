/** A log sink that collects JSON log lines without their time and caller, as in the golden files. */
import type { LogSink } from "../../src/io/node/log-sink.ts";

export class CollectedLog implements LogSink {
  readonly lines: Record<string, unknown>[] = [];
  write(line: string): void {
    const { ts: _ts, caller: _caller, ...rest } = JSON.parse(line) as Record<string, unknown>;
    this.lines.push(rest);
  }
  flushSync(): void {}
  async close(): Promise<void> {}
}
