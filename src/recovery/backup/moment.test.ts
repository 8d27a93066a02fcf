import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMoment } from "./moment.ts";

const NOW_MS = Date.UTC(2027, 0, 1, 14, 5);

test("parseMoment() reads words, Unix seconds and short offsets", () => {
  for (const [text, secondsAgo] of [
    ["10 minutes ago", 600],
    ["10  Mins Ago", 600],
    ["an hour ago", 3600],
    ["1.5 hours ago", 5400],
    ["1 hour and 30 seconds ago", 3630],
    ["2 weeks, 1 day ago", 15 * 86_400],
    ["500ms ago", 0.5],
    ["1798812300", 0],
    ["@1798812299.25", 0.75],
    ["2027-01-01 14:05:00+00", 0],
    ["2027-01-01 09:04:59,5 -05", 0.5],
    ["2027-01-01T19:35+0530", 0],
  ] as const)
    assert.equal(parseMoment(text, NOW_MS), NOW_MS - 1000 * secondsAgo, text);
});

test("parseMoment() rejects ambiguous input", () => {
  for (const text of ["20270101", "1798812300000", "90210", "1 month ago", "1M ago", "1 2m ago", "10 minutes"])
    assert.throws(() => parseMoment(text, NOW_MS), /invalid time/, text);
  assert.throws(() => parseMoment("2027-01-01", 0), /ambiguous.*"2027-01-01 00:00".*"2027-01-01 23:59:59.999"/);
  assert.equal(parseMoment("2027-01-01 23:59:59.999", 0), new Date(2027, 0, 2).getTime() - 1);
});
