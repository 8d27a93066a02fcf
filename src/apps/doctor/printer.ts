/** Formats a report as 100-column text or as JSON. */

import { remedyLines } from "../../base/remedy/problem.ts";
import { alignedColumns } from "../../base/text/aligned-columns.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { wrappedText } from "../../base/text/wrapped-text.ts";
import { authorityLines } from "./authorities.ts";
import type { Finding } from "./finding.ts";
import type { CheckReport, MemberReport, Report, ReportedActivity } from "./report.ts";

/** The member table's headings and maximum column widths. With the gaps, the widths add up to 100. */
const COLUMNS = { MEMBER: 22, ID: 16, ROLE: 11, VERSION: 10, LAG: 9, SIZE: 6, "IN USE": 6, QUOTA: 6 };

/** Formats the report as JSON. Each command becomes a single shell-quoted string. */
export function reportJson(report: Report): string {
  const quoted = (key: string, value: unknown): unknown =>
    key === "command" ? shellCommand(value as string[]) : value;
  return `${JSON.stringify(report, quoted)}\n`;
}

export function reportText(report: Report): string {
  const certificates = report.checks.find(({ name }) => name === "certificates");
  const sections = [
    heading(report),
    memberTable(report),
    authorityLines(report.authorities ?? [], certificates?.skipped.length === 0),
    ...report.findings.map(findingLines),
    checkLines(report.checks),
    [verdict(report)],
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : `${lines.join("\n")}\n`)).join("\n");
}

function heading({ clusterId, quorum }: Report): string[] {
  if (quorum === undefined) return [];
  const { available, voters, needed, tolerance } = quorum;
  if (available < needed)
    return [`Cluster ${clusterId}: no quorum, which needs ${needed} of ${counted(voters, "voter")}`];
  const margin = `tolerates ${counted(tolerance, "failure")}`;
  return [`Cluster ${clusterId}: ${available} of ${counted(voters, "voter")} available, ${margin}`];
}

function memberTable(report: Report): string[] {
  const { members, unlisted = [], leaderId } = report;
  if (members.length + unlisted.length === 0) return [];
  const rows = [
    Object.keys(COLUMNS),
    ...members.map((member) => memberRow(member, leaderId)),
    ...unlisted.map(({ name, activity }) => [terminalText(name), "-", activityWord(activity), "-", "-", "-", "-", "-"]),
  ];
  const widths = Object.values(COLUMNS);
  const fit = (cell: string, at: number): string =>
    cell.length > widths[at]! ? `${cell.slice(0, widths[at]! - 1)}…` : cell;
  const fitted = rows.map((row) => row.map(fit));
  const note = members.some(isUpButUnreachable) ? ["* up according to its peers, but not reachable from here"] : [];
  return [...alignedColumns(fitted, "left"), ...note, ...productLines(report)];
}

/** Returns one line for each product (etcd or etcd-ts) and release, listing the members that run it. */
function productLines({ members, unlisted = [] }: Report): string[] {
  const all = [...members, ...unlisted.map((each) => ({ ...each, id: "", product: "etcd-ts" }))];
  const names = new Map<string, string[]>();
  for (const { name, id, product, release } of all) {
    if (product === undefined) continue;
    const label = terminalText(release === undefined ? product : `${product} ${release}`);
    names.set(label, [...(names.get(label) ?? []), name || id]);
  }
  return [...names].map(([label, list]) => wrappedText(`${label}: ${list.join(", ")}`, "Running "));
}

function activityWord({ kind, isStuck }: ReportedActivity): string {
  return isStuck ? "stuck" : kind;
}

function isUpButUnreachable({ role, isAvailable, activity }: MemberReport): boolean {
  return role === "unreachable" && activity === undefined && isAvailable === true;
}

function memberRow(member: MemberReport, leaderId: string | undefined): string[] {
  const { name, id, isLearner, state, catchUp, lagEntries = catchUp?.entriesBehind } = member;
  const voterRole = leaderId === undefined ? "voter" : id === leaderId ? "leader" : "follower";
  const ownRole = member.follow === undefined ? member.role : "standby";
  const role = isUpButUnreachable(member) ? `${isLearner ? "learner" : voterRole}*` : ownRole;
  const sizes = [state?.sizeBytes, state?.sizeInUseBytes, state?.quotaBytes];
  const lagRole = catchUp && (catchUp.problem === undefined ? "catching up" : "behind");
  const cells = [
    name,
    id,
    lagRole ?? (member.activity ? activityWord(member.activity) : role),
    state?.version,
    lagEntries?.toString(),
  ];
  return [...cells, ...sizes.map((bytes = 0) => bytes > 0 && humanBytes(bytes))].map((cell) =>
    terminalText(cell || "-"),
  );
}

export function findingLines({ severity, summary, code, evidence, remedy }: Finding): string[] {
  return [
    wrappedText(`${summary} [${code}]`, `${severity.toUpperCase()}: `),
    ...evidence.map((line) => wrappedText(line, "  - ")),
    ...remedyLines(remedy, "  "),
  ];
}

export function checkLines(checks: readonly CheckReport[]): string[] {
  const names = (matches: (check: CheckReport) => boolean): string =>
    checks.flatMap((check) => (matches(check) ? check.name : [])).join(", ");
  const passed = names(({ status }) => status === "passed");
  const reasons = [...new Set(checks.flatMap(({ skipped }) => skipped))];
  return [
    ...checks.flatMap(({ notes = [] }) => notes.map((note) => wrappedText(note, "Note: "))),
    ...(passed === "" ? [] : [wrappedText(passed, "Passed: ")]),
    ...(reasons.length === 0 ? [] : ["Not checked, or only in part:"]),
    ...reasons.map((reason) => wrappedText(`${names(({ skipped }) => skipped.includes(reason))}: ${reason}`, "  - ")),
  ];
}

function verdict({ findings }: Report): string {
  if (findings.length === 0) return "No problems found.";
  const critical = findings.filter(({ severity }) => severity === "critical").length;
  return `${counted(critical, "critical problem")}, ${counted(findings.length - critical, "warning")}.`;
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
