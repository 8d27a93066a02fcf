/** Parses and queries the Prometheus text format, as far as a member's /metrics page uses it. */

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

/** Samples by metric name. A histogram appears as `NAME_bucket`, `NAME_sum` and `NAME_count`. */
export type Metrics = ReadonlyMap<string, readonly Sample[]>;

/** Histogram buckets: cumulative counts in order of ascending upper bound. The last bound is Infinity. */
export type Buckets = readonly { readonly bound: number; readonly count: number }[];

const SAMPLE = /^([A-Za-z_:][\w:]*)(?:\{(.*)\})? (\S+)/;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)",?/gy;

/** Parses a /metrics page, ignoring comments and malformed lines. */
export function parseMetrics(text: string): Metrics {
  const metrics = new Map<string, Sample[]>();
  for (const line of text.split("\n")) {
    const [, name, labels = "", value = ""] = SAMPLE.exec(line) ?? [];
    if (name === undefined) continue;
    if (!metrics.has(name)) metrics.set(name, []);
    metrics.get(name)!.push({ labels: parseLabels(labels), value: parseNumber(value) });
  }
  return metrics;
}

function parseLabels(text: string): Labels {
  const unescaped = (value: string): string => value.replace(/\\(.)/g, (_, c: string) => (c === "n" ? "\n" : c));
  return Object.fromEntries([...text.matchAll(LABEL)].map(([, name, value]) => [name!, unescaped(value!)]));
}

function parseNumber(text: string): number {
  return Number(text.replace("Inf", "Infinity"));
}

function samples(metrics: Metrics, name: string, labels: Labels): Sample[] {
  const wanted = Object.entries(labels);
  return (metrics.get(name) ?? []).filter((sample) => wanted.every(([key, value]) => sample.labels[key] === value));
}

/** The sum of the samples that have these labels; undefined if there is none. */
export function metricValue(metrics: Metrics, name: string, labels: Labels = {}): number | undefined {
  const found = samples(metrics, name, labels);
  return found.length === 0 ? undefined : found.reduce((sum, { value }) => sum + value, 0);
}

/** The labels of the samples above zero, for metrics that carry their information in labels. */
export function activeLabels(metrics: Metrics, name: string): Labels[] {
  return (metrics.get(name) ?? []).filter(({ value }) => value > 0).map(({ labels }) => labels);
}

/** The sum of the histograms that have these labels; empty if there is none. */
export function histogram(metrics: Metrics, name: string, labels: Labels = {}): Buckets {
  const counts = new Map<number, number>();
  for (const sample of samples(metrics, `${name}_bucket`, labels)) {
    const bound = parseNumber(sample.labels.le ?? "");
    counts.set(bound, (counts.get(bound) ?? 0) + sample.value);
  }
  return [...counts].map(([bound, count]) => ({ bound, count })).sort((a, b) => a.bound - b.bound);
}
