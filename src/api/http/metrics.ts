/**
 * /metrics: the families of the server and of the process, in Prometheus' text format, compressed for clients that
 * accept it (promhttp).
 */
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { utf8 } from "../../base/bytes.ts";
import { type Clock, yieldTurn } from "../../io/clock.ts";
import { httpError } from "../../net/transport/http/http-answer.ts";
import type { HttpExchange, HttpHandler } from "../../net/transport/http/http-exchange.ts";
import type { MetricFamilies } from "./metric-families.ts";

const compress = promisify(gzip);
/**
 * An element `gzip` that has no parameter `q=0` before the next comma. Not by splitting: a megabyte of commas would
 * take half a second.
 */
const ACCEPTS_GZIP = /(?:^|,)\s*gzip\s*(?=[;,]|$)(?![^,]*;\s*q=0(?:\.0*)?\s*(?:[;,]|$))/i;

/** What promhttp counts of itself. */
export interface ScrapeCounters {
  inFlight: number;
  /** By HTTP status. */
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
 * A page takes milliseconds. All who have asked by the time it is made get the same one, so no figure is older than its
 * request.
 */
export function metricsHandler(families: MetricFamilies, counters: ScrapeCounters, clock: Clock): HttpHandler {
  let awaited: Promise<Page> | undefined;
  const nextPage = (): Promise<Page> => {
    // No later: node:http would end the connection of a client that has closed its half.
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
