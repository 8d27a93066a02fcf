/** Tests the environment variables that configure the connection to the trace collector. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { type Export, TraceCollector } from "../../../../test/support/trace-collector.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeRandom } from "../../../base/io/node/random.ts";
import { DEFAULT_SERVER_CONFIG } from "../../member/config/default-config.ts";
import { startTracing } from "./tracing.ts";

async function startCollector(t: TestContext): Promise<TraceCollector> {
  const collector = await TraceCollector.start();
  t.after(() => collector.close());
  return collector;
}

/** Sends one span to `address`, and returns the call in which the collector received it. */
async function exported(collector: TraceCollector, address: string, env: NodeJS.ProcessEnv): Promise<Export> {
  const config = { ...DEFAULT_SERVER_CONFIG.tracing, enabled: true, address, samplingRatePerMillion: 1_000_000 };
  const platform = { clock: new NodeClock(), random: new NodeRandom(), logger: SILENT_LOGGER };
  const tracing = startTracing(config, platform, env)!;
  tracing.tracer.root("span", [])!.end();
  await tracing.close();
  await collector.until("the span", (spans) => spans.length > 0);
  return collector.exports.pop()!;
}

test("spans go through HTTPS_PROXY", async (t) => {
  const collector = await startCollector(t);
  let asked = "";
  const proxy = createServer((inner) => {
    inner.once("data", (request) => {
      asked = request.toString();
      inner.write("HTTP/1.1 200 OK\r\n\r\n");
      const outer = connect(collector.port, "127.0.0.1");
      for (const socket of [inner, outer]) socket.on("error", () => undefined);
      inner.pipe(outer).pipe(inner);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  await exported(collector, "collector.test:4317", {
    HTTPS_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  });
  assert.match(asked, /^CONNECT collector\.test:4317 /);
});

test("the collector receives OTEL_EXPORTER_OTLP_HEADERS, unless OTEL_EXPORTER_OTLP_TRACES_HEADERS overrides them", async (t) => {
  const collector = await startCollector(t);
  const env = { OTEL_EXPORTER_OTLP_HEADERS: "Authorization=Bearer%20x+y=, tenant = a ,no value,no name=b,lines=a%0Ab" };
  const sent = async (more: NodeJS.ProcessEnv): Promise<(string | undefined)[]> => {
    const { headers } = await exported(collector, collector.address, { ...env, ...more });
    return ["authorization", "tenant", "lines"].map(headers);
  };
  assert.deepEqual(await sent({}), ["Bearer x+y=", "a", undefined]);
  assert.deepEqual(await sent({ OTEL_EXPORTER_OTLP_TRACES_HEADERS: "tenant=b" }), [undefined, "b", undefined]);
});
