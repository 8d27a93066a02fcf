/** Judges the output of one Go test, and summarizes a run. A test passes only if its output reports that it passed. */

export type Status = "passed" | "failed" | "known failure" | "skipped" | "left out" | "not run";

export interface Verdict {
  readonly status: Status;
  readonly note?: string;
  /** Subtests that skipped themselves in a test that passed. */
  readonly skippedParts?: number;
}

export interface TestResult extends Verdict {
  readonly suite: string;
  readonly name: string;
  /** The test failed in the concurrent run, and this is the result of its rerun alone. */
  readonly isRerun?: boolean;
}

const STATUSES: readonly Status[] = ["passed", "failed", "known failure", "skipped", "left out", "not run"];

/** Tests that add a certificate's user with an empty password, and stop at their first failure. */
const EMPTY_PASSWORD_TESTS: readonly string[] = ["TestCtlV3AuthCertCN", "TestCtlV3AuthCertCNAndUsername"];
const EMPTY_PASSWORD_ERROR = "Error: empty password";
const EMPTY_PASSWORD_FAILURE: Verdict = { status: "known failure", note: "our etcdctl refuses an empty password" };

/**
 * The exit status says nothing: some tests pass and exit with 1, because a server is still stopping. Go also reports a
 * test as passed when all its subtests skipped themselves, or when the pattern matched none of them.
 */
export function judge(name: string, output: string): Verdict {
  const results = [...output.matchAll(/^ *--- (PASS|FAIL|SKIP): (\S+)/gm)]
    .map(([, word, path]) => ({ word, path }))
    .filter(({ path }) => path!.split("/")[0] === name);
  const leaves = results.filter(({ path }) => !results.some((other) => other.path!.startsWith(`${path}/`)));
  const count = (word: string): number => leaves.filter((leaf) => leaf.word === word).length;
  const own = results.find(({ path }) => path === name)?.word;
  if (own === "FAIL" && name === "TestNoMetricsMissing") return judgeMetrics(output, count("FAIL"));
  if (own === "FAIL" && name === "TestUserAdd_Simple") {
    const failures = leaves.filter(({ word }) => word === "FAIL").map(({ path }) => path!);
    return judgeUserAdd(output, failures);
  }
  if (own === "FAIL" && EMPTY_PASSWORD_TESTS.includes(name) && output.includes(EMPTY_PASSWORD_ERROR))
    return EMPTY_PASSWORD_FAILURE;
  if (own === undefined || own === "FAIL" || !/^PASS$/m.test(output)) return { status: "failed" };
  if (/^testing: warning: no tests to run$/m.test(output)) return { status: "not run", note: "no subtest matches" };
  if (count("PASS") === 0) return { status: "skipped" };
  return { status: "passed", skippedParts: count("SKIP") };
}

/** The failure is known only if each failed subtest lists missing metrics, and all of them are the Go runtime's. */
function judgeMetrics(output: string, failures: number): Verdict {
  const lists = [...output.matchAll(/Some metrics are missing: \[(.*)\]/g)].map(([, list]) => list!.split(" "));
  const missing = [...new Set(lists.flat())];
  const others = missing.filter((metric) => !metric.startsWith("go_"));
  if (others.length > 0) return { status: "failed", note: `missing: ${others.join(", ")}` };
  if (lists.length !== failures || !/^FAIL$/m.test(output)) return { status: "failed" };
  return { status: "known failure", note: `only ${missing.length} go_* metrics of the Go runtime are missing` };
}

/** The failure is known only if each failed subtest adds an empty password, and our etcdctl has refused that. */
function judgeUserAdd(output: string, failures: readonly string[]): Verdict {
  const logs = output.split(/^=== (?:RUN|NAME|CONT) +/m);
  const isRefused = (path: string): boolean =>
    path.endsWith("/no_password_without_noPassword_set") &&
    logs.some((log) => log.startsWith(`${path}\n`) && log.includes(EMPTY_PASSWORD_ERROR));
  if (!failures.every(isRefused) || !/^FAIL$/m.test(output)) return { status: "failed" };
  return EMPTY_PASSWORD_FAILURE;
}

export function resultLine({ suite, name, status, note, isRerun }: TestResult): string {
  const rerun = isRerun === true ? " when rerun alone, after it failed beside others" : "";
  return `${status}${rerun}: ${suite} ${name}${note === undefined ? "" : ` (${note})`}`;
}

/** A run fails if no test passed, or if a selected test did not run. */
export function isSuccess(results: readonly TestResult[]): boolean {
  const has = (status: Status): boolean => results.some((result) => result.status === status);
  return !has("failed") && !has("not run") && (has("passed") || has("known failure"));
}

/** `suites`: all that exist, so that those without a chosen test are named too. */
export function summary(suites: readonly string[], results: readonly TestResult[]): string {
  const notable = results.filter(({ status, isRerun }) => status !== "passed" || isRerun === true);
  const lines = STATUSES.flatMap((status) => notable.filter((result) => result.status === status)).map(resultLine);
  lines.push("");
  for (const suite of suites) {
    const own = results.filter((result) => result.suite === suite);
    const counts = STATUSES.map((status) => [own.filter((result) => result.status === status).length, status] as const)
      .filter(([count, status]) => count > 0 || ["passed", "failed", "skipped"].includes(status))
      .map(([count, status]) => `${count} ${status}`);
    const parts = own.reduce((sum, { skippedParts = 0 }) => sum + skippedParts, 0);
    const partsText = parts === 0 ? "" : `; ${parts} subtests of passed tests were skipped`;
    lines.push(`${suite}: ${own.length === 0 ? "not run, no test was chosen" : counts.join(", ") + partsText}`);
  }
  lines.push(isSuccess(results) ? "OK" : "FAILED");
  return lines.join("\n");
}

/** Splits a pattern of `go test -run` at its first slash outside brackets: tests, and `/subtests` or nothing. */
export function splitPattern(pattern: string): { tests: string; subtests: string } {
  let depth = 0;
  for (let at = 0; at < pattern.length; at++) {
    const letter = pattern[at]!;
    if (letter === "\\") at++;
    else if ("([".includes(letter)) depth++;
    else if (")]".includes(letter)) depth--;
    else if (letter === "/" && depth === 0) return { tests: pattern.slice(0, at) || ".", subtests: pattern.slice(at) };
  }
  return { tests: pattern || ".", subtests: "" };
}
