import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { cpuMs } from "../../../../test/support/cpu-time.ts";
import { echoTransport } from "../../../../test/support/echo-transport.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { MetricFamilies } from "../../../base/metric-families.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { metricsHandler, newScrapeCounters } from "./metrics.ts";

/** Scrapes an endpoint that has one gauge, and returns the status and the last line. */
function scraperOf(read: () => number): (encoding?: string) => Promise<string> {
  const families = new MetricFamilies();
  families.gauge("pages", "", read);
  const handle = metricsHandler(families, newScrapeCounters(), new NodeClock());
  return (encoding) =>
    new Promise((resolve) => {
      const respond = (status: number, _headers: unknown, body: Uint8Array): void => {
        const text = (encoding === "gzip" ? gunzipSync(body) : Buffer.from(body)).toString();
        resolve(`${status} ${text.trim().split("\n").at(-1)}`);
      };
      handle({ header: () => encoding, respond } as unknown as HttpExchange);
    });
}

test("concurrent scrapes share one rendering, and a later scrape gets a new one", async () => {
  let pages = 0;
  const scrape = scraperOf(() => ++pages);
  const compressed = [scrape("gzip"), scrape("gzip")];
  assert.equal(await scrape(), "200 pages 1");
  assert.deepEqual(await Promise.all([...compressed, scrape("gzip")]), ["200 pages 1", "200 pages 1", "200 pages 2"]);
});

test("a rendering error fails only the scrapes that wait for it", async () => {
  let pages = 0;
  const scrape = scraperOf(() => {
    if (++pages === 1) throw new Error("unreadable");
    return pages;
  });
  assert.deepEqual(await Promise.all([scrape(), scrape()]), ["500 Error: unreadable", "500 Error: unreadable"]);
  assert.equal(await scrape(), "200 pages 2");
});

test("a client that half-closes its connection after the request still gets the metrics", async () => {
  const http = metricsHandler(new MetricFamilies(), newScrapeCounters(), new NodeClock());
  const { transport, port } = await echoTransport({ http });
  const answers: string[] = [];
  for (let i = 0; i < 10; i++)
    answers.push((await connect(port, "127.0.0.1").end("GET /metrics HTTP/1.0\r\n\r\n").toArray()).join(""));
  await transport.close(100);
  for (const answer of answers) assert.match(answer, /^HTTP\S+ 200/);
});

test("the response is compressed if Accept-Encoding, of any length, lists gzip without q=0", async () => {
  const handle = metricsHandler(new MetricFamilies(), newScrapeCounters(), new NodeClock());
  const isCompressed = (accepted: string): Promise<boolean> =>
    new Promise((resolve) => {
      const respond = (_status: number, headers: object): void => resolve("content-encoding" in headers);
      handle({ header: () => accepted, respond } as unknown as HttpExchange);
    });
  for (const accepted of ["gzip", "br, GZip ,x", "gzip;q=0.5", "gzip, br;q=0", "gzip;q=0,gzip", "gzip ; q=0.01"])
    assert.equal(await isCompressed(accepted), true, accepted);
  for (const accepted of ["", "x-gzip", "gzip2", "br;gzip", "gzip;q=0", "gzip ; a; Q=0.00 ;b, br"])
    assert.equal(await isCompressed(accepted), false, accepted);
  const startMs = cpuMs();
  for (const filler of [",", ";", " ", "gzip;q=0,"])
    assert.equal(await isCompressed(`gzip;q=0;${filler.repeat(4_000_000 / filler.length)}x`), false);
  assert.ok(cpuMs() - startMs < 1000, "lists for each comma");
});
