/** Reads the TAP that a test file prints. */

/** Skip reasons that mean a missing program, unlike those that name a limit of the machine, such as no IPv6. */
const MISSING_PROGRAM = /\bnot (built|installed)\b/;

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly failedNames: readonly string[];
  /** The name and the reason of each skipped test. */
  readonly skips: readonly string[];
}

/** A number from the summary, such as `pass`. */
export function summaryValue(tap: string, name: string): number {
  return Number([...tap.matchAll(new RegExp(`^# ${name} (\\d+)$`, "gm"))].at(-1)?.[1] ?? 0);
}

/** If `needsPrograms`, a test that was skipped for a missing program has failed. */
export function countTests(tap: string, needsPrograms: boolean): Counts {
  const [skips, missing]: [string[], string[]] = [[], []];
  for (const [, name, reason] of tap.matchAll(/^\s*ok \d+ - (.*) # SKIP(.*)$/gm))
    (needsPrograms && MISSING_PROGRAM.test(reason!) ? missing : skips).push(`${name}:${reason}`);
  const failedNames = [...Array.from(tap.matchAll(/^\s*not ok \d+ - (.*)$/gm), ([, name]) => name!), ...missing];
  const failed = summaryValue(tap, "fail") + summaryValue(tap, "cancelled") + missing.length;
  // If a file's own `after` hook fails, Node reports it, but counts no failure and exits with 0.
  return {
    passed: summaryValue(tap, "pass"),
    failed: Math.max(failed, failedNames.length > 0 ? 1 : 0),
    failedNames,
    skips,
  };
}

/** Extracts only the lines of failed tests, which thousands of passing ones would otherwise hide. */
export function failures(tap: string): string {
  const lines = tap.split("\n");
  const indentOf = (line: string): number => line.length - line.trimStart().length;
  let text = "";
  for (const [i, first] of lines.entries()) {
    if (!/^\s*not ok /.test(first)) continue;
    text += `${first}\n`;
    // A failed test's error is indented; its diagnostics, such as its seed, follow as TAP comments.
    const isItsOwn = (line: string): boolean => indentOf(line) > indentOf(first) || /^\s*# (?!Subtest:)/.test(line);
    for (let j = i + 1; j < lines.length && isItsOwn(lines[j]!); j++) text += `${lines[j]}\n`;
  }
  return text;
}

/** What a person wants to see while a file runs: results, diagnostics and the tests' own output. */
export function progressText(tap: string): string {
  return tap
    .replace(/^( +)---\n[\s\S]*?^\1\.\.\.\n/gm, "")
    .replace(/^ *(TAP version .*|1\.\.\d+|# Subtest: .*|# [a-z_]+ [\d.]+)\n/gm, "");
}
