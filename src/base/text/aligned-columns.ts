/** Borderless column layout for the reports that etcd-ts adds. etcd's boxed tables are in `cli/print/table.ts`. */

/** One line for each row, with two spaces between columns. The last column is not padded. */
export function alignedColumns(rows: readonly (readonly string[])[], side: "left" | "right"): string[] {
  const [first = []] = rows;
  const widths = first.slice(0, -1).map((_, at) => rows.reduce((max, row) => Math.max(max, row[at]!.length), 0));
  const pad = (cell: string, at: number): string =>
    side === "left" ? cell.padEnd(widths[at] ?? 0) : cell.padStart(widths[at] ?? 0);
  return rows.map((row) => row.map(pad).join("  "));
}
