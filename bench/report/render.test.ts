import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../../test/support/repository.ts";
import { comparable, missingFigures, type Result, type Run, renderChart, renderPage, type Sample } from "./render.ts";
import { SECTIONS } from "./sections.ts";
import { PAGE_TABLES, README_TABLES, sectionFigures } from "./tables.ts";

const RUN: Run = {
  setup: { processor: "Some CPU", cores: 2, memoryGiB: 8, node: "26.1.0", etcd: "3.7.5", build: "a" },
  startedAt: "2027-01-02T03:04:05.000Z",
  loadAverage: 0.125,
};

type Rounds = readonly (number | null)[];

/** Every figure of the section has these values in its rounds. */
function resultOf(
  section: string,
  { etcd = [], ours }: { etcd?: Rounds; ours: Rounds },
): Result & { samples: Sample[] } {
  const figures = sectionFigures(section);
  const samplesOf = (server: Sample["server"], rounds: Rounds): Sample[] =>
    rounds.map((value) => ({ server, figures: Object.fromEntries(figures.map((figure) => [figure, value])) }));
  return { section, run: RUN, samples: [...samplesOf("etcd", etcd), ...samplesOf("ours", ours)] };
}

const pageOf = (name: string, body: string): string =>
  `before\n<!-- figures: ${name} -->\n${body}<!-- end of figures -->\nafter\n`;
const block = (name: string, results: readonly Result[]): string[] =>
  renderPage(pageOf(name, ""), results).split("\n").slice(3, -4);

test("a row has the medians, their ratio, and the range of the ratios of single rounds", () => {
  assert.deepEqual(block("Command line", [resultOf("etcdctl", { etcd: [10, 40, 20], ours: [30, 20, 1200] })]), [
    "| figure | etcd | etcd-ts | ratio | single rounds |",
    "| --- | ---: | ---: | ---: | ---: |",
    "| `etcdctl get` with the start of its process, ms | 20.0 | 30.0 | 1.50 | 0.50 to 60 |",
  ]);
});

test("a table of one round of etcd-ts alone has one column of values", () => {
  const [head, , first] = block("Continuous backup", [resultOf("backup", { ours: [1234.5] })]);
  assert.equal(head, "| figure | etcd-ts |");
  assert.equal(first, "| put rate with the backup, relative to without | 1,235 |");
});

test("an operation that failed in any round has neither a value nor a ratio", () => {
  const lines = block("Command line", [resultOf("etcdctl", { etcd: [1, null, 1], ours: [2, 2, 2] })]);
  assert.match(lines[2]!, /ms \| failed \| 2\.00 \|$/);
});

test("a section that is missing or failed loses its old figures, and the text around them stays", () => {
  const old = pageOf("Command line", "| old | 42 |\n");
  assert.equal(renderPage(old, []), pageOf("Command line", "\n**Not measured yet:** `etcdctl`.\n\n"));
  const failed = { section: "etcdctl", run: RUN, failure: "exited with code 1" };
  assert.equal(
    renderPage(old, [failed]),
    pageOf("Command line", "\n**Not measured:** `etcdctl` exited with code 1.\n\n"),
  );
});

test("the sick member's table has the slow and the failed requests of each client, and their ratio", () => {
  const lines = block("Sick member", [resultOf("sick-member", { etcd: [2000], ours: [0] })]);
  assert.equal(lines[0], "| fault | pinned: etcd | etcd-ts | ratio | spread: etcd | etcd-ts | ratio |");
  assert.equal(lines[2], "| the leader is killed | 2,000 (2,000) | 0 | 0.00 | 2,000 (2,000) | 0 | 0.00 |");
});

test("the README and the page show the same measurement of a sick member", () => {
  const pages = ["Machine", "Headline", "Sick member"].map((name) => pageOf(name, "")).join("");
  const old = renderPage(pages, [resultOf("sick-member", { etcd: [777], ours: [777] })]);
  const renewed = renderPage(old, [resultOf("sick-member", { etcd: [20], ours: [2] })]);
  assert.doesNotMatch(renewed, /777/);
  assert.match(renewed, /slow requests if the leader is killed \| 20 \| 2 \|/);
});

