/**
 * The server's logger. It has zap's line formats, levels and sampling, and writes to buffered sinks.
 *
 * Two fields are special in `with`: `caller` sets the line's caller and `logger` its logger name, which zap prints
 * before the message:
 *
 *   const log = logger.with({ caller: "etcdserver/server.go" });
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseGoUrl } from "../../base/go/go-url.ts";
import type { LogFields, Logger } from "../../base/io/logger.ts";
import { fileErrorText } from "../../base/io/node/file-error.ts";
import { DescriptorSink, fileSink, type LogSink } from "../../base/io/node/log-sink.ts";
import { RotatingSink } from "../../base/io/node/rotating-sink.ts";
import type { LoggingConfig, LogLevel } from "../../etcd/member/config/config.ts";
import { consoleLine, fieldsText, jsonLine } from "./zap-line.ts";

const LEVEL_RANK: Readonly<Record<LogLevel, number>> = {
  debug: 0,
  info: 1,
  warn: 2,
  error: 3,
  dpanic: 4,
  panic: 5,
  fatal: 6,
};

/** A log that nobody reads must not keep a failed member from exiting. */
const SETTLE_MS_MAX = 1000;
const SETTLE_STEP_MS = 5;

/** A Logger that can also log fatal errors, be flushed and be closed. */
export interface ServerLogger extends Logger {
  /** Logs at level fatal and flushes before returning. The caller is responsible for exiting the process. */
  fatal(message: string, fields?: LogFields): void;
  with(fields: LogFields): ServerLogger;
  /** Writes all buffered lines before returning. Call it before the process exits. */
  flushSync(): void;
  /** Await it before the last line, so that a busy thread pool cannot write earlier lines after that one. */
  settle(): Promise<void>;
  /** Resolves when all lines are written. */
  close(): Promise<void>;
}

export type LoggerResult =
  { readonly ok: true; readonly logger: ServerLogger } | { readonly ok: false; readonly reason: string };

/** Opens the configured log outputs, and creates a logger that writes to them. */
export function openLogger(config: LoggingConfig): LoggerResult {
  const sinks: LogSink[] = [];
  const clock = new WallClock();
  for (const output of config.outputs) {
    if (output === "stderr") sinks.push(new DescriptorSink(standardStream(2), false));
    else if (output === "stdout") sinks.push(new DescriptorSink(standardStream(1), false));
    else if (config.rotation !== undefined) sinks.push(new RotatingSink(output, config.rotation, () => clock.now()));
    else {
      const sink = openOutput(output);
      if (typeof sink === "string") return { ok: false, reason: `open sink ${JSON.stringify(output)}: ${sink}` };
      sinks.push(sink);
    }
  }
  return {
    ok: true,
    logger: createLogger({ level: config.level, format: config.format, sinks, wallNow: () => clock.now() }),
  };
}

/**
 * Returns the descriptor of stdout or stderr, in non-blocking mode if it is a pipe. A blocking write to a pipe that is
 * not being read would hold its thread forever, and Node waits for all threads before it exits. Node sets that mode
 * when it creates `process.stdout` or `process.stderr`, which would otherwise happen as late as the first HTTP/1.1
 * request.
 */
function standardStream(descriptor: 1 | 2): number {
  return (descriptor === 1 ? process.stdout : process.stderr).fd;
}

/** Creates a logger that writes to the given sinks. `wallNow` returns milliseconds since the epoch, with a fraction. */
export function createLogger(options: {
  readonly level: LogLevel;
  readonly format: "json" | "console";
  readonly sinks: readonly LogSink[];
  readonly wallNow: () => number;
}): ServerLogger {
  return new ZapLogger(new Core(options), "", "etcdmain/etcd.ts", "");
}

/** The state that a logger shares with all loggers derived from it by `with`. */
class Core {
  readonly rank: number;
  readonly console: boolean;
  readonly sinks: readonly LogSink[];
  readonly wallNow: () => number;
  readonly sampler: Sampler = new Sampler();

  constructor(options: {
    readonly level: LogLevel;
    readonly format: "json" | "console";
    readonly sinks: readonly LogSink[];
    readonly wallNow: () => number;
  }) {
    this.rank = LEVEL_RANK[options.level];
    this.console = options.format === "console";
    this.sinks = options.sinks;
    this.wallNow = options.wallNow;
  }
}

class ZapLogger implements ServerLogger {
  readonly #core: Core;
  readonly #name: string;
  readonly #caller: string;
  /** The fields added by `with`, already formatted so that each line can reuse the text. */
  readonly #context: string;

