/**
 * Turns the results of sections into the blocks of a page, and into the chart. Pure.
 *
 * A block lies between the lines `<!-- figures: NAME -->` and `<!-- end of figures -->`. Every block is rendered anew,
 * so one whose section has no result loses its earlier figures.
 */
import { markdownTable, quantile } from "../figures.ts";
import { kubeloadBars, ratioChart } from "../kubeload/ratio-chart.ts";
import { SICK_TABLES } from "../sick-member/tables.ts";
import { commandOf, SECTIONS } from "./sections.ts";
import { PAGE_TABLES, README_TABLES, type Row, SICK_SECTION, sectionFigures } from "./tables.ts";

/** Results may share a page only if all these fields are equal. */
export interface Setup {
  readonly processor: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly node: string;
  readonly etcd: string;
  /** A digest of the built server. */
  readonly build: string;
}

/** One invocation of the report. */
export interface Run {
  readonly setup: Setup;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly loadAverage: number;
}

/** What a benchmark recorded for one server in one round. null is an operation that the server failed. */
export interface Sample {
  readonly server: "etcd" | "ours";
  readonly figures: Readonly<Record<string, number | null>>;
}

export type Result = { readonly section: string; readonly run: Run } & (
  | { readonly samples: readonly Sample[] }
  | { readonly failure: string }
);

export const CHART_PATH = "docs/images/kubeload.svg";
const BLOCK = /^(<!-- figures: (.+) -->\n)[\s\S]*?^(<!-- end of figures -->)$/gm;

/** The results that have the setup of the newest one. */
export function comparable(results: readonly Result[]): Result[] {
  const newest = results.toSorted((a, b) => a.run.startedAt.localeCompare(b.run.startedAt)).at(-1);
  return results.filter(({ run }) => JSON.stringify(run.setup) === JSON.stringify(newest?.run.setup));
}

/** The figures that the tables need from a section, and that its samples lack. */
export function missingFigures(section: string, samples: readonly Sample[]): string[] {
  const servers = [...new Set(["ours" as const, ...samples.map(({ server }) => server)])];
  return sectionFigures(section).filter((figure) =>
    servers.some((server) => valuesOf(samples, server, { figure }).length === 0),
  );
}

/** Throws on an unknown block. */
export function renderPage(page: string, results: readonly Result[]): string {
  return page.replace(
    BLOCK,
    (_block, start: string, name: string, end: string) => `${start}\n${renderBlock(name, results)}\n\n${end}`,
  );
}

/** Undefined if the Kubernetes traffic was not measured. */
export function renderChart(results: readonly Result[]): string | undefined {
  const measured = measure(PAGE_TABLES["Kubernetes traffic"]!, results);
  if (measured.length === 0) return undefined;
  const { node, etcd } = results[0]!.run.setup;
  const bars = kubeloadBars(Object.fromEntries(measured.map((row) => [row.figure, ratioOf(row)])));
  return ratioChart(`Kubernetes traffic: etcd-ts on Node ${node} / etcd ${etcd}. Lower is better.`, bars);
}

function renderBlock(name: string, results: readonly Result[]): string {
  if (name === "Setup") return setupText(results);
  if (name === "Where etcd is faster") return etcdLeads(results);
  if (name === "Commands") return ["```", ...SECTIONS.map((s) => `# ${s.name}\n${commandOf(s)}`), "```"].join("\n");
  if (name === "Machine") return results.length === 0 ? "Not measured yet." : machineText(results[0]!.run.setup);
  if (name === "Chart") {
    const image = `![The benchmark's figures as bars relative to etcd](${CHART_PATH.replace("docs", "..")})`;
    return renderChart(results) === undefined ? "The chart is not measured yet." : image;
  }
  if (name in SICK_TABLES) return sickTable(name, results);
  const rows = PAGE_TABLES[name] ?? README_TABLES[name];
  if (rows === undefined) throw new Error(`there is no block of figures named "${name}"`);
  return [table(measure(rows, results), { withRounds: name in PAGE_TABLES }), ...gaps(rows, results)]
    .filter((part) => part !== "")
    .join("\n\n");
}

function sickTable(name: string, results: readonly Result[]): string {
  const result = results.find(({ section }) => section === SICK_SECTION);
  if (result === undefined || "failure" in result) return gaps([{ section: SICK_SECTION }], results).join();
  const figuresOf = (server: Sample["server"]): Sample["figures"] =>
    result.samples.find((sample) => sample.server === server)?.figures ?? {};
  return SICK_TABLES[name]!([
    { title: "etcd", figures: figuresOf("etcd") },
    { title: "etcd-ts", figures: figuresOf("ours") },
  ]);
}

