import assert from "node:assert/strict";
import { test } from "node:test";
import { searchedHistories, typedMoment } from "./backup-moment.ts";

const history = (id: string, ...periods: [fromMs: number, toMs: number][]) => ({
  id,
  periods: periods.map(([from, to]) => ({ from: { timeMs: from, revision: 1 }, to: { timeMs: to, revision: 1 } })),
});
const exactly = (id: string, timeMs: number) => ({ history: id, timeMs, isExact: true });

test("the time that a snapshot or the end of a period shows selects it", () => {
  const snapshots = [history("s", [1300, 1300], [5700, 5700])];
  assert.deepEqual(typedMoment(snapshots, 1000), exactly("s", 1300));
  assert.deepEqual(typedMoment(snapshots, 5000), exactly("s", 5700));
  assert.deepEqual(typedMoment(snapshots, 4000), { ...exactly("s", 1300), isExact: false });
  assert.equal(typedMoment(snapshots, 0), undefined);
  const log = [history("l", [1300, 5700])];
  assert.deepEqual(
    [1000, 3000, 5000].map((timeMs) => typedMoment(log, timeMs)),
    [exactly("l", 1300), exactly("l", 3000), exactly("l", 5700)],
  );
});

test("a snapshot in the hour that the end of daylight saving time repeats is selected by its shown time", () => {
  process.env["TZ"] = "Europe/Berlin";
  const timeMs = Date.parse("2026-10-25T02:30:00.400+01:00");
  assert.deepEqual(typedMoment([history("s", [timeMs, timeMs])], Date.parse("2026-10-25T02:30")), exactly("s", timeMs));
});

test("a time from before a restore selects the earlier history, and one during the restore its end", () => {
  const histories = [history("new", [20_000, 30_000]), history("old", [1000, 10_000]), history("older", [0, 500])];
  assert.deepEqual(typedMoment(histories, 4000), exactly("old", 4000));
  assert.deepEqual(typedMoment(histories, 15_000), { ...exactly("old", 10_000), isExact: false });
});

test("a time is looked up in the whole lineage, but not in a rival history", () => {
  const histories = [
    { id: "a", lineage: ["a"] },
    { id: "rival", lineage: ["rival", "a"] },
    { id: "b", lineage: ["b", "a"] },
  ];
  const searched = (heads: string[]): string[] =>
    histories.map((shown) =>
      searchedHistories({ histories, heads }, shown)
        .map(({ id }) => id)
        .join(),
    );
  assert.deepEqual(searched(["b"]), ["a,b", "rival,a", "b,a"]);
  assert.deepEqual(searched(["rival", "b"]), ["a", "rival,a", "b,a"]);
});