  constructor(core: Core, name: string, caller: string, context: string) {
    this.#core = core;
    this.#name = name;
    this.#caller = caller;
    this.#context = context;
  }

  debug(message: string, fields?: LogFields): void {
    this.#log("debug", message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#log("info", message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#log("warn", message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#log("error", message, fields);
  }

  fatal(message: string, fields?: LogFields): void {
    this.#log("fatal", message, fields);
    this.flushSync();
  }

  with(fields: LogFields): ServerLogger {
    const { caller, logger, ...rest } = fields;
    const text = fieldsText(rest, this.#core.console);
    const separator = this.#core.console ? ", " : ",";
    const context = this.#context === "" || text === "" ? this.#context + text : this.#context + separator + text;
    const name = typeof logger === "string" ? logger : this.#name;
    return new ZapLogger(this.#core, name, typeof caller === "string" ? caller : this.#caller, context);
  }

  flushSync(): void {
    for (const sink of this.#core.sinks) sink.flushSync();
  }

  async settle(): Promise<void> {
    const isWriting = (): boolean => this.#core.sinks.some((sink) => sink.isWriting?.());
    for (let waitedMs = 0; waitedMs < SETTLE_MS_MAX && isWriting(); waitedMs += SETTLE_STEP_MS)
      await delay(SETTLE_STEP_MS);
  }

  async close(): Promise<void> {
    for (const sink of this.#core.sinks) await sink.close();
  }

  #log(level: LogLevel, message: string, fields: LogFields | undefined): void {
    const core = this.#core;
    if (LEVEL_RANK[level] < core.rank) return;
    const wallMs = core.wallNow();
    if (level !== "fatal" && !core.sampler.takes(level, message, wallMs)) return;
    const own = fieldsText(fields, core.console);
    const separator = core.console ? ", " : ",";
    const all = this.#context === "" || own === "" ? this.#context + own : this.#context + separator + own;
    const head = { level, wallMs, name: this.#name, caller: this.#caller, message };
    const line = core.console ? consoleLine(head, all) : jsonLine(head, all);
    for (const sink of core.sinks) sink.write(line);
  }
}

const SAMPLE_TICK_MS = 1000;
const SAMPLE_FIRST = 100;
const SAMPLE_THEREAFTER = 100;
const SAMPLED_MESSAGES_MAX = 4096;

/**
 * Samples like zap in etcd's configuration: of identical messages within one second, the first 100 are logged, then
 * every 100th.
 */
class Sampler {
  readonly #counters = new Map<string, { count: number; sinceMs: number }>();

  takes(level: string, message: string, nowMs: number): boolean {
    const key = `${level} ${message}`;
    let counter = this.#counters.get(key);
    if (counter === undefined) {
      if (this.#counters.size >= SAMPLED_MESSAGES_MAX) this.#counters.clear();
      counter = { count: 0, sinceMs: nowMs };
      this.#counters.set(key, counter);
    }
    // Use the absolute difference, because the wall clock may have been set back.
    if (Math.abs(nowMs - counter.sinceMs) >= SAMPLE_TICK_MS) {
      counter.count = 0;
      counter.sinceMs = nowMs;
    }
    counter.count++;
    return counter.count <= SAMPLE_FIRST || (counter.count - SAMPLE_FIRST) % SAMPLE_THEREAFTER === 0;
  }
}

/**
 * Wall-clock time with microsecond resolution. It is the monotonic clock plus an offset, which is corrected when the
 * result drifts from the wall clock by more than 20 ms.
 */
class WallClock {
  #offsetMs: number;

  constructor() {
    this.#offsetMs = performance.timeOrigin;
  }

  now(): number {
    const monotonic = performance.now();
    const wall = Date.now();
    if (Math.abs(this.#offsetMs + monotonic - wall) > 20) this.#offsetMs = wall - monotonic;
    return this.#offsetMs + monotonic;
  }
}

/** Opens the log file that a path or a `file:` URL names. On failure, returns Go's error message instead. */
function openOutput(output: string): LogSink | string {
  let path = output;
  if (/^file:\//i.test(output)) {
    const parsed = parseGoUrl(output);
    if (!parsed.ok) return parsed.reason;
    const { host, text } = parsed.url;
    if (host !== "" && host !== "localhost") return `file URLs must leave host empty or use localhost: got ${text}`;
    path = parsed.url.path;
  }
  try {
    return fileSink(path);
  } catch (error) {
    return `open ${path}: ${fileErrorText(error)}`;
  }
}