function machineText({ processor, cores, memoryGiB, node, etcd }: Setup): string {
  return `Measured on ${cores} cores (${processor}) with ${memoryGiB} GiB of memory: etcd-ts on Node ${node}, and etcd ${etcd}.`;
}

function setupText(results: readonly Result[]): string {
  if (results.length === 0) return "Not measured yet.";
  const load = Math.max(...results.map(({ run }) => run.loadAverage)).toFixed(2);
  return `${machineText(results[0]!.run.setup)}\nThe load average before measuring is at most ${load}.`;
}

interface Measured extends Row {
  /** A value for each round. Empty if only etcd-ts is measured. */
  readonly etcd: readonly number[];
  readonly ours: readonly number[];
}

function valuesOf(samples: readonly Sample[], server: Sample["server"], { figure }: Pick<Row, "figure">): number[] {
  return samples
    .filter((sample) => sample.server === server && figure in sample.figures)
    .map(({ figures }) => figures[figure] ?? Number.NaN);
}

/** Leaves out the rows whose section has no samples. */
function measure(rows: readonly Row[], results: readonly Result[]): Measured[] {
  return rows.flatMap((row) => {
    const result = results.find(({ section }) => section === row.section);
    if (result === undefined || "failure" in result) return [];
    return [{ ...row, etcd: valuesOf(result.samples, "etcd", row), ours: valuesOf(result.samples, "ours", row) }];
  });
}

function gaps(rows: readonly Pick<Row, "section">[], results: readonly Result[]): string[] {
  return [...new Set(rows.map(({ section }) => section))].flatMap((name) => {
    const result = results.find(({ section }) => section === name);
    if (result === undefined) return [`**Not measured yet:** \`${name}\`.`];
    return "failure" in result ? [`**Not measured:** \`${name}\` ${result.failure}.`] : [];
  });
}

/** NaN if any round failed. */
function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return values.some(Number.isNaN) ? Number.NaN : quantile(sorted, 0.5);
}

const ratioOf = ({ etcd, ours }: Measured): number => medianOf(ours) / medianOf(etcd);

function valueText(value: number): string {
  if (Number.isNaN(value)) return "failed";
  if (value >= 100) return Math.round(value).toLocaleString("en-US");
  return value.toFixed(value >= 10 ? 1 : value >= 0.1 ? 2 : 3);
}

function ratioText(ratio: number): string {
  if (!Number.isFinite(ratio)) return "";
  return ratio < 0.01 ? "<0.01" : ratio.toFixed(ratio < 10 ? 2 : 0);
}

/** The range over the rounds: of the ratio, or of the value if there is none. */
function roundsText({ etcd, ours }: Measured): string {
  const values = etcd.length === 0 ? ours : ours.map((value, round) => value / etcd[round]!);
  if (values.length < 2 || !values.every(Number.isFinite)) return "";
  return [Math.min(...values), Math.max(...values)].map(etcd.length === 0 ? valueText : ratioText).join(" to ");
}

function table(rows: readonly Measured[], { withRounds }: { withRounds: boolean }): string {
  if (rows.length === 0) return "";
  const medianText = ({ section }: Row, values: readonly number[]): string =>
    section === SICK_SECTION ? medianOf(values).toLocaleString("en-US") : valueText(medianOf(values));
  const all: Record<string, (row: Measured) => string> = {
    figure: ({ label }) => label,
    etcd: (row) => (row.etcd.length === 0 ? "" : medianText(row, row.etcd)),
    "etcd-ts": (row) => medianText(row, row.ours),
    ratio: (row) => ratioText(ratioOf(row)),
    "single rounds": (row) => (withRounds ? roundsText(row) : ""),
  };
  const columns = Object.entries(all).filter(([, cell]) => rows.some((row) => cell(row) !== ""));
  return markdownTable([columns.map(([title]) => title), ...rows.map((row) => columns.map(([, cell]) => cell(row)))]);
}

function isEtcdBetter({ figure, etcd, ours }: Measured): boolean {
  const [theirs, own] = [medianOf(etcd), medianOf(ours)];
  if (Number.isNaN(theirs)) return false;
  return Number.isNaN(own) || (figure.endsWith("per s") ? theirs > own : theirs < own);
}

function etcdLeads(results: readonly Result[]): string {
  const measured = Object.entries(PAGE_TABLES).flatMap(([title, rows]) =>
    measure(rows, results).map((row) => ({ ...row, label: `${title}: ${row.label}` })),
  );
  if (measured.length === 0) return "Not measured yet.";
  return table(measured.filter(isEtcdBetter), { withRounds: true }) || "etcd leads in none of the measured rows.";
}
