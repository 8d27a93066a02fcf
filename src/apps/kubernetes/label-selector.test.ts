import assert from "node:assert/strict";
import { test } from "node:test";
import { parseLabelSelector } from "./label-selector.ts";

const LABELS = { app: "web", "example.com/tier": "front", empty: "", rank: "10", in: "notin" };

test("a selector holds if all its requirements do, and a missing label differs from every value", () => {
  const holding = ["app", "!gone", "! gone", "app=web", " app == web ", "app!=db", "gone!=web", "empty=", "app!="]
    .concat(["app in (db, web)", "app in(web)", "app notin (db)", "gone notin (web)", "empty in ()", "empty in (a,)"])
    .concat(["rank>9", "rank < 11", "example.com/tier in (a,front),app=web,!gone", "in in (notin)", "!constructor"]);
  const failing = [
    "gone",
    "!app",
    "app=Web",
    "app=we",
    "app!=web",
    "gone=",
    "app in (db)",
    "app notin (db,web)",
  ].concat(["gone in ()", "rank>10", "rank<10", "app>0", "gone<1", "app=web,rank=1", "toString"]);
  assert.deepEqual(
    [...holding, ...failing].filter((text) => parseLabelSelector(text)(LABELS)),
    holding,
  );
  assert.deepEqual([parseLabelSelector("!app")(undefined), parseLabelSelector("app")(undefined)], [true, false]);
});

test("an invalid or empty selector is refused", () => {
  for (const text of [
    "",
    " ",
    "a,",
    ",a",
    "a b",
    "a=b=c",
    "a=b c",
    "!a=b",
    "a in b",
    "a in (b",
    "a in (b))",
    "a=(b,c)",
  ])
    assert.throws(() => parseLabelSelector(text), /^ToolError: invalid label selector/, text);
  assert.throws(() => parseLabelSelector("app:web"), /"app:web" is not a label's key/);
  assert.throws(() => parseLabelSelector("Example.com/a"), /is not a label's key/);
  assert.throws(() => parseLabelSelector("app=we*"), /"we\*" is not a label's value/);
  assert.throws(() => parseLabelSelector("rank>a"), /> needs an integer/);
});
