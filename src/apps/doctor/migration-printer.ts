/** Formats the migration section of `doctor --migration` as 100-column text. It is printed after the regular report. */
import { wrappedCommand, wrappedText } from "../../base/text/wrapped-text.ts";
import type { MigrationReport } from "./migration-report.ts";
import { checkLines, findingLines } from "./printer.ts";

const VERDICTS = {
  blocked: "Do not migrate yet: fix the critical problems first.",
  incomplete: "The check is incomplete. Give doctor the access that it lacks, or check the rest yourself.",
  possible: "Nothing that doctor can see rules out a migration. Check the rest yourself.",
  done: "Every member runs etcd-ts.",
} as const;

export function migrationText({ status, findings, checks, steps }: MigrationReport): string {
  const stepLines = steps.flatMap(({ text, command }, at) => [
    wrappedText(text, `  ${at + 1}. `),
    ...(command === undefined ? [] : [wrappedCommand(command, "       ")]),
  ]);
  const sections = [
    ["MIGRATION TO ETCD-TS"],
    ...findings.map(findingLines),
    checkLines(checks),
    [wrappedText(VERDICTS[status])],
    steps.length === 0 ? [] : ["Next steps:", ...stepLines],
  ];
  return sections.map((lines) => (lines.length === 0 ? "" : `\n${lines.join("\n")}\n`)).join("");
}
