/**
 * Serves /debug/pprof if --enable-pprof is set: `profile`, `heap` and `allocs` for `go tool pprof`, and `cpuprofile`
 * and `heapprofile` for a browser's developer tools. These pages need no login, so they show code and sizes, and never
 * the contents of memory.
 */
import type { Cancellable } from "../../../base/cancellation.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import { ClientGoneError, type HttpExchange, type HttpHandler } from "../../../wire/http/http-exchange.ts";
import type { HttpRouter } from "./router.ts";

/** "pprof" is Go's gzipped protobuf format, and "node" is Node's JSON format. */
export type ProfileFormat = "pprof" | "node";

/** A profiling request. Sampling runs for `ms`, or until the client disconnects. */
export interface Sampling {
  readonly ms: number;
  readonly caller: Cancellable;
  readonly format: ProfileFormat;
}

/** A named component of the process's memory usage. */
export interface MemoryHolder {
  readonly name: string;
  readonly bytes: number;
}

/** Profiles the running process. The methods reject if the process cannot be inspected. */
export interface Profiler {
  /** Samples the call stack. */
  cpuProfile(sampling: Sampling): Promise<Uint8Array>;
  /** Samples allocations. `isWithFreed` includes objects that were freed during the sampling. */
  heapProfile(sampling: Sampling, isWithFreed: boolean): Promise<Uint8Array>;
  /** Returns the current memory usage by component. */
  holders(): readonly MemoryHolder[];
  /** Returns the result of `holders()` as a profile for `go tool pprof`. */
  holdersProfile(): Uint8Array;
  readonly commandLine: readonly string[];
}

const SECONDS_MAX = 600;
const PLAIN_TEXT = { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff" };
const INDEX = `<html>
<head>
<title>/debug/pprof/</title>
</head>
<body>
/debug/pprof/
<p>What holds the memory now: <a href="heap?debug=1">as text</a>, or <a href="heap">heap</a> for go tool pprof.</p>
<p>For go tool pprof, sampled for the seconds given:</p>
<ul>
<li><a href="profile?seconds=30">profile</a>: where CPU time goes</li>
<li><a href="heap?seconds=10">heap</a>: what was allocated and is in use</li>
<li><a href="allocs?seconds=10">allocs</a>: what was allocated</li>
<li><a href="cmdline">cmdline</a>: the command line, parts separated by zero bytes</li>
</ul>
<p>For the developer tools of a browser:</p>
<ul>
<li><a href="cpuprofile?seconds=30">cpuprofile</a>, <a href="heapprofile?seconds=10">heapprofile</a>: the same as profile and heap</li>
</ul>
</body>
</html>
`;

export function installProfiles(router: HttpRouter, profiler: Profiler, clock: Clock): void {
  let busy = false;
  /** One profile at a time: the inspector has one CPU profiler. */
  const exclusive =
    (run: (exchange: HttpExchange) => Promise<void>): HttpHandler =>
    (exchange) => {
      if (busy) {
        httpError(exchange, 500, "Could not enable profiling: another profile is under way");
        return;
      }
      busy = true;
      run(exchange).then(
        () => {
          busy = false;
        },
        (error: unknown) => {
          busy = false;
          if (!(error instanceof ClientGoneError))
            httpError(exchange, 500, `Could not enable profiling: ${String(error)}`);
        },
      );
    };
  const sampled = (
    path: string,
    format: ProfileFormat,
    defaultSeconds: number,
    sample: (sampling: Sampling) => Promise<Uint8Array>,
  ): HttpHandler => {
    const run = async (exchange: HttpExchange): Promise<void> => {
      const profile = await sample({ ms: secondsOf(exchange, defaultSeconds) * 1000, caller: exchange, format });
      const name = format === "pprof" ? path : `${Math.floor(clock.wallNow() / 1000)}.${path}`;
      const type = format === "pprof" ? "application/octet-stream" : "application/json";
      exchange.respond(200, attachment(name, type), profile);
    };
    return exclusive(run);
  };
  const sampledHeap = sampled("heap", "pprof", 10, (sampling) => profiler.heapProfile(sampling, false));
  const pages: Readonly<Record<string, HttpHandler>> = {
    profile: sampled("profile", "pprof", 30, (sampling) => profiler.cpuProfile(sampling)),
    cpuprofile: sampled("cpuprofile", "node", 30, (sampling) => profiler.cpuProfile(sampling)),
    allocs: sampled("allocs", "pprof", 10, (sampling) => profiler.heapProfile(sampling, true)),
    heapprofile: sampled("heapprofile", "node", 10, (sampling) => profiler.heapProfile(sampling, false)),
    // As in Go, /heap reports current memory usage unless the request has a `seconds` parameter.
    heap: (exchange) => {
      const query = new URLSearchParams(exchange.query);
      if (query.has("seconds")) sampledHeap(exchange);
      else if (Number(query.get("debug")) > 0) exchange.respond(200, PLAIN_TEXT, holdersText(profiler.holders()));
      else exchange.respond(200, attachment("heap", "application/octet-stream"), profiler.holdersProfile());
    },
  };
  for (const [path, handler] of Object.entries(pages)) router.on(`/debug/pprof/${path}`, handler);
  router.on("/debug/pprof/", (exchange) => {
    if (exchange.path === "/debug/pprof/")
      exchange.respond(200, { "content-type": "text/html; charset=utf-8", "x-content-type-options": "nosniff" }, INDEX);
    else httpError(exchange, 404, "Unknown profile");
  });
  router.on("/debug/pprof/cmdline", (exchange) => exchange.respond(200, PLAIN_TEXT, profiler.commandLine.join("\0")));
}

/** Formats memory usage as a table, largest component first, with a total. */
function holdersText(holders: readonly MemoryHolder[]): string {
  const total = { name: "total", bytes: holders.reduce((sum, { bytes }) => sum + bytes, 0) };
  return [...[...holders].sort((a, b) => b.bytes - a.bytes), total]
    .map(({ name, bytes }) => `${(bytes / 2 ** 20).toFixed(1).padStart(9)} MiB  ${name}\n`)
    .join("");
}

function secondsOf(exchange: HttpExchange, otherwise: number): number {
  const seconds = Number(new URLSearchParams(exchange.query).get("seconds") ?? otherwise);
  return seconds > 0 ? Math.min(seconds, SECONDS_MAX) : otherwise;
}

function attachment(name: string, type: string): Readonly<Record<string, string>> {
  return {
    "content-type": type,
    "content-disposition": `attachment; filename="${name}"`,
    "x-content-type-options": "nosniff",
  };
}
