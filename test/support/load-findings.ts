/** The `doctor` findings that a busy test machine can cause, whatever the test has set up. */
import type { Report } from "../../src/apps/doctor/report.ts";

const LOAD_CODES: readonly string[] = ["slow-disk", "slow-peer", "short-of-cpu", "member-sick"];

export function findingsApartFromLoad({ findings }: Pick<Report, "findings">): Report["findings"] {
  return findings.filter(({ code }) => !LOAD_CODES.includes(code));
}
