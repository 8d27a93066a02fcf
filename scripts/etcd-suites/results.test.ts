import assert from "node:assert/strict";
import { test } from "node:test";
import { isSuccess, judge, splitPattern, summary } from "./results.ts";

const status = (...lines: string[]) => judge("TestA", `${lines.join("\n")}\n`).status;

test("only a Go test that ran to its end passes", () => {
  assert.equal(status("--- PASS: TestA (0.1s)", "PASS"), "passed");
  assert.equal(status("--- PASS: TestA (0.1s)", "panic: late"), "failed");
  assert.equal(status("=== RUN   TestA", "panic: test timed out"), "failed");
  assert.equal(status("--- FAIL: TestA (0s)", "    --- PASS: TestA/x (0s)", "FAIL"), "failed");
  assert.equal(status("PASS"), "failed");
  assert.equal(status("--- PASS: TestA (0s)", "testing: warning: no tests to run", "PASS"), "not run");
});

test("a test whose subtests all skipped themselves is skipped", () => {
  const parents = ["--- PASS: TestA (0s)", "    --- PASS: TestA/x (0s)", "        --- SKIP: TestA/x/y (0s)"];
  assert.equal(status("--- SKIP: TestA (0s)", "PASS"), "skipped");
  assert.equal(status("--- PASS: TestEarlier (0s)", "--- SKIP: TestA (0s)", "PASS"), "skipped");
  assert.equal(status(...parents, "PASS"), "skipped");
  const mixed = [...parents, "    --- PASS: TestA/z (0s)", "PASS"].join("\n");
  assert.deepEqual(judge("TestA", mixed), { status: "passed", skippedParts: 1 });
});

test("the test of metrics is a known failure only for those of Go", () => {
  const name = "TestNoMetricsMissing";
  const metrics = (...lists: string[]) => {
    const messages = lists.map((list) => `Messages: Some metrics are missing: [${list}]`);
    const results = [`--- FAIL: ${name} (1s)`, `    --- FAIL: ${name}/a (1s)`, `    --- FAIL: ${name}/b (1s)`];
    return judge(name, [...messages, ...results, "FAIL"].join("\n"));
  };
  assert.equal(metrics("go_info go_threads", "go_info").status, "known failure");
  assert.deepEqual(metrics("go_info", "go_info etcd_x"), { status: "failed", note: "missing: etcd_x" });
  assert.equal(metrics("go_info").status, "failed", "one subtest failed for another reason");
});

test("the test of adding users is a known failure only for a refused empty password", () => {
  const name = "TestUserAdd_Simple";
  const statusOf = (...failures: [string, string][]) => {
    const logs = failures.flatMap(([part, log]) => [`=== RUN   ${name}/NoTLS/${part}`, log]);
    const results = failures.map(([part]) => `    --- FAIL: ${name}/NoTLS/${part} (1s)`);
    return judge(name, [...logs, `--- FAIL: ${name} (1s)`, ...results, "FAIL"].join("\n")).status;
  };
  const [empty, refusal] = ["no_password_without_noPassword_set", "Error: empty password"];
  assert.equal(statusOf([empty, refusal]), "known failure");
  assert.equal(statusOf([empty, "context deadline exceeded"]), "failed");
  assert.equal(statusOf([empty, refusal], ["regular_user_with_password", refusal]), "failed");
  assert.equal(statusOf(), "failed");
});

test("the tests of certificate users are known failures only for a refused empty password", () => {
  const statusOf = (name: string, log: string) => judge(name, `${log}\n--- FAIL: ${name} (1s)\nFAIL`).status;
  assert.equal(statusOf("TestCtlV3AuthCertCN", "Error: empty password"), "known failure");
  assert.equal(statusOf("TestCtlV3AuthCertCN", "permission denied"), "failed");
  assert.equal(statusOf("TestCtlV3AuthCertCNAndUsernameNoPassword", "Error: empty password"), "failed");
});

test("the summary names reruns, skips and suites that did not run", () => {
  const results = [
    { suite: "e2e", name: "TestA", status: "skipped" },
    { suite: "e2e", name: "TestB", status: "passed", isRerun: true, skippedParts: 2 },
  ] as const;
  assert.deepEqual(summary(["common", "e2e"], results).split("\n"), [
    "passed when rerun alone, after it failed beside others: e2e TestB",
    "skipped: e2e TestA",
    "",
    "common: not run, no test was chosen",
    "e2e: 1 passed, 0 failed, 1 skipped; 2 subtests of passed tests were skipped",
    "OK",
  ]);
  assert.equal(isSuccess([]), false);
  assert.equal(isSuccess(results.slice(0, 1)), false);
  for (const status of ["failed", "not run"] as const)
    assert.equal(isSuccess([...results, { suite: "e2e", name: "TestC", status }]), false);
});

test("a pattern is split where Go splits it", () => {
  assert.deepEqual(splitPattern("TestA/x/y"), { tests: "TestA", subtests: "/x/y" });
  assert.deepEqual(splitPattern("Test(A|[/])"), { tests: "Test(A|[/])", subtests: "" });
});
