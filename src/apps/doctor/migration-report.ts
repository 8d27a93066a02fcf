/** Runs the checks of `doctor --migration` and reaches a verdict. Like the regular report, the result is plain data. */
import type { Step } from "../../base/remedy/problem.ts";
import {
  checkDowngrade,
  checkFlags,
  checkHealth,
  checkKeySizes,
  checkReleases,
  checkRevision,
  checkV2Keys,
  type MigrationFacts,
  type MigrationResults,
  minorOf,
  runsEtcdTs,
  unmigrated,
} from "./checks/migration.ts";
import { migrationSteps } from "./checks/migration-steps.ts";
import { isStandby, nameOf, notCheckedReason } from "./cluster-facts.ts";
import type { Etcdctl, Finding } from "./finding.ts";
import type { CheckReport, Report } from "./report.ts";
import { isResponding } from "./survey.ts";

export interface MigrationReport {
  /**
   * The verdict:
   * - `blocked`: there is a critical finding.
   * - `incomplete`: there is no critical finding, but doctor could not check something that a client can normally see.
   * - `possible`: the migration is neither blocked nor incompletely checked.
   * - `done`: every member runs etcd-ts.
   */
  readonly status: "blocked" | "incomplete" | "possible" | "done";
  /** The IDs of the members that were seen to run etcd-ts. */
  readonly migrated: readonly string[];
  /** The findings, critical ones first. */
  readonly findings: readonly (Finding & { readonly check: string })[];
  readonly checks: readonly CheckReport[];
  /** The next steps. Empty if the migration is blocked or done, or if a member could not be surveyed. */
  readonly steps: readonly Step[];
}

const CHECKS: Readonly<Record<string, (facts: MigrationFacts, etcdctl: Etcdctl) => MigrationResults>> = {
  health: checkHealth,
  releases: checkReleases,
  downgrade: checkDowngrade,
  "command-lines": checkFlags,
  "v2-keys": checkV2Keys,
  "key-sizes": checkKeySizes,
  revision: checkRevision,
  machines: () => [{ invisible: "ETCD_* variables, systemd units and memory limits" }],
};

export function assessMigration(facts: MigrationFacts, etcdctl: Etcdctl): MigrationReport {
  const migrated = facts.setups.flatMap(({ member }) => (runsEtcdTs(member) ? member.id : []));
  const unseen = unseenMembers(facts);
  if (unseen.length === 0 && unmigrated(facts).length === 0)
    return { status: "done", migrated, findings: [], checks: [], steps: [] };
  const findings: (Finding & { check: string })[] = [];
  let isIncomplete = unseen.length > 0 || facts.setups.some(({ member }) => runsEtcdTs(member) === undefined);
  const checks = Object.entries(CHECKS).map(([name, check]): CheckReport => {
    const results = [...check(facts, etcdctl)];
    const found = results.filter((result) => "code" in result);
    findings.push(...found.map((finding) => ({ check: name, ...finding })));
    const skips = results.flatMap((result) => ("skipped" in result ? result.skipped : []));
    const invisible = results.flatMap((result) => ("invisible" in result ? result.invisible : []));
    isIncomplete ||= skips.length > 0;
    const skipped = [...new Set([...unseen, ...skips, ...invisible])];
    return { name, status: found.length > 0 ? "failed" : skipped.length > 0 ? "incomplete" : "passed", skipped };
  });
  findings.sort((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"));
  const status = findings[0]?.severity === "critical" ? "blocked" : isIncomplete ? "incomplete" : "possible";
  const steps = status === "blocked" || unseen.length > 0 ? [] : [...migrationSteps(facts, etcdctl)];
  return { status, migrated, findings, checks, steps };
}

/**
 * Returns the status that decides the exit code. An incomplete check counts as a warning, so that no script mistakes it
 * for a pass.
 */
export function overallStatus(report: Report, { status, findings }: MigrationReport): Report["status"] {
  if (report.status === "critical" || status === "blocked") return "critical";
  return status === "incomplete" || findings.length > 0 ? "warning" : report.status;
}

/** Returns the reasons why members could not be fully surveyed. If there are any, no check counts as passed. */
function unseenMembers({ survey, setups }: MigrationFacts): string[] {
  if (setups.length === 0) return ["no member responded"];
  if (!survey.hasMemberList) return ["the member list is unavailable"];
  return survey.members.flatMap((member) => {
    if (!isResponding(member)) return notCheckedReason(survey, member);
    if (isStandby(member)) return `${nameOf(member)} is a standby; run this check at its source`;
    // Authentication always fails on a learner. Its metrics are used instead, so a denial there is ignored.
    const { statusFailure, list } = member.endpoint;
    const denial = [statusFailure, list, member.hash].find((probe) => probe?.ok === false && probe.kind === "denied");
    if (denial !== undefined && !member.isLearner) return `${nameOf(member)} denied access; log in as root`;
    return minorOf(member.state.version) === undefined ? `${nameOf(member)} reports no version` : [];
  });
}
