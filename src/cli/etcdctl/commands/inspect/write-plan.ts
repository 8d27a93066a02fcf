/** Prints the plans and results of `revert` and `import`, and gives these and `undelete` their options for writing. */
import type { ApplyOptions } from "../../../../apps/inspect/rewind/apply.ts";
import { type Pause, pauseText } from "../../../../apps/inspect/rewind/controller-lease.ts";
import { SkippedCounts } from "../../../../apps/inspect/rewind/skipped.ts";
import type { PlanItem } from "../../../../apps/inspect/rewind/wanted.ts";
import type { WriteResult } from "../../../../apps/inspect/rewind/writer.ts";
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
  readonly pauses: readonly Pause[];
  readonly warnings: readonly string[];
  /** The command that undoes the writes. */
  readonly undo?: string | undefined;
}

export function applyOptions(inspection: Inspection, flags: FlagSet): ApplyOptions {
  return {
    skipRefused: flags.bool("skip-refused"),
    isStrict: flags.lookup("unchanged-since")?.changed,
    onNotice: (text) => inspection.notice(text),
    onWait: (text) => inspection.showProgress(text),
  };
}

/** The lines of a plan that name its pauses. An impossible one is an error instead. */
export function pauseLines(pauses: readonly Pause[]): string {
  return pauses.map((each) => (each.obstacle === undefined ? `Pause: ${pauseText(each)}.\n` : "")).join("");
}

export class PlanPrinter {
  readonly #inspection: Inspection;
  readonly #flags: FlagSet;
  readonly #isJson: boolean;
  readonly #skipped = new SkippedCounts();
  #hasCancelled = false;

  constructor(inspection: Inspection, flags: FlagSet, format: string) {
    this.#inspection = inspection;
    this.#flags = flags;
    this.#isJson = format === "json";
  }

  item(item: PlanItem): void {
    const { action, note, reason = note, key } = item;
    this.#hasCancelled ||= action === "change" && item.wanted.cancels === true;
    const showsValues = action !== "skip" && action !== "refuse" && !this.#flags.bool("keys-only");
    if (this.#isJson) {
      const [before, after] = showsValues
        ? [item.before, item.after].map((entry) => shownJson(entry, this.#flags))
        : [];
      this.#inspection.print(jsonLine({ action, key: rawText(key), reason, before, after }));
    } else if (!this.#skipped.add(item)) {
      const line = `${action.padEnd(7)} ${terminalText(key)}${reason === undefined ? "" : `: ${terminalText(reason)}`}\n`;
      this.#inspection.print(showsValues ? `${line}${changeText(item, this.#flags)}\n` : line);
    }
  }

  summary({ revision, clusterRevision, counts, pauses, warnings, undo }: PlanSummary): void {
    const parts = Object.entries(counts).map(
      ([name, count]) => `${count} ${COUNT_LABELS[name as keyof typeof counts]}`,
    );
    const skipped = this.#skipped.text === undefined ? "" : `skip    ${this.#skipped.text}\n`;
    this.#inspection.print(
      this.#isJson
        ? jsonLine({ revision, clusterRevision, counts, pauses, warnings, undo })
        : `${skipped}${parts.join(", ")}.\n${pauseLines(pauses)}`,
    );
    for (const warning of warnings) this.#inspection.warn(warning);
  }

  /** With `--yes`, writes the plan to the cluster. Otherwise prints how to do that. */
  async conclude(
    { counts, clusterRevision, undo }: PlanSummary,
    write: (options: ApplyOptions) => Promise<WriteResult>,
  ): Promise<void> {
    if (this.#flags.bool("yes")) {
      if (undo !== undefined && !this.#isJson) {
        const limit = `It needs revision ${clusterRevision} in the history or a backup`;
        const exception = this.#hasCancelled ? ", and does not repeat the deletions that are cancelled here" : "";
        this.#inspection.print(
          `This undoes it, and all later changes to the selection. ${limit}${exception}:\n  ${undo}\n`,
        );
      }
      const result = await write(applyOptions(this.#inspection, this.#flags));
      const text = `Wrote ${result.written} key(s) in ${result.transactions} transaction(s).\n`;
      this.#inspection.print(this.#isJson ? jsonLine(result) : text);
    } else if (!this.#isJson) {
      const step = `Nothing was written. Add --yes to write, and --unchanged-since=${clusterRevision} to stop at newer changes.\n`;
      this.#inspection.print(counts.add || counts.change || counts.delete ? step : "Nothing to write.\n");
    }
  }
}
