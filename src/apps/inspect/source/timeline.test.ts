import assert from "node:assert/strict";
import { test } from "node:test";
import type { Catalog, History } from "../../../recovery/backup/archive/catalog.ts";
import { lineageOf } from "../../../recovery/backup/lineage/lineage.ts";
import type { Claim, Note } from "../../../recovery/backup/lineage/note.ts";
import type { Outline } from "../../../recovery/backup/lineage/outline.ts";
import { archiveLimit } from "./archive-source.ts";
import { historiesBeside, timelineOf } from "./timeline.ts";

interface Sketch {
  readonly id: string;
  readonly periods: readonly (readonly [from: number, to: number])[];
  readonly parent?: readonly [history: string, revision: number];
  readonly claims?: Readonly<Record<string, Claim["relation"]>>;
  readonly kind?: Outline["kind"];
}

function catalog(...sketches: Sketch[]): Catalog {
  const point = (revision: number) => ({ revision, index: revision, timeMs: revision });
  const endOf = (id: string) => point(sketches.find((each) => each.id === id)!.periods.at(-1)![1]);
  const outlines = sketches.map(({ id, periods, parent, claims = {}, kind = "log" }, sequence): Outline => {
    const note: Note = {
      kind: "origin",
      sequence,
      parent: parent && { history: parent[0], ...point(parent[1]) },
      claims: Object.entries({ ...(parent && { [parent[0]]: "ancestor" as const }), ...claims }).map(
        ([history, relation]) => ({ history, relation, end: endOf(history), lapsesOn: "object" }),
      ),
    };
    const rest = { clusterId: "c", startIndex: 1, tip: undefined, isCandidate: true, isLegacy: false, problems: [] };
    return { ...rest, id, kind, first: point(periods[0]![0]), end: endOf(id), notes: [note] };
  });
  const histories = sketches.map(({ id, periods }) => ({
    id,
    periods: periods.map(([from, to]) => ({ from: point(from), to: point(to) })),
  }));
  return { histories: histories as unknown as History[], lineage: lineageOf(outlines), foreign: [], problems: [] };
}

function described(archive: Catalog, id: string, revision = Number.POSITIVE_INFINITY): string {
  const stretches = timelineOf(archive, id, revision).map(({ history, from, to }) => `${history.id} ${from}-${to}`);
  return [...stretches, ...historiesBeside(archive, id).map((each) => `beside ${each.id}`)].join(", ");
}

const A: Sketch = { id: "a", periods: [[1, 90]] };

test("after restores that raise the revision, every change of the lineage is reachable", () => {
  const archive = catalog(
    A,
    { id: "b", periods: [[1000, 1010]], parent: ["a", 50] },
    { id: "c", periods: [[2000, 2010]], parent: ["b", 1005] },
  );
  assert.equal(described(archive, "c"), "a 1-90, b 1000-1010, c 2000-2010");
  assert.equal(described(archive, "b", 1003), "a 1-90, b 1000-1003, beside c");
  assert.equal(archiveLimit(archive, { id: "c", revision: 2010 }), undefined);
});

test("revisions that a restored cluster used again never come from its parent, even in a gap", () => {
  const periods = [
    [50, 60],
    [70, 80],
  ] as const;
  const archive = catalog(A, { id: "b", periods, parent: ["a", 50] });
  assert.equal(described(archive, "b"), "a 1-49, b 50-60, b 70-80, beside a");
  assert.match(archiveLimit(archive, { id: "b", revision: 80 })!.hint, /--history: a$/);
});

test("a restored history follows its parent, even if a wrong clock gave it the lower ID", () => {
  assert.equal(
    described(catalog(A, { id: "0", periods: [[50, 60]], parent: ["a", 50] }), "0"),
    "a 1-49, 0 50-60, beside a",
  );
});

test("a rejected history is named, but not read", () => {
  const archive = catalog(
    A,
    { id: "b", periods: [[1000, 1010]], parent: ["a", 50] },
    { id: "c", periods: [[2000, 2010]], parent: ["a", 60], claims: { b: "rejected" } },
  );
  assert.equal(described(archive, "c"), "a 1-90, c 2000-2010, beside b");
});

test("scheduled snapshots fill in what the log lacks", () => {
  const periods = [
    [10, 10],
    [45, 45],
    [55, 55],
  ] as const;
  const archive = catalog(
    {
      id: "a",
      periods: [
        [20, 40],
        [50, 90],
      ],
      claims: { b: "twin" },
    },
    { id: "b", kind: "snapshots", periods },
  );
  assert.equal(described(archive, "a"), "b 10-10, a 20-40, b 45-45, a 50-90");
  assert.match(archiveLimit(archive, { id: "a", revision: 90 })!.message, /^the backup begins at .* \(revision 10\)$/);
});
