import assert from "node:assert/strict";
import { test } from "node:test";
import { conformanceSpecs, isSuccess, judge, reasonNotToRun, type SpecReport, summary } from "./specs.ts";

const NAME = "[sig-api-machinery] Watchers should watch [Conformance]";

const spec = (fields: Partial<SpecReport> = {}): SpecReport => ({
  ContainerHierarchyTexts: ["[sig-api-machinery] Watchers"],
  LeafNodeType: "It",
  LeafNodeText: "should watch [Conformance]",
  State: "passed",
  ...fields,
});
const report = (...SpecReports: SpecReport[]) => ({ SuiteSucceeded: true, SpecReports });

test("conformanceSpecs() keeps the conformance specs of sig-api-machinery, and marks the serial ones", () => {
  const listed = report(
    spec(),
    spec({ LeafNodeText: "should be no conformance spec" }),
    spec({ ContainerHierarchyTexts: ["[sig-apps] Job"] }),
    spec({ ContainerHierarchyTexts: null, LeafNodeType: "ReportAfterSuite", LeafNodeText: "" }),
    spec({ LeafNodeText: "waits [Serial] [Conformance]" }),
  );
  assert.deepEqual(conformanceSpecs(listed), [
    { name: NAME, isSerial: false },
    { name: "[sig-api-machinery] Watchers waits [Serial] [Conformance]", isSerial: true },
  ]);
});

test("a spec passes only if the report says that it passed", () => {
  assert.deepEqual(judge(NAME, report(spec())), { status: "passed" });
  assert.deepEqual(judge(NAME, report(spec({ State: "failed", Failure: { Message: "no event\nat all" } }))), {
    status: "failed",
    note: "failed: no event",
  });
  assert.deepEqual(judge(NAME, report(spec({ State: "skipped" }))), { status: "failed", note: "skipped" });
  assert.equal(judge(NAME, report(spec({ LeafNodeText: "another" }))).status, "failed");
  assert.equal(judge(NAME, { ...report(spec()), SuiteSucceeded: false }).status, "failed");
  assert.equal(judge(NAME, undefined).status, "failed");
});

test("of the specs about namespaces, only the one that waits for a pod is not run", () => {
  const name = (kind: string): string =>
    `[sig-api-machinery] Namespaces should ensure that all ${kind} are removed when a namespace is deleted [Conformance] [Serial]`;
  assert.equal(reasonNotToRun(name("pods")), "it waits until a pod runs");
  assert.equal(reasonNotToRun(name("services")), undefined);
});

test("a run succeeds if a spec passed and none failed, and its summary names the specs that did not pass", () => {
  const passed = { name: "a", status: "passed" } as const;
  const failed = { name: "b", status: "failed" } as const;
  const notRun = { name: "c", status: "not run", note: "a pod" } as const;
  assert.equal(isSuccess([passed, notRun]), true);
  assert.equal(isSuccess([passed, failed]), false);
  assert.equal(isSuccess([notRun]), false);
  assert.equal(isSuccess([]), false);
  assert.equal(
    summary([passed, failed, notRun]),
    "not run: c (a pod)\nfailed: b\n\n3 specs: 1 passed, 1 failed, 1 not run",
  );
});
