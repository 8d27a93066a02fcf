/** The lines of a JSON log, without time and caller, as the golden files have them. */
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
