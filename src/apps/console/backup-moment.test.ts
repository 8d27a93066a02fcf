import assert from "node:assert/strict";
import { test } from "node:test";
import { localTimeText, parseTypedTime, searchedHistories, typedMoment } from "./backup-moment.ts";

const history = (id: string, ...periods: [fromMs: number, toMs: number][]) => ({
  id,
  periods: periods.map(([from, to]) => ({ from: { timeMs: from, revision: 1 }, to: { timeMs: to, revision: 1 } })),
});
const second = (fromMs: number) => ({ fromMs, toMs: fromMs + 999 });
const exactly = (id: string, timeMs: number) => ({ history: id, timeMs, isExact: true });

test("the time that a snapshot or the end of a period shows selects it", () => {
  const snapshots = [history("s", [1300, 1300], [5700, 5700])];
  assert.deepEqual(typedMoment(snapshots, second(1000)), exactly("s", 1300));
  assert.deepEqual(typedMoment(snapshots, second(5000)), exactly("s", 5700));
  assert.deepEqual(typedMoment(snapshots, second(4000)), { ...exactly("s", 1300), isExact: false });
  assert.equal(typedMoment(snapshots, second(0)), undefined);
  const log = [history("l", [1300, 5700])];
  assert.deepEqual(
    [1000, 3000, 5000].map((timeMs) => typedMoment(log, second(timeMs))),
    [exactly("l", 1999), exactly("l", 3999), exactly("l", 5700)],
  );
});

test("a shown time reads back as that millisecond or its second, also in the hour that a clock repeats", () => {
  for (const [zone, change] of [
    ["Europe/Berlin", "2026-10-25T01:00Z"],
    ["America/St_Johns", "2026-11-01T04:30Z"],
  ] as const) {
    process.env["TZ"] = zone;
    for (const fromMs of [-90, -30, 0, 30, 90].map((minutes) => Date.parse(change) + minutes * 60_000)) {
      for (const timeMs of [fromMs, fromMs + 400]) {
        assert.deepEqual(parseTypedTime(localTimeText(timeMs, "millisecond"), 0), { fromMs: timeMs, toMs: timeMs });
        assert.deepEqual(parseTypedTime(localTimeText(timeMs, "second"), 0), second(fromMs));
      }
    }
  }
});

test("a time from before a restore selects the earlier history, and one during the restore its end", () => {
  const histories = [history("new", [20_000, 30_000]), history("old", [1000, 10_000]), history("older", [0, 500])];
  assert.deepEqual(typedMoment(histories, second(4000)), exactly("old", 4999));
  assert.deepEqual(typedMoment(histories, second(15_000)), { ...exactly("old", 10_000), isExact: false });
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