test("a table of several sections keeps the rows that were measured", () => {
  const text = block("Rented machines", [resultOf("rented-cpu", { etcd: [1], ours: [2] })]).join("\n");
  assert.match(text, /a quarter of a core: put p99, ms \| 1\.00 \| 2\.00 \| 2\.00/);
  assert.match(text, /Not measured yet:\*\* `rented-iops`/);
  assert.doesNotMatch(text, /500 IOPS/);
});

test("etcd leads where its rate is higher, its cost is lower, or only etcd-ts failed", () => {
  const leads = (etcd: Rounds, ours: Rounds): string =>
    block("Where etcd is faster", [resultOf("three-members", { etcd, ours })]).join("\n");
  assert.match(leads([2], [1]), /Three members: puts of 1 client: per second/);
  assert.doesNotMatch(leads([2], [1]), /CPU/);
  assert.match(leads([1], [2]), /CPU per put/);
  assert.doesNotMatch(leads([1], [2]), /per second/);
  assert.match(leads([1], [null]), /per second \| 1\.00 \| failed/);
  assert.equal(leads([null], [1]), "etcd leads in none of the measured rows.");
});

test("the chart shows a rate as a cost, and is linked only if it exists", () => {
  const results = [resultOf("kubernetes", { etcd: [1], ours: [4] })];
  assert.match(renderChart(results)!, /time per update<\/text>\n.*\n.*>0\.25</);
  assert.match(renderChart(results)!, /anonymous memory<\/text>\n.*\n.*>4\.00</);
  assert.match(block("Chart", results)[0]!, /kubeload\.svg/);
  assert.equal(renderChart([]), undefined);
  assert.doesNotMatch(block("Chart", [])[0]!, /svg/);
});

test("results of another build are left out, and the highest load of the others is stated", () => {
  const first = resultOf("backup", { ours: [1] });
  const run = { ...RUN, startedAt: "2027-01-03T00:00:00.000Z", loadAverage: 1 };
  const again = { ...resultOf("index", { ours: [1] }), run };
  const rebuilt = { ...again, run: { ...run, setup: { ...RUN.setup, build: "b" } } };
  assert.deepEqual(comparable([rebuilt, first]), [rebuilt]);
  assert.deepEqual(block("Setup", comparable([first, again])), [
    "Measured on 2 cores (Some CPU) with 8 GiB of memory: etcd-ts on Node 26.1.0, and etcd 3.7.5.",
    "The load average before measuring is at most 1.00.",
  ]);
});

test("a figure that either server lacks is missing", () => {
  const { samples } = resultOf("etcdctl", { etcd: [1], ours: [1] });
  assert.deepEqual(missingFigures("etcdctl", samples), []);
  assert.deepEqual(missingFigures("etcdctl", []), ["get: ms"]);
  assert.deepEqual(missingFigures("etcdctl", [{ server: "etcd", figures: {} }, samples[1]!]), ["get: ms"]);
});

test("the page and the README have a block for each table, and each section has rows", () => {
  const results = SECTIONS.map(({ name }) => resultOf(name, { etcd: [1], ours: [2] }));
  const pages = { "docs/reference/performance.md": PAGE_TABLES, "README.md": README_TABLES };
  for (const [path, tables] of Object.entries(pages)) {
    const page = renderPage(readFileSync(join(repository, path), "utf8"), results);
    assert.doesNotMatch(page, /not measured( yet|:)/i);
    assert.equal(renderPage(page, results), page);
    for (const name of Object.keys(tables)) assert.ok(page.includes(`<!-- figures: ${name} -->\n\n| figure |`), name);
  }
  for (const { name } of SECTIONS) assert.notDeepEqual(missingFigures(name, []), [], name);
  assert.throws(() => block("Nonesuch", []), /no block of figures named "Nonesuch"/);
});
