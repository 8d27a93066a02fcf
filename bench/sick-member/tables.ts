/** The benchmark's tables, from the figures that it also records for the report. Pure. */
import { markdownTable } from "../figures.ts";
import { CLIENTS, type Outcome, outcomeOf } from "./outcome.ts";
import { ROWS } from "./rows.ts";

export type Figures = Readonly<Record<string, number | null>>;

/** One kind of cluster. If the first is titled "etcd", the others get a ratio to it. */
export interface Subject {
  readonly title: string;
  readonly figures: Figures;
}

export function figuresOf(row: string, outcome: Outcome): Record<string, number> {
  const cells = CLIENTS.flatMap((client) =>
    Object.entries(outcome[client]).map(([figure, value]) => [`${row}: ${client} ${figure}`, value as number] as const),
  );
  return {
    ...Object.fromEntries(cells),
    [`${row}: leader changes`]: outcome.leaderChanges,
    [`${row}: refused`]: outcome.refused,
  };
}

type Column = readonly [title: string, cell: (row: string) => string];

const count = ({ figures }: Subject, figure: string): number => figures[figure] ?? Number.NaN;
const countText = (subject: Subject, figure: string): string =>
  Math.round(count(subject, figure)).toLocaleString("en-US");

/** The slow requests, and in brackets those that failed. */
export function slowTable(rows: readonly string[], subjects: readonly Subject[]): string {
  const etcd = subjects[0]?.title === "etcd" ? subjects[0] : undefined;
  const columns = CLIENTS.flatMap((client) =>
    subjects.flatMap((subject, at): Column[] => {
      const cell = (row: string): string => {
        const failed = countText(subject, `${row}: ${client} failed`);
        return countText(subject, `${row}: ${client} slow`) + (failed === "0" ? "" : ` (${failed})`);
      };
      const counts: Column = [at === 0 ? `${client}: ${subject.title}` : subject.title, cell];
      if (etcd === undefined || subject === etcd) return [counts];
      const ratio = (row: string): string => {
        const value = count(subject, `${row}: ${client} slow`) / count(etcd, `${row}: ${client} slow`);
        return Number.isFinite(value) ? value.toFixed(2) : "";
      };
      return [counts, ["ratio", ratio]];
    }),
  );
  return table(rows, columns);
}

/** The longest requests, the leader changes and the refused calls. */
export function eventTable(rows: readonly string[], subjects: readonly Subject[]): string {
  const titles = {
    "pinned longestMs": "longest pinned, ms",
    "spread longestMs": "longest spread, ms",
    "leader changes": "leader changes",
    refused: "refused calls",
  };
  const columns = Object.entries(titles).flatMap(([figure, title]) =>
    subjects.map(
      (subject, at): Column => [
        at === 0 ? `${title}: ${subject.title}` : subject.title,
        (row) => countText(subject, `${row}: ${figure}`),
      ],
    ),
  );
  return table(rows, columns);
}

function table(rows: readonly string[], columns: readonly Column[]): string {
  return markdownTable([
    ["fault", ...columns.map(([title]) => title)],
    ...rows.map((row) => [ROWS[row]!.title, ...columns.map(([, cell]) => cell(row))]),
  ]);
}

const ALL = Object.keys(ROWS);
const FAULTS = ALL.filter((row) => ROWS[row]!.sick !== "nobody");
const CONTROLS = ALL.filter((row) => !FAULTS.includes(row));
const NO_OUTCOME = outcomeOf({ calls: [], refused: 0 });

export const SICK_FIGURES: readonly string[] = ALL.flatMap((row) => Object.keys(figuresOf(row, NO_OUTCOME)));

/** The blocks of the performance page, by the name in their marker. */
export const SICK_TABLES: Readonly<Record<string, (subjects: readonly Subject[]) => string>> = {
  "Sick member": (subjects) => slowTable(FAULTS, subjects),
  "Sick member: events": (subjects) => eventTable(FAULTS, subjects),
  "Sick member: controls": (subjects) => `${slowTable(CONTROLS, subjects)}\n\n${eventTable(CONTROLS, subjects)}`,
};
