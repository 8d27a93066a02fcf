/**
 * A registry of metric families. Each has a name, a help text, a type and a function that reads its value at scrape
 * time. `text()` returns the Prometheus exposition format 0.0.4
 * (https://prometheus.io/docs/instrumenting/exposition_formats/). Hot paths only update plain fields and
 * {@link Histogram}s. All other work happens during a scrape.
 */
import { Histogram } from "./histogram.ts";

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

export interface HistogramSample {
  readonly labels: Labels;
  readonly histogram: Histogram;
}

type Family =
  | {
      readonly type: "counter" | "gauge";
      readonly name: string;
      readonly help: string;
      readonly read: () => number | readonly Sample[];
    }
  | {
      readonly type: "histogram";
      readonly name: string;
      readonly help: string;
      readonly read: () => Histogram | readonly HistogramSample[];
    };

const ESCAPED = /[\\\n"]/;

export class MetricFamilies {
  readonly #families = new Map<string, Family>();

  counter(name: string, help: string, read: () => number | readonly Sample[]): void {
    this.#add({ type: "counter", name, help, read });
  }

  gauge(name: string, help: string, read: () => number | readonly Sample[]): void {
    this.#add({ type: "gauge", name, help, read });
  }

  histogram(name: string, help: string, read: () => Histogram | readonly HistogramSample[]): void {
    this.#add({ type: "histogram", name, help, read });
  }

  /** Returns a copy whose counters and gauges lack these labels. A family that is added to it replaces its namesake. */
  withoutLabels(names: readonly string[]): MetricFamilies {
    const copy = new MetricFamilies();
    const strip = (read: number | readonly Sample[]): number | Sample[] =>
      typeof read === "number"
        ? read
        : read.map(({ labels, value }) => ({
            labels: Object.fromEntries(Object.entries(labels).filter(([name]) => !names.includes(name))),
            value,
          }));
    for (const family of this.#families.values())
      copy.#add(family.type === "histogram" ? family : { ...family, read: () => strip(family.read()) });
    return copy;
  }

  /** Renders all families. As in Go's registry, they are sorted by name, and those without samples are omitted. */
  text(): string {
    let out = "";
    for (const name of [...this.#families.keys()].sort()) {
      const family = this.#families.get(name)!;
      const lines =
        family.type === "histogram" ? histogramLines(name, family.read()) : sampleLines(name, family.read());
      if (lines !== "") out += `# HELP ${name} ${escapeHelp(family.help)}\n# TYPE ${name} ${family.type}\n${lines}`;
    }
    return out;
  }

  #add(family: Family): void {
    this.#families.set(family.name, family);
  }
}

function sampleLines(name: string, read: number | readonly Sample[]): string {
  if (typeof read === "number") return `${name} ${numberText(read)}\n`;
  let out = "";
  for (const { labels, value } of read) out += `${name}${braced(labelsText(labels))} ${numberText(value)}\n`;
  return out;
}

function histogramLines(name: string, read: Histogram | readonly HistogramSample[]): string {
  const samples: readonly HistogramSample[] = read instanceof Histogram ? [{ labels: {}, histogram: read }] : read;
  let out = "";
  for (const { labels, histogram } of samples) {
    const { bounds, counts, count, sum } = histogram;
    const own = labelsText(labels);
    // The `le` label comes last, as in Go.
    const bucket = `${name}_bucket{${own}${own === "" ? "" : ","}le="`;
    let cumulative = 0;
    for (let i = 0; i < bounds.length; i++) {
      cumulative += counts[i]!;
      out += `${bucket}${numberText(bounds[i]!)}"} ${cumulative}\n`;
    }
    out += `${bucket}+Inf"} ${count}\n${name}_sum${braced(own)} ${numberText(sum)}\n${name}_count${braced(own)} ${count}\n`;
  }
  return out;
}

/** Formats labels, sorted by name. */
function labelsText(labels: Labels): string {
  let out = "";
  for (const name of Object.keys(labels).sort())
    out += `${out === "" ? "" : ","}${name}="${escapeLabel(labels[name]!)}"`;
  return out;
}

function braced(labels: string): string {
  return labels === "" ? "" : `{${labels}}`;
}

function escapeLabel(value: string): string {
  return ESCAPED.test(value) ? value.replace(/\\/g, "\\\\").replace(/\n/g, "\\n").replace(/"/g, '\\"') : value;
}

function escapeHelp(value: string): string {
  return value.replace(/\\/g, "\\\\").replace(/\n/g, "\\n");
}

/**
 * Formats a number like Go's strconv 'g': the shortest decimal form, with an exponent of at least two digits from 1e+06
 * up and below 1e-04.
 */
function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return "+Inf";
  if (value === Number.NEGATIVE_INFINITY) return "-Inf";
  if (Number.isNaN(value)) return "NaN";
  const magnitude = Math.abs(value);
  if (value === 0 || (magnitude >= 1e-4 && magnitude < 1e6)) return String(value);
  const [mantissa, exponent] = value.toExponential().split("e") as [string, string];
  const sign = exponent.startsWith("-") ? "-" : "+";
  return `${mantissa}e${sign}${exponent.replace(/^[+-]/, "").padStart(2, "0")}`;
}
