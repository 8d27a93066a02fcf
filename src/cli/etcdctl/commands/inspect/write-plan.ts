/** Prints the plans and results of `revert` and `import`. A plan lists the writes that the command would make. */

import type { WriteResult } from "../../../../apps/inspect/guarded-writes.ts";
import type { RevertItem } from "../../../../apps/inspect/revert/rules.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { changeText, shownJson } from "./entry-text.ts";
import type { Inspection } from "./inspection.ts";
import { jsonLine } from "./report-text.ts";

const COUNT_LABELS = {
  add: "to add",
  change: "to change",
  delete: "to delete",
  skip: "skipped",
  refuse: "refused",
  unchanged: "unchanged",
} as const;

export interface PlanSummary {
  /** The revision that the values to write were read at. Absent if they come from an import file. */
  readonly revision?: number;
  readonly clusterRevision: number;
  readonly counts: Partial<Record<keyof typeof COUNT_LABELS, number>>;
  readonly warnings: readonly string[];
}

export class PlanPrinter {
  readonly #inspection: Inspection;
  readonly #flags: FlagSet;
  readonly #isJson: boolean;

  constructor(inspection: Inspection, flags: FlagSet, format: string) {
    this.#inspection = inspection;
    this.#flags = flags;
    this.#isJson = format === "json";
  }

  item(item: RevertItem): void {
    const { action, reason, key } = item;
    const showsValues = action !== "skip" && action !== "refuse" && !this.#flags.bool("keys-only");
    if (this.#isJson) {
      const [before, after] = showsValues
        ? [item.before, item.after].map((entry) => shownJson(entry, this.#flags))
        : [];
      this.#inspection.print(jsonLine({ action, key: rawText(key), reason, before, after }));
    } else {
      const line = `${action.padEnd(7)} ${terminalText(key)}${reason === undefined ? "" : `: ${terminalText(reason)}`}\n`;
      this.#inspection.print(showsValues ? `${line}${changeText(item, this.#flags)}\n` : line);
    }
  }

  summary({ revision, clusterRevision, counts, warnings }: PlanSummary): void {
    const parts = Object.entries(counts).map(
      ([name, count]) => `${count} ${COUNT_LABELS[name as keyof typeof counts]}`,
    );
    this.#inspection.print(
      this.#isJson ? jsonLine({ revision, clusterRevision, counts, warnings }) : `${parts.join(", ")}.\n`,
    );
    for (const warning of warnings) this.#inspection.warn(warning);
  }

  /** With `--yes`, writes the plan to the cluster. Otherwise prints how to do that. */
  async conclude({ counts, clusterRevision }: PlanSummary, write: () => Promise<WriteResult>): Promise<void> {
    if (this.#flags.bool("yes")) {
      const result = await write();
      const text = `Wrote ${result.written} key(s) in ${result.transactions} transaction(s).\n`;
      this.#inspection.print(this.#isJson ? jsonLine(result) : text);
    } else if (!this.#isJson) {
      const step = `Nothing was written. Add --yes to write, and --unchanged-since=${clusterRevision} to stop at newer changes.\n`;
      this.#inspection.print(counts.add || counts.change || counts.delete ? step : "Nothing to write.\n");
    }
  }
}
