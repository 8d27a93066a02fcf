/** Reports the data that a salvage could not recover: a summary for the terminal, and the complete lists as JSON. */
import { open } from "node:fs/promises";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote, goQuoteBytes } from "../../../base/go/go-quote.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { fileError } from "../../../base/io/node/file-error.ts";

const LISTED_MAX = 10;
const KEY_BYTES_MAX = 200;
const REPORT_START = '{"salvageReport":1';

export const SALVAGE_HINT =
  "if this is the only copy, --salvage takes everything that is intact and lists what is lost.";

/** An inclusive range of revisions. `to` is Infinity if the newest revision is unknown. */
export interface RevisionRange {
  readonly from: number;
  readonly to: number;
}

export interface LossReport {
  readonly lostRevisions: readonly RevisionRange[];
  /** Revisions whose changes were found, but may be incomplete. */
  readonly unverifiedRevisions: readonly RevisionRange[];
  /** Keys (as Latin-1 strings) that a lost revision may have changed or deleted. */
  readonly mayBeStale: readonly string[];
  /**
   * Keys (as Latin-1 strings) that may have been deleted: they come from pages that may have been freed, and a
   * compaction may have removed their tombstones.
   */
  readonly mayBeDeleted: readonly string[];
  /** Other losses, as sentences for the user. */
  readonly notes: readonly string[];
}

export const NO_LOSS: LossReport = {
  lostRevisions: [],
  unverifiedRevisions: [],
  mayBeStale: [],
  mayBeDeleted: [],
  notes: [],
};

/** Summarizes the report for the terminal. Returns no sentences if nothing was lost. */
export function lossSentences(report: LossReport): string[] {
  const { lostRevisions, unverifiedRevisions, mayBeStale, mayBeDeleted, notes } = report;
  const lists = [lostRevisions, unverifiedRevisions, mayBeStale, mayBeDeleted];
  return [
    ...listed("Lost revisions, whose keys are missing or older", lostRevisions, rangeText),
    ...listed("Revisions that were put together and may be incomplete", unverifiedRevisions, rangeText),
    ...listed("Keys that may be stale, because a lost revision may have changed or deleted them", mayBeStale, keyText),
    ...listed("Keys that may have been deleted, because their pages may have been freed", mayBeDeleted, keyText),
    ...notes,
    ...(lists.some(({ length }) => length > LISTED_MAX) ? ["--salvage-report FILE writes the complete lists."] : []),
  ];
}

function listed<T>(title: string, items: readonly T[], text: (item: T) => string): string[] {
  const more = items.length > LISTED_MAX ? ` and ${items.length - LISTED_MAX} more` : "";
  return items.length === 0 ? [] : [`${title}: ${items.slice(0, LISTED_MAX).map(text).join(", ")}${more}.`];
}

function rangeText({ from, to }: RevisionRange): string {
  if (to === Number.POSITIVE_INFINITY) return `any from ${from} on`;
  return from === to ? String(from) : `${from} to ${to}`;
}

function keyText(key: string): string {
  return goQuoteBytes(Buffer.from(key.slice(0, KEY_BYTES_MAX), "latin1")) + (key.length > KEY_BYTES_MAX ? "..." : "");
}

/**
 * Writes the report as JSON, where an unbounded range ends in null. It overwrites only an earlier report, never another
 * file. Does nothing if `path` is empty.
 */
export async function saveLossReport(path: string, report: LossReport = NO_LOSS): Promise<void> {
  if (path === "") return;
  const keys = (list: readonly string[]): object[] =>
    list
      .map((key) => Buffer.from(key, "latin1"))
      .map((key) => ({ key: key.toString(), base64: key.toString("base64") }));
  const fields = {
    salvageReport: 1,
    ...report,
    mayBeStale: keys(report.mayBeStale),
    mayBeDeleted: keys(report.mayBeDeleted),
  };
  try {
    const file = await open(path, "a+", 0o600);
    await withClosing(file, async () => {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(REPORT_START.length), 0, REPORT_START.length, 0);
      if (bytesRead > 0 && buffer.toString() !== REPORT_START)
        throw new ToolError(`--salvage-report: ${goQuote(path)} exists and is not a salvage report`);
      await file.truncate(0);
      await file.writeFile(`${JSON.stringify(fields)}\n`);
    });
  } catch (error) {
    throw error instanceof ToolError ? error : fileError("write", path, error as NodeJS.ErrnoException);
  }
}
