/** The reference page of metrics, from the families that a member registers. */
import { mock } from "node:test";
import { MetricFamilies } from "../../src/base/metric-families.ts";
import { startEtcd } from "../../src/start/index.ts";
import { code, page, prose, table } from "./markdown.ts";

const INTRODUCTION = `A member serves these at \`/metrics\` on its client URLs and on \`--listen-metrics-urls\`. A family appears there once it
has a sample. See also the [differences from etcd](compat/metrics.md).`;

export async function metricsPage(): Promise<string> {
  // The page of a scrape would miss the families that have no sample yet.
  const spies = (["counter", "gauge", "histogram"] as const).map((type) => ({
    type,
    spy: mock.method(MetricFamilies.prototype, type).mock,
  }));
  try {
    const etcd = await startEtcd();
    // A member registers its families at the first scrape.
    await (await fetch(`${etcd.clientUrl}/metrics`)).text();
    await etcd.close();
    const registered = spies.flatMap(({ type, spy }) =>
      spy.calls.map(({ arguments: [name, help] }) => [code(name), type, prose(help)] as const),
    );
    // Some families are registered for each kind of port.
    const rows = [...new Map(registered.map((row) => [row[0], row])).values()];
    rows.sort(([a], [b]) => (a < b ? -1 : 1));
    return page("Metrics", [INTRODUCTION, table(["name", "type", "description"], rows)]);
  } finally {
    for (const { spy } of spies) spy.restore();
  }
}
