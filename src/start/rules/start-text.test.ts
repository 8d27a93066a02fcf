import assert from "node:assert/strict";
import { test } from "node:test";
import { FINDINGS, type Findings } from "../../recovery/rules/findings.ts";
import { PERMISSIONS } from "../../recovery/rules/mode.ts";
import { describeStart } from "./start-text.ts";

const HEALTHY: Findings = {
  pending: "none",
  log: "whole",
  database: "intact",
  origin: "own",
  standing: "member",
  site: "same",
};
const WOULD = "with default flags, the member would ";

test("describeStart() describes every combination of findings, and gives two outcomes only for a repair", () => {
  let all = [HEALTHY];
  for (const [name, values] of Object.entries(FINDINGS))
    all = all.flatMap((findings) => values.map((value) => ({ ...findings, [name]: value })));
  for (const findings of all)
    for (const repairs of PERMISSIONS.repairs) {
      const text = describeStart(findings, repairs);
      assert.match(text, /^with default flags, the member would .+ \(.+\)$/);
      if (findings.database === "intact" || repairs !== "on") assert.doesNotMatch(text, /or else/);
    }
});

test("describeStart() predicts a restart for a member that was restored as a one-member cluster", () => {
  assert.equal(
    describeStart({ ...HEALTHY, origin: "restored", standing: "alone" }, "on"),
    `${WOULD}restart (the WAL continues the database)`,
  );
});

test("describeStart() names both possible outcomes of a repair", () => {
  assert.equal(
    describeStart({ ...HEALTHY, database: "damaged" }, "on"),
    `${WOULD}repair the database if its WAL, a peer or the backup has an intact copy, or else refuse (no intact copy fits)`,
  );
});
