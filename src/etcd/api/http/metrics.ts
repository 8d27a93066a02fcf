/**
 * Serves /metrics like Go's promhttp: the server's and the process's metrics in Prometheus text format, compressed if
 * the client accepts gzip.
 */
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { utf8 } from "../../../base/bytes.ts";
import { type Clock, yieldTurn } from "../../../base/io/clock.ts";
import type { MetricFamilies } from "../../../base/metric-families.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange, HttpHandler } from "../../../wire/http/http-exchange.ts";

const compress = promisify(gzip);
/**
 * Matches an Accept-Encoding header that lists `gzip` without `q=0`. Splitting the header instead would take half a
 * second for a megabyte of commas.
 */
const ACCEPTS_GZIP = /(?:^|,)\s*gzip\s*(?=[;,]|$)(?![^,]*;\s*q=0(?:\.0*)?\s*(?:[;,]|$))/i;

/** The metrics that promhttp reports about scrapes. */
export interface ScrapeCounters {
  inFlight: number;
  /** The number of completed scrapes, by HTTP status. */
  readonly total: { 200: number; 500: number; 503: number };
}

export function newScrapeCounters(): ScrapeCounters {
  return { inFlight: 0, total: { 200: 0, 500: 0, 503: 0 } };
}

interface Page {
  readonly text: Uint8Array;
  compressed?: Promise<Uint8Array>;
}

/**
 * Returns the /metrics handler. Rendering takes milliseconds, so all requests that arrive before it starts share one
 * result. No client gets values older than its request.
 */
export function metricsHandler(
  families: Pick<MetricFamilies, "text">,
  counters: ScrapeCounters,
  clock: Clock,
): HttpHandler {
  let awaited: Promise<Page> | undefined;
  const nextPage = (): Promise<Page> => {
    // Wait only one turn. After that, node:http would close the connection of a half-closed client.
    awaited ??= yieldTurn(clock).then(() => {
      awaited = undefined;
      return { text: utf8(families.text()) };
    });
    return awaited;
  };
  return (exchange) => {
    counters.inFlight++;
    serve(exchange, nextPage()).then(
      () => {
        counters.inFlight--;
        counters.total[200]++;
      },
      (error: unknown) => {
        counters.inFlight--;
        counters.total[500]++;
        httpError(exchange, 500, `An error has occurred while serving metrics:\n\n${String(error)}`);
      },
    );
  };
}

async function serve(exchange: HttpExchange, nextPage: Promise<Page>): Promise<void> {
  const headers = { "content-type": "text/plain; version=0.0.4; charset=utf-8; escaping=underscores" };
  const page = await nextPage;
  if (!ACCEPTS_GZIP.test(exchange.header("accept-encoding") ?? "")) {
    exchange.respond(200, headers, page.text);
    return;
  }
  page.compressed ??= compress(page.text);
  exchange.respond(200, { ...headers, "content-encoding": "gzip" }, await page.compressed);
}
