/**
 * `etcdctl diff`: shows the keys that were added, changed and removed between two revisions, or between two data
 * sources such as a snapshot and the cluster.
 */

import { type DiffSide, diffKeys, type KeyDifference } from "../../../../apps/inspect/diff.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { badArgs } from "../../connection/session.ts";
import { changeText, entryJson, shownJson } from "./entry-text.ts";
import { outputFormat, revisionFlag, selectionOf } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { jsonLine } from "./report-text.ts";
import { nothingSelected, requireDecided, scopeOf, warnOfUnmatched } from "./selected-keys.ts";

export async function runDiff(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const selection = selectionOf(invocation, true);
  const format = outputFormat(invocation);
  const revision = revisionFlag(flags);
  if (revision === undefined && !["from", "at", "to"].some((name) => flags.changed(name)))
    throw badArgs("diff needs an older state to compare with: give --rev, --at or --from");
  await Inspection.run(invocation, async (inspection) => {
    const before = { source: await inspection.source({ revision, usesBackup: true, outlivesCluster: true }), revision };
    const after = await newerSide(inspection, flags);
    const scope = await scopeOf(flags, selection, [before, after]);
    await warnOfUnmatched(inspection, selection, scope, [before, after]);
    let selected = 0;
    const diff = await diffKeys({ before, after }, scope, {
      onProgress: inspection.onProgress,
      onUnchanged: () => selected++,
    });
    inspection.warnIfPartial(diff);
    const counts = { added: 0, changed: 0, removed: 0 };
    const undecided = [];
    for await (const difference of diff.differences) {
      selected++;
      if (difference.undecided !== undefined) {
        undecided.push({ key: Buffer.from(difference.key), ...difference.undecided });
        continue;
      }
      counts[difference.type]++;
      inspection.print((format === "json" ? differenceJson : differenceText)(difference, flags));
    }
    if (selected === 0 && "objects" in selection)
      throw nothingSelected(selection, ` at revision ${diff.beforeRevision} or ${diff.afterRevision}`);
    const summary = Object.entries(counts).map(([type, count]) => `${count} ${type}`);
    if (format !== "json")
      inspection.print(`${summary.join(", ")} from revision ${diff.beforeRevision} to ${diff.afterRevision}\n`);
    requireDecided(inspection, undecided);
  });
}

async function newerSide(inspection: Inspection, flags: FlagSet): Promise<DiffSide> {
  const revision = revisionFlag(flags, "to-rev");
  const isSameSource = !flags.changed("to") && (flags.changed("to-rev") || flags.changed("to-at"));
  return {
    source: await inspection.source({
      locationFlag: isSameSource ? "from" : "to",
      timeFlag: "to-at",
      revision,
      usesBackup: true,
      outlivesCluster: true,
    }),
    revision,
  };
}

function differenceText(difference: KeyDifference, flags: FlagSet): string {
  const line = `${difference.type.padEnd(7)} ${terminalText(difference.key)}\n`;
  return flags.bool("keys-only") ? line : `${line}${changeText(difference, flags)}\n`;
}

function differenceJson({ type, key, before, after }: KeyDifference, flags: FlagSet): string {
  const [older, newer] = [before, after].map((entry) =>
    flags.bool("keys-only") ? entryJson(entry, flags, true) : shownJson(entry, flags),
  );
  return jsonLine({ type, key: rawText(key), before: older, after: newer });
}
